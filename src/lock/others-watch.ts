/** Goes on comparing the other endpoints of `hosts` after the `0`. */
import { sleepUntil } from '../base/clock.ts';
import { EtcdError, etcdErrorText } from '../base/errors.ts';
import type { EndReason } from './end-reason.ts';
import type { HeldKey } from './renewal.ts';
import { ask, isAccused, isForeign, type OthersTools } from './others.ts';

/**
 * Between two rounds over the other endpoints, in milliseconds. A round costs each of them one linearizable read, which
 * writes no entry into the raft log.
 */
const ROUND_MS = 30_000;
/** The same while an endpoint has not been compared yet, or while a warning is due. */
const SOON_MS = 2_000;
/** How long a change has to last before it is said. A restart of the cluster can hit two members in one round. */
const LASTING_MS = 5_000;

/**
 * While the lock is held: asks the other endpoints now and then. Resolves when one of them leads to another store. Warns
 * when only the member that renews the lease still serves the lock, which nobody would notice otherwise, and says when that
 * is over.
 */
export async function watchOthers(
  held: HeldKey,
  tools: OthersTools,
  signal: AbortSignal,
): Promise<EndReason> {
  const { members, clock, timing, log } = tools;
  const once = { ...tools, timing: { ...timing, retryDelayMs: timing.attemptMs } }; // one attempt a round
  const known = new Set([held.home.endpoint]);
  let isWarned = false;
  let changedAtMs: number | undefined;
  for (;;) {
    const isCalm = known.size === members.all.length && changedAtMs === undefined;
    await sleepUntil(clock, clock.now() + (isCalm ? ROUND_MS : SOON_MS), signal);
    const last = members.preferred.endpoint;
    const asked = members.all.filter(({ endpoint }) => endpoint !== last || !known.has(endpoint));
    const failures: EtcdError[] = [];
    const compared = asked.map(async (other) => {
      try {
        await ask(other, held, clock.now() + timing.attemptMs, once, signal);
        known.add(other.endpoint);
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        if (isForeign(error)) known.add(other.endpoint);
        else failures.push(error);
      }
    });
    await Promise.all(compared);
    if (signal.aborted) return { kind: 'terminated' }; // canceled calls say nothing of their members
    const accused = failures.find(isAccused);
    if (accused !== undefined) return { kind: 'refused', id: accused.id, how: etcdErrorText(accused) };
    const isAlone = failures.length > 0 && failures.length === members.all.length - 1;
    if (isAlone === isWarned) changedAtMs = undefined;
    else if (clock.now() < (changedAtMs ??= clock.now()) + LASTING_MS) continue;
    else {
      changedAtMs = undefined;
      isWarned = isAlone;
      const others = failures.map(({ endpoint, message }) => `${endpoint}: ${message}`).join('; ');
      log.warning(
        'warn-last-member',
        isAlone
          ? `Only etcd at ${last} still serves the lock (${others}); check that the other members run and that this node reaches them`
          : 'More than one member of etcd serves the lock again',
      );
    }
  }
}
