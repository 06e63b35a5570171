/**
 * Where the design accepts to be worse than a lock file. `name` is the anchor of its case in docs/limits.md or
 * docs/design/rare-cases.md. An exception covers one `condition` of judgment.ts, in the rows that it `fits`, up to an amount
 * of `most` in each trial. No two cover the same condition in one row.
 *
 * An exception is added or widened only with a reproduction of its cause, which its comment then describes. Until then, a row
 * that fails is a fault to be found.
 */
const lasts = ({ lengthS }, fromMs, toMs = Infinity) => fromMs <= lengthS * 1_000 && lengthS * 1_000 < toMs;

export const EXCEPTIONS = [
  {
    name: 'paused-machine',
    condition: 'loss',
    most: 1.5,
    fits: (row) => row.fault === 'stall' && lasts(row, row.limits.lastMomentMs),
  },
  // A ctdbd that hangs releases nothing. After a pause it has one second, which on a busy node can be too short for either address.
  {
    name: 'no-releaseip',
    condition: 'releaseip',
    most: 2,
    fits: (row) => ['hang', 'stall'].includes(row.fault) && lasts(row, row.limits.patienceMs),
  },
  // TCP's backoff can prolong this cut until the leader stops at its last moment. CTDB then has one second for two addresses,
  // and under load does not get to the second. Reproduced in 1 of 21 trials.
  {
    name: 'no-releaseip',
    condition: 'releaseip',
    most: 1,
    fits: (row) => row.name === 'fast leader cut 3.8',
  },
  // A leader that has lost the lock in its pause starts a recovery when it wakes.
  {
    name: 'long-ban',
    condition: 'ban',
    most: 1,
    fits: (row) => row.role === 'leader' && row.fault === 'stall' && lasts(row, row.limits.lastMomentMs),
  },
  // On an inactive node smbd panics at each attempt to connect, with a lock file too. The client of each address makes up to
  // six in the second until its release. After a pause, the ban is the fence's. TCP's backoff prolongs the silence, so a
  // pause that ends just before the node is lost gets one too.
  {
    name: 'stop-or-ban',
    condition: 'panic',
    most: 12,
    fits: (row) =>
      ['stop', 'ban'].includes(row.fault) || (row.fault === 'stall' && lasts(row, row.limits.releaseMs)),
  },
  // etcd hears from the leader again while TCP's backoff still keeps it from the two other nodes, which then stop. The
  // leader's own fence does not prevent that: its holder goes on renewing until its deadline. Reproduced with cuts of 3.6 to
  // 4.1 s, in 7 of 7 trials: that is the row of 3.8 s. Cuts of 4.2 to 4.5 s did it in 0 of 3. The row of 4.5 s is covered
  // because it has happened there once, which has not been reproduced.
  {
    name: 'short-cut',
    condition: 'stop',
    most: 2,
    fits: (row) =>
      row.name.startsWith('fast leader cut') && lasts(row, row.limits.releaseMs, row.limits.lastMomentMs),
  },
  // The same after a stall.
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
