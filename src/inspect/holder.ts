import { sleepUntil } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import { type CtdbLeader, ctdbLeader } from '../ctdb/tool/leader.ts';
import { catchEtcdError } from './call.ts';
import { type CallFailure, explain } from './explain.ts';
import { isHolderDead, type LockView, viewLock } from './lock-view.ts';
import { COMMAND_TIMEOUT_MS, type Lock } from './lock.ts';
import type { System } from './system.ts';

export interface HolderFacts {
  readonly view?: LockView;
  readonly isHolderDead?: boolean;
  readonly viewFailure?: CallFailure;
  /** What CTDB said while the lock stayed free. */
  readonly leaderWhileFree?: CtdbLeader | undefined;
}

const ELECTION_S = 5;

/**
 * Reads the lock. Where CTDB runs, its leader holds the lock, except for the seconds of an election. So a lock that is free
 * there is read again, once a second. So is one that a node's check of the lock may have taken for a moment.
 */
export async function inspectHolder(lock: Lock, { clock, host, run }: System): Promise<HolderFacts> {
  let leader: CtdbLeader | undefined;
  let lastKey: string | undefined;
  for (let reads = 1; ; reads += 1) {
    const view = await viewLock(lock.directory, lock.members, clock.now() + COMMAND_TIMEOUT_MS).catch(
      catchEtcdError,
    );
    if (view instanceof EtcdError) return { viewFailure: await explain(view, lock) };
    const [holder] = view.contenders;
    const facts = { view, isHolderDead: isHolderDead(view, host) };
    // Only a leader records addresses. Any other holder has to be there twice.
    if (holder && (holder.record?.addresses !== undefined || holder.key === lastKey)) return facts;
    lastKey = holder?.key;
    // CTDB has taken 3 s to say that it has none.
    if (reads > ELECTION_S || leader?.kind === 'none') return { ...facts, leaderWhileFree: leader };
    leader = await ctdbLeader(run);
    if (leader.kind === 'silent') return facts;
    await sleepUntil(clock, clock.now() + 1_000, new AbortController().signal);
  }
}
