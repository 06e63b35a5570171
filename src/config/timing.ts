import { BEAT_MS } from '../base/clock.ts';
import type { Config } from './config.ts';

// CTDB waits 5 s for the contender of its set_recmode check (samba, ctdb/server/ctdb_recover.c). Its default leader
// timeout is 5 s too. The helper promises 4 s: the 4 can be changed here, the 5 cannot.
export const ANSWER_LIMIT_MS = 4_000;

// CTDB sends one SIGTERM. It does not wait, and no SIGKILL follows (samba, ctdb/server/ctdb_cluster_mutex.c). During
// the release the cluster has no leader. The helper promises 2 s.
const RELEASE_LIMIT_MS = 2_000;

// The margin between the deadline and the end of the lease. 1 s covers the server's whole-second arithmetic and the
// exit of the helper. The share of a sixth covers clock drift, which grows with the length of the lease.
const SMALLEST_MARGIN_MS = 1_000;
const MARGIN_SHARE = 1 / 6;

// Between the time that a renewal is due and the deadline, two members can be asked one after the other, 1.5 s each.
// With a short lease, each attempt gets a quarter of the window.
const LONGEST_ATTEMPT_MS = 1_500;
const ATTEMPT_SHARE = 1 / 4;
const ATTEMPTS_IN_RESERVE = 2;

// 2 s is `lock_refresh` of the predecessor. A lease that is too short for it uses a third of its window.
const DEFAULT_REFRESH_MS = 2_000;
const DEFAULT_REFRESH_SHARE = 1 / 3;

/** The margin of a lease of `ttlMs`, in milliseconds: a sixth, at least 1 s. */
export function marginMsOf(ttlMs: number): number {
  return Math.max(SMALLEST_MARGIN_MS, ttlMs * MARGIN_SHARE);
}

/** How long a renewal lets its holder claim a lease of `ttlMs`, in milliseconds from the send. */
function windowMsOf(ttlMs: number): number {
  return ttlMs - marginMsOf(ttlMs);
}

/** The longest attempt on one member with a lease of `ttlMs`. */
function attemptMsOf(ttlMs: number): number {
  return Math.min(LONGEST_ATTEMPT_MS, windowMsOf(ttlMs) * ATTEMPT_SHARE);
}

/**
 * The longest `refresh` for a lease of `ttlMs`, in milliseconds. When the first attempt of a renewal fails, a second
 * one still fits in before the deadline.
 */
export function longestRefreshMs(ttlMs: number): number {
  return windowMsOf(ttlMs) - ATTEMPTS_IN_RESERVE * attemptMsOf(ttlMs);
}

/** The default of `refresh`, in milliseconds: 2 s, or a third of the window when 2 s is too long. */
export function defaultRefreshMs(ttlMs: number): number {
  if (DEFAULT_REFRESH_MS <= longestRefreshMs(ttlMs)) return DEFAULT_REFRESH_MS;
  return Math.floor(windowMsOf(ttlMs) * DEFAULT_REFRESH_SHARE);
}

/** All durations of the lock, in milliseconds, derived once from the configuration. */
export type Timing = Readonly<ReturnType<typeof timingOf>>;

export function timingOf(config: Pick<Config, 'ttlMs' | 'refreshMs' | 'readTimeoutMs'>) {
  const attemptMs = Math.min(attemptMsOf(config.ttlMs), config.readTimeoutMs ?? Infinity);
  const renewalShareMs = (windowMsOf(config.ttlMs) - config.refreshMs) * ATTEMPT_SHARE;
  return {
    /** The TTL that the helper asks for. The TTL in the server's answer counts. */
    ttlMs: config.ttlMs,
    /** From the send of a renewal that succeeded to the send of the next one. */
    refreshMs: config.refreshMs,
    /** From the deadline to the earliest end of the lease, for a lease of `ttlMs`. */
    marginMs: marginMsOf,
    /** Limit for one attempt on one member. */
    attemptMs,
    /** The same for a renewal: a quarter of the time to its deadline, so that a longer `lock_ttl` helps with a slow etcd. */
    longestAttemptMs: Math.min(Math.max(attemptMs, renewalShareMs), config.readTimeoutMs ?? Infinity),
    /**
     * Limit for one attempt in which the member checks a password before the call. bcrypt takes 70 ms at etcd's default
     * cost of 10, twice as much with each step. Measured: 1.2 s at 14 and 2.4 s at 15. Other members are asked meanwhile.
     */
    loginMs: 3 * attemptMs,
    /**
     * Without an answer for this long, the next member is asked as well. It is far above the answer time of a healthy network
     * (3 to 8 ms measured on loopback), and far below what CTDB notices.
     */
    hedgeDelayMs: Math.min(250, attemptMs / 2),
    /** From the failure of a member until it is asked again. A restarting member refuses connections for about a second. */
    retryDelayMs: 100,
    /** From process start to the byte on stdout. The start takes about 100 ms, and several times that on a busy machine. */
    answerMs: ANSWER_LIMIT_MS - 300,
    /** From the request to end until the process exits, even if the release is not done. */
    releaseMs: RELEASE_LIMIT_MS - 200,
    /** Between two looks at the parent and the clock. Samba's own helpers take 5 s (samba, ctdb_mutex_fcntl_helper.c). */
    parentCheckMs: BEAT_MS,
  };
}
