/** The times of the fence, in milliseconds. docs/safety.md derives them. */

/** Between two pings of a node. */
export const PING_MS = 500;

/** Between two decisions, and between two readings of the lock. */
export const STEP_MS = 250;

/** A node that owes an answer for this long is quiet. Only then does the fence read etcd. */
export const QUIET_MS = 750;

/** How long etcd may be silent once CTDB has given the lost nodes up. An election of its raft leader takes 1 to 2 s. */
export const ETCD_TIMEOUT_MS = 4_000;

/** How long a broadcast of the leader, or a note of another fence, counts. Each comes at least once a second. */
export const NEWS_MS = 2_500;

/**
 * A ban lasts this many seconds, and is renewed after `RENEW_MS` while it has a cause. So a fenced node stays banned for
 * longer than any other fence needs to see the change that has ended the cause.
 */
export const BAN_S = 6;
export const RENEW_MS = 1_500;

export interface Limits {
  /** A node is lost after this silence. */
  readonly patienceMs: number;
  /** After this silence, the fence no longer waits to learn whether the holder renews. */
  readonly lastMomentMs: number;
  /** From the loss of a node until CTDB can give it up. An older answer proves nothing for that moment. */
  readonly marginMs: number;
}

/**
 * Silence counts from the first ping without an answer. The last answered one was sent `PING_MS` earlier, and proves that
 * neither node gives the other up until `deadMs` after that.
 * @param deadMs KeepaliveInterval × KeepaliveLimit
 */
export function limitsOf(deadMs: number): Limits {
  const marginMs = Math.min(deadMs / 4, 3_000);
  const provenMs = deadMs - PING_MS;
  return { patienceMs: provenMs - marginMs, lastMomentMs: provenMs - 2 * STEP_MS, marginMs };
}

/** etcd rounds the time left of a lease down to seconds, so a renewal can take this much longer than `refresh` to show. */
export const RENEWAL_SHOWS_MS = 1_000 + 3 * STEP_MS;

/** With a longer `refresh` the fence cannot tell a dead leader from a partition in time, and stops the node to be safe. */
export function longestRefreshMs(deadMs: number): number {
  const firstReadingMs = QUIET_MS + 1_000;
  return limitsOf(deadMs).lastMomentMs - firstReadingMs - RENEWAL_SHOWS_MS;
}
