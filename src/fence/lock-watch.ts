/** Reads the lock, and tells a holder that renews from the key of a dead one. It writes nothing to etcd. */
import { type Clock, sleepUntil } from '../base/clock.ts';
import type { KeyValue } from '../cluster/member.ts';
import type { Members } from '../cluster/members.ts';
import { type HolderRecord, parseHolder } from '../lock/holder-record.ts';
import { ETCD_TIMEOUT_MS, RENEWAL_SHOWS_MS, STEP_MS } from './timing.ts';

// The server rounds the time left down to whole seconds, so the lease may have up to this much more.
const TTL_STEP_MS = 1_000;

// Two whole readings, because on a slow etcd the login can use up the first.
const STUCK_MS = 2 * ETCD_TIMEOUT_MS;

/** What etcd has shown of the lock. Instants are on the scale of `Clock.now()`. */
export interface LockView {
  readonly sentAtMs: number;
  /** Undefined when the lock is free. */
  readonly holder?: {
    /** Null for another program than a helper. */
    readonly record: HolderRecord | null;
    /** It has taken or renewed the lock after this instant; undefined while that is not seen. */
    readonly renewedAfterMs: number | undefined;
    readonly hasMissedRenewal: boolean;
    /** Its lease is as young as a renewing holder keeps it. A new raft leader makes it so too. */
    readonly isFresh: boolean;
  };
}

/** One reading of the lock. */
export interface LockSample {
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
  /** Null when the lock is free. */
  readonly holder: Pick<KeyValue, 'key' | 'value'> | null;
  readonly remainingMs: number;
  readonly raftTerm: bigint;
}

/**
 * Finds renewals by comparing samples, and compares no clocks of different hosts. One sample does not show a renewal: a new
 * raft leader restarts every lease, also that of a dead holder.
 */
export class RenewalDetector {
  /** The sample that shows the earliest expiry of the lease since the last sign of life. */
  #baseline: LockSample | undefined;
  #lastSentAtMs: number | undefined;
  #record: HolderRecord | null = null;
  #renewedAfterMs: number | undefined;
  /** Since when a renewal would have been seen. */
  #watchedSinceMs = 0;

  add(sample: LockSample): LockView {
    const { sentAtMs, holder } = sample;
    const baseline = this.#baseline;
    if (baseline === undefined || baseline.holder?.key !== holder?.key) {
      this.#record = holder && parseHolder(holder.value);
      this.#restart(sample, this.#lastSentAtMs);
    } else if (sample.raftTerm !== baseline.raftTerm) this.#restart(sample, this.#renewedAfterMs);
    else if (latestExpiryMs(sample) < latestExpiryMs(baseline)) this.#baseline = sample;
    else if (sample.remainingMs > 0 && sentAtMs + sample.remainingMs > latestExpiryMs(baseline))
      this.#restart(sample, baseline.sentAtMs);
    this.#lastSentAtMs = sentAtMs;
    if (holder === null) return { sentAtMs };
    // The key of another program counts as a dead holder's, because no CTDB leads with it.
    const record = this.#record;
    const hasMissedRenewal =
      record === null || sentAtMs - this.#watchedSinceMs >= record.refreshMs + RENEWAL_SHOWS_MS;
    if (hasMissedRenewal) this.#renewedAfterMs = undefined;
    const isFresh = record !== null && sample.remainingMs >= record.ttlMs - record.refreshMs - TTL_STEP_MS;
    return { sentAtMs, holder: { record, renewedAfterMs: this.#renewedAfterMs, hasMissedRenewal, isFresh } };
  }

  #restart(sample: LockSample, renewedAfterMs: number | undefined): void {
    this.#baseline = sample;
    this.#watchedSinceMs = sample.receivedAtMs;
    this.#renewedAfterMs = renewedAfterMs;
  }
}

// The last term allows for a clock of the raft leader that runs slower than ours.
const latestExpiryMs = ({ receivedAtMs, remainingMs }: LockSample): number =>
  receivedAtMs + remainingMs + TTL_STEP_MS + STEP_MS / 2;

/** Where the lock is. */
export interface LockSource {
  readonly members: Members;
  readonly directory: string;
  /** Asked before each reading. While a node is down, one watch lasts through many recoveries. */
  readonly isOutdated?: () => boolean;
}

interface WatchEvents {
  readonly view: (view: LockView) => void;
  readonly failure: (error: unknown) => void;
  /**
   * Another `STUCK_MS` have passed without a view, and the cause may be a token or a connection. After a restore, etcd does not
   * reject a token from before: it waits for that token's raft index (etcd, `isValidSimpleToken`).
   */
  readonly stuck: () => void;
}

/**
 * Reads the lock again and again, until `signal` is aborted. A failure yields no view, so the last one grows old.
 * @param connect called again after each failure, because `hosts` may have changed
 */
export async function watchLock(
  connect: () => Promise<LockSource>,
  clock: Clock,
  signal: AbortSignal,
  on: WatchEvents,
): Promise<void> {
  const detector = new RenewalDetector();
  let source: LockSource | undefined;
  let stuckAtMs = clock.now() + STUCK_MS;
  while (!signal.aborted) {
    const startedAtMs = clock.now();
    try {
      if (source === undefined || source.isOutdated?.() === true) source = await connect();
      on.view(detector.add(await sampleLock(source, clock, signal)));
      stuckAtMs = clock.now() + STUCK_MS;
    } catch (error) {
      source = undefined;
      on.failure(error);
    }
    if (clock.now() >= stuckAtMs) {
      stuckAtMs = clock.now() + STUCK_MS;
      on.stuck();
    }
    await sleepUntil(clock, startedAtMs + STEP_MS, signal);
  }
}

function sampleLock(
  { members, directory }: LockSource,
  clock: Clock,
  signal: AbortSignal,
): Promise<LockSample> {
  return members.call(
    async (member, call) => {
      const sentAtMs = clock.now();
      const { oldest, header } = await member.readOldest(directory, call);
      const lease =
        oldest === null ? { header, remainingMs: 0 } : await member.timeToLive(oldest.leaseId, call);
      const { remainingMs } = lease;
      return {
        sentAtMs,
        receivedAtMs: clock.now(),
        holder: oldest,
        remainingMs,
        raftTerm: lease.header.raftTerm,
      };
    },
    clock.now() + ETCD_TIMEOUT_MS,
    signal,
  );
}
