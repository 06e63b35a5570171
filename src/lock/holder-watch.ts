import { type Clock, sleepUntil } from '../base/clock.ts';
import type { KeyValue } from '../cluster/member.ts';
import type { Members } from '../cluster/members.ts';

const POLL_MS = 250;

// The server rounds the time left down to whole seconds, so the lease may have up to this much more.
const TTL_STEP_MS = 1_000;

/** How long etcd may be silent before it counts as unreachable. An election of its raft leader takes 1 to 2 s. */
export const ETCD_TIMEOUT_MS = 4_000;

export type HolderView =
  | { readonly kind: 'pending' | 'unreachable' | 'free' }
  | {
      readonly kind: 'held';
      readonly value: string;
      /** The holder took or renewed the lock after this instant of `Clock.now()`; undefined while that is not seen. */
      readonly aliveAfterMs: number | undefined;
    };

/** Where the lock is. */
export interface LockSource {
  readonly members: Members;
  readonly directory: string;
}

/** One reading of the lock. Instants are on the scale of `Clock.now()`. */
export interface LockSample {
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
  /** Null when the lock is free. */
  readonly holder: Pick<KeyValue, 'key' | 'value'> | null;
  readonly remainingMs: number;
  readonly raftTerm: bigint;
}

/** Tells a holder that renews from the key of a dead one. It compares no clocks of different hosts. */
export class RenewalDetector {
  /** The sample that shows the earliest expiry of the lease since the last sign of life. */
  #baseline: LockSample | undefined;
  #aliveAfterMs: number | undefined;
  #lastSentAtMs: number | undefined;

  add(sample: LockSample): HolderView {
    const baseline = this.#baseline;
    if (baseline === undefined || baseline.holder?.key !== sample.holder?.key) {
      this.#aliveAfterMs = this.#lastSentAtMs;
      this.#baseline = sample;
    } else if (sample.raftTerm !== baseline.raftTerm || latestExpiryMs(sample) < latestExpiryMs(baseline)) {
      // A new raft leader restarts every lease, also that of a dead holder.
      this.#baseline = sample;
    } else if (sample.remainingMs > 0 && sample.sentAtMs + sample.remainingMs > latestExpiryMs(baseline)) {
      this.#aliveAfterMs = baseline.sentAtMs;
      this.#baseline = sample;
    }
    this.#lastSentAtMs = sample.sentAtMs;
    if (sample.holder === null) return { kind: 'free' };
    return { kind: 'held', value: sample.holder.value, aliveAfterMs: this.#aliveAfterMs };
  }
}

// The last term allows for a clock of the raft leader that runs slower than ours.
const latestExpiryMs = ({ receivedAtMs, remainingMs }: LockSample): number =>
  receivedAtMs + remainingMs + TTL_STEP_MS + POLL_MS;

/**
 * Reads the lock again and again, until `signal` is aborted. It writes nothing to etcd. Any failure, also of the
 * configuration or of DNS, is reported as `unreachable`.
 * @param connect called again after it has failed
 */
export async function watchHolder(
  connect: () => Promise<LockSource>,
  { clock, firstTimeoutMs, signal }: { clock: Clock; firstTimeoutMs: number; signal: AbortSignal },
  onView: (view: HolderView) => void,
): Promise<void> {
  const detector = new RenewalDetector();
  let source: LockSource | undefined;
  let timeoutMs = Math.min(firstTimeoutMs, ETCD_TIMEOUT_MS);
  while (!signal.aborted) {
    // The call goes on after a short first timeout, because the check of a password can take longer.
    const stopTimer = clock.at(clock.now() + timeoutMs, () => {
      onView({ kind: 'unreachable' });
    });
    try {
      source ??= await connect();
      onView(detector.add(await sampleLock(source, clock, signal)));
    } catch {
      onView({ kind: 'unreachable' });
    }
    stopTimer();
    timeoutMs = ETCD_TIMEOUT_MS;
    await sleepUntil(clock, clock.now() + POLL_MS, signal);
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
