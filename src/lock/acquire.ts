import type { Clock } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import type { KeyValue, LeaseId } from '../cluster/member.ts';
import type { Timing } from '../config/timing.ts';
import { waitForHolder } from './contention.ts';
import { type Deadline, deadlineMsOf } from './deadline.ts';
import { LeaseSession } from './lease.ts';
import type { LocalHost } from './local-host.ts';
import { lockPlace, tryLock } from './lock-key.ts';
import { type OthersTools, requireOneStore } from './others.ts';
import { type HeldKey, type LogProof, renewOn } from './renewal.ts';

export type Acquisition =
  | {
      readonly kind: 'held';
      readonly session: LeaseSession;
      readonly held: HeldKey;
      readonly deadline: Deadline;
      /** When the first renewal was sent, on the scale of `Clock.now()`. */
      readonly provenAtMs: number;
    }
  | { readonly kind: 'contended'; readonly holder: Pick<KeyValue, 'key' | 'value'> }
  /** The lock is free, and `mayTake` has said no. */
  | { readonly kind: 'left' };

/** What an acquire needs. It is passed in, so that tests can replace it. */
export interface AcquireTools extends OthersTools {
  readonly host: LocalHost;
  readonly newLeaseId: () => LeaseId;
  /**
   * Returns the value of the key for a put through `endpoint`. Called just before the put, so that the value contains
   * all that is known by then.
   */
  readonly holderValue: (endpoint: string) => string;
  /**
   * Asked before a free lock is taken. Never rejects.
   * @param wasHeld this acquire has waited for a holder
   */
  readonly mayTake?: ((wasHeld: boolean) => Promise<boolean>) | undefined;
  /** Called with each lease session when it begins, so that its lease can be revoked whatever happens later. */
  readonly onLeaseSession: (session: LeaseSession) => void;
  /**
   * Looks for a holder that etcd's API v3 does not show. Called once, while a free lock is being taken. Never
   * rejects.
   */
  readonly findV2Holder?: (byMs: number) => Promise<Pick<KeyValue, 'key' | 'value'> | undefined>;
}

/**
 * Takes the lock, or finds its holder, until `byMs` on the scale of `Clock.now()`. It reads first, so a contender that
 * finds the lock held leaves nothing in etcd, not even a raft entry. A lock counts as taken when a first renewal is
 * proven, and when the other endpoints show the same store.
 *
 * Rejects with `EtcdError` when etcd does not answer in time, or soon after `signal` is aborted. A grant or transaction
 * that was sent is still awaited, because its answer tells the revoke that follows what must be undone.
 */
export async function acquire(
  directory: string,
  tools: AcquireTools,
  byMs: number,
  signal: AbortSignal,
): Promise<Acquisition> {
  const { members, clock, timing } = tools;
  let session: LeaseSession | undefined;
  let looking: ReturnType<NonNullable<AcquireTools['findV2Holder']>> | undefined;
  for (let wasHeld = false; ; wasHeld = true) {
    const seen = await members.call((member, call) => member.readOldest(directory, call), byMs, signal);
    let holder = seen.oldest;
    // Its own key is there when a slow member carried out an earlier try, while another holder was waited for.
    if (holder === null || holder.leaseId === session?.leaseId) {
      if (tools.mayTake && !(await tools.mayTake(wasHeld))) return { kind: 'left' };
      looking ??= tools.findV2Holder?.(byMs);
      if (session?.deadline !== undefined && isTooOld(session.deadline, clock, timing)) {
        await session.revoke(byMs, signal);
        session = undefined;
      }
      session ??= begin(tools);
      for (const member of members.all) member.connect();
      const deadline = session.deadline ?? (await session.grant(byMs, signal));
      const { leaseId } = session;
      const place = lockPlace(directory, leaseId);
      const attempt = await tryLock(members, place, leaseId, tools.holderValue, clock, byMs, signal);
      if (attempt.kind === 'ours') {
        const { held, proof } = attempt;
        session.taken = held;
        const [provenAtMs, old] = await Promise.all([
          renewFirst(held, proof, deadline, tools, byMs, signal),
          looking,
          requireOneStore(held, byMs, tools),
        ]);
        if (old !== undefined) return { kind: 'contended', holder: old };
        return { kind: 'held', session, held, deadline, provenAtMs };
      }
      holder = attempt.holder;
    }
    const verdict = await waitForHolder(holder, directory, tools, byMs, signal);
    if (verdict === 'contended') return { kind: 'contended', holder };
  }
}

function begin(tools: AcquireTools): LeaseSession {
  const session = new LeaseSession(tools.newLeaseId(), tools.members, tools.clock, tools.timing);
  tools.onLeaseSession(session);
  return session;
}

/**
 * The first renewal, which moves the deadline. A cluster that takes a key and cannot renew its lease, as behind a proxy,
 * is so refused before the `0`. Resolves with the time of its send.
 */
async function renewFirst(
  held: HeldKey,
  proof: LogProof,
  deadline: Deadline,
  { members, clock, timing }: AcquireTools,
  byMs: number,
  signal: AbortSignal,
): Promise<number> {
  let taken: LogProof | undefined = proof; // good for one try
  const renewal = await members.call(
    (member, call) => {
      const first = taken;
      taken = undefined;
      return renewOn(member, call, held, clock, first);
    },
    byMs,
    signal,
  );
  if (renewal.kind === 'keyLost') throw new EtcdError('leaseNotFound', held.home.endpoint, renewal.how);
  deadline.extendTo(deadlineMsOf(timing, renewal.sentAtMs, renewal.ttlMs));
  return renewal.sentAtMs;
}

/**
 * True when so much of the lease has passed that its first renewal could come too late. Only a lease of a few seconds
 * gets that old within the time for an answer.
 */
function isTooOld(deadline: Deadline, clock: Clock, { attemptMs }: Timing): boolean {
  return clock.now() + 2 * attemptMs > deadline.atMs;
}
