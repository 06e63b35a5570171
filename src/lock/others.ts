/**
 * The other endpoints of `hosts`, which another node may ask first. The lock is safe only when all of them lead to the
 * store in which it was taken.
 */
import type { Clock } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import { ONE_CLUSTER } from '../cluster/cluster-guard.ts';
import type { CallOptions, Header, KeyValue, Member } from '../cluster/member.ts';
import { Members } from '../cluster/members.ts';
import type { Timing } from '../config/timing.ts';
import type { HeldKey } from './renewal.ts';

export interface OthersTools {
  readonly members: Members;
  readonly clock: Clock;
  readonly timing: Timing;
  readonly log: Log;
  /** True when no other node of CTDB can reach the endpoints (`etcd/is-shared.ts`). */
  readonly isOnlyHere?: Promise<boolean>;
}

/**
 * True when `found` is the key that the lock's transaction put. A copy of a store shows such a key with another lease or
 * create revision. Two new stores that both got the transaction can agree in both, but not in the value. The value is
 * compared only while no client has written to the key.
 */
function isHeld(found: KeyValue | null, held: HeldKey): boolean {
  if (found?.leaseId !== held.leaseId || found.createRevision !== held.createRevision) return false;
  return found.modRevision !== found.createRevision || found.value === held.value;
}

/**
 * Looks for the held key through another endpoint. Resolves when it is there, or when it is gone everywhere. Rejects with
 * kind `otherStore` when the endpoint leads to another store, and with another kind when it does not answer.
 *
 * A read without the key may come from an old state (etcd #20418), so it is repeated through the raft log. Then the log of
 * the member where the key was put is asked, because the key may have been deleted.
 */
async function compare(member: Member, call: CallOptions, held: HeldKey, members: Members): Promise<Header> {
  const read = await member.readKey(held.key, call);
  if (isHeld(read.oldest, held)) return read.header;
  const { header, found } = await member.confirmKey(held.key, held.createRevision, call);
  if (isHeld(found, held)) return header;
  const { endpoint } = held.home;
  const home = members.all.find((each) => each.endpoint === endpoint) ?? member;
  if (!isHeld((await home.confirmKey(held.key, held.createRevision, call)).found, held)) return header;
  const what = `does not share its data with ${endpoint}, which has the key of the lock`;
  throw new EtcdError('otherStore', member.endpoint, what, ONE_CLUSTER);
}

/** Compares one endpoint until it answers, at most until `byMs`. Rejects as `compare` does. */
export function ask(
  other: Member,
  held: HeldKey,
  byMs: number,
  tools: OthersTools,
  signal: AbortSignal,
): Promise<Header> {
  const { members, clock, timing } = tools;
  return new Members([other], clock, timing).call(
    (member, call) => compare(member, call, held, members),
    byMs,
    signal,
  );
}

/**
 * Before the `0`: resolves when no other endpoint leads to another store, as far as they answer.
 *
 * All of them get a hedge delay to answer. After it, one other member that shows the key is enough. When there is none,
 * the silent endpoints may be another cluster. That is ruled out where the cluster has as many members as `hosts` has
 * endpoints. In all other cases an answer is waited for until `byMs`, and without one the lock is refused.
 * @throws {EtcdError} of kind `otherStore`
 */
export async function requireOneStore(held: HeldKey, byMs: number, tools: OthersTools): Promise<void> {
  const { members, clock, timing } = tools;
  if ((await tools.isOnlyHere) === true && (await countMembers(members, byMs)) === 1) {
    const what =
      'no other node of CTDB can reach this etcd, so each node would take its own lock (split brain)';
    const remedy =
      'set hosts to addresses that all nodes reach, the same on each; if that is another etcd cluster, first stop CTDB on all nodes';
    throw new EtcdError('otherStore', held.home.endpoint, what, remedy, 'etcd-local');
  }
  const { promise, resolve, reject } = Promise.withResolvers<undefined>();
  const others = members.all.filter(({ endpoint }) => endpoint !== held.home.endpoint);
  if (others.length === 0) return;
  const over = new AbortController();
  let open = others.length;
  let silent = 0;
  let foreign = 0; // of another cluster than the configuration names, and so never used
  let isConfirmed = false;
  let memberCount: number | undefined; // until the cluster has answered
  let isLate = false;
  const judge = (): void => {
    const isEnough = isConfirmed || (memberCount ?? 0) >= members.all.length - foreign;
    if ((open === 0 && silent === 0) || (isEnough && (open === 0 || isLate))) resolve(undefined);
    else if (open === 0 && memberCount !== undefined) {
      const what =
        'no other endpoint shows the key of the lock in time, and they may lead to another cluster';
      const remedy = `check that the others run, and ${ONE_CLUSTER}`;
      reject(new EtcdError('otherStore', held.home.endpoint, what, remedy));
    }
  };
  for (const other of others) {
    ask(other, held, byMs, tools, over.signal).then(
      ({ memberId }) => {
        // Two addresses of one member say nothing about the others.
        isConfirmed ||= memberId !== held.home.memberId;
        open -= 1;
        judge();
      },
      (error: unknown) => {
        if (isAccused(error)) reject(error);
        open -= 1;
        if (isForeign(error)) foreign += 1;
        else silent += 1;
        judge();
      },
    );
  }
  void countMembers(members, byMs, over.signal).then((count) => {
    memberCount = count;
    judge();
  });
  const stop = clock.at(clock.now() + timing.hedgeDelayMs, () => {
    isLate = true;
    judge();
  });
  try {
    await promise;
  } finally {
    stop();
    over.abort('unwanted');
  }
}

/** How many members the cluster has; 0 when it does not say. */
function countMembers(members: Members, byMs: number, signal?: AbortSignal): Promise<number> {
  return members
    .call((member, call) => member.listMembers(call), byMs, signal)
    .then(
      (list) => list.members.length,
      () => 0, // not allowed to this user, for example
    );
}

export const isAccused = (error: unknown): error is EtcdError =>
  error instanceof EtcdError && error.kind === 'otherStore';

export const isForeign = (error: unknown): boolean =>
  error instanceof EtcdError && error.kind === 'wrongCluster';
