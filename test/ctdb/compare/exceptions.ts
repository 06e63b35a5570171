/**
 * Where the design accepts to be worse than a lock file. `name` is the anchor of a case of "The price" or "What remains" in
 * docs/limits.md. An exception covers one `condition` of judgment.ts, in the rows that it `fits`, up
 * to an amount of `most`. With `says`, it covers only a finding whose text that accepts.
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

/** One node has no public address, and the two others have all six, each once. */
function isOnlyUneven(text) {
  const addresses = text.match(/"[\d.]+"/g) ?? [];
  return text.includes('[]') && addresses.length === 6 && new Set(addresses).size === 6;
}

/**
 * Where some trials break a bound, and the fault is not mended. Such a row does not fail the run, but neither has it passed.
 * They have the fields of `EXCEPTIONS`, and `name` can also be an anchor in docs/reference/pauses.md.
 */
export const KNOWN_FAILURES = [
  // The second after a pause can be too short for either address, also if the fence decides only when the node has woken.
  {
    name: 'no-releaseip',
    condition: 'events',
    most: 2,
    fits: (row) => row.fault === 'stall' && lasts(row, row.limits.patienceMs),
  },
  // A stop whose cause has ended before ctdbd answers gets no ban (`needsBan`). CTDB then puts both addresses back, and the
  // fence can remove them once more.
  {
    name: 'late-stop',
    condition: 'events',
    most: 4,
    fits: (row) => row.fault === 'stall' && lasts(row, row.limits.patienceMs, row.limits.giveUpMs),
  },
  // smbd panics at each attempt to connect. The client of each address makes up to six in the second until its release.
  // After a pause, the ban is the fence's.
  {
    name: 'stop-or-ban',
    condition: 'panic',
    most: 12,
    fits: (row) =>
      ['stop', 'ban'].includes(row.fault) || (row.fault === 'stall' && lasts(row, row.limits.patienceMs)),
  },
  // In these rows two nodes can stop, and then their bans end together. A client that waits would be a second finding.
  {
    name: 'uneven-addresses',
    condition: 'hang',
    most: 1,
    fits: (row) =>
      row.profile === 'fast' &&
      row.fault !== 'hang' &&
      lasts(row, row.limits.releaseMs, row.limits.lastMomentMs),
    says: isOnlyUneven,
  },
  // The phase of CTDB's timers moves our pause by up to 1 s, which is 0.16 of the ratio.
  { name: 'ratio', condition: 'ratio', most: 0.45, fits: (row) => row.ratio !== undefined },
];
