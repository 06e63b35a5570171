/**
 * Where the design accepts to be worse than a lock file. `name` is the anchor of a case of "The price" or "What remains" in
 * docs/limits.md. An exception covers one `condition` of judgment.ts, in the rows that it `fits`, up
 * to an amount of `most`.
 */
const lasts = ({ lengthS }, fromMs, toMs = Infinity) => fromMs <= lengthS * 1_000 && lengthS * 1_000 < toMs;

export const EXCEPTIONS = [
  {
    name: 'paused-machine',
    condition: 'loss',
    most: 1.5,
    fits: (row) => row.fault === 'stall' && lasts(row, row.limits.lastMomentMs),
  },
  {
    name: 'no-releaseip',
    condition: 'events',
    most: 2,
    fits: (row) => row.fault === 'hang' && lasts(row, row.limits.patienceMs),
  },
  // After a pause CTDB has one second, which on a busy node is enough for only one of the two addresses.
  {
    name: 'no-releaseip',
    condition: 'events',
    most: 1,
    fits: (row) => row.fault === 'stall' && lasts(row, row.limits.lastMomentMs),
  },
  // A leader that has lost the lock in its pause starts a recovery when it wakes.
  // The ban then meets the client of each of its addresses, which has connected again during the pause.
  ...Object.entries({ ban: 1, panic: 2 }).map(([condition, most]) => ({
    name: 'long-ban',
    condition,
    most,
    fits: (row) => row.role === 'leader' && row.fault === 'stall' && lasts(row, row.limits.lastMomentMs),
  })),
  // A client of each address can connect again in the moment in which the node becomes inactive. That happens with a lock file too.
  {
    name: 'stop-or-ban',
    condition: 'panic',
    most: 2,
    fits: (row) => ['stop', 'ban'].includes(row.fault),
  },
  // etcd hears from the leader again while TCP's backoff still keeps it from the two other nodes, which then stop.
  {
    name: 'short-cut',
    condition: 'stop',
    most: 2,
    fits: (row) =>
      row.name.startsWith('fast leader cut') && lasts(row, row.limits.releaseMs, row.limits.patienceMs),
  },
  // The same for longer, because a stalled leader's fence cannot release the lock meanwhile.
  {
    name: 'leader-reset',
    condition: 'stop',
    most: 2,
    fits: (row) =>
      row.name.startsWith('fast leader stall') && lasts(row, row.limits.releaseMs, row.limits.lastMomentMs),
  },
  // Each connection has its own backoff. If the leader's returns first, the two followers see a half cut.
  {
    name: 'short-cut',
    condition: 'stop',
    most: 1,
    fits: (row) =>
      row.name.startsWith('fast follower cut') && lasts(row, row.limits.releaseMs, row.limits.patienceMs),
  },
];

/**
 * Where some trials break a bound of `EXCEPTIONS`, and we know no remedy. They have the same fields. Such a row does not fail the
 * run, but neither has it passed.
 */
export const KNOWN_FAILURES = [
  // The second after a pause can be too short for either address, also if the fence decides only when the node has woken.
  {
    name: 'no-releaseip',
    condition: 'events',
    most: 2,
    fits: (row) => row.fault === 'stall' && lasts(row, row.limits.patienceMs),
  },
  // smbd panics at each attempt to connect. The client of each address makes up to six in the second until its release.
  {
    name: 'stop-or-ban',
    condition: 'panic',
    most: 12,
    fits: (row) => ['stop', 'ban'].includes(row.fault),
  },
];
