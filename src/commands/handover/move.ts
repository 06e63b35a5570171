/**
 * Moves the lead. A leader whose role is turned off releases the lock and stops its broadcasts. After `leader timeout`, the
 * nodes whose role is on compete for the lock (samba, ctdb/server/ctdb_recoverd.c). Clients are served meanwhile.
 */
import { sleepUntil, whenAborted } from '../../base/clock.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { setLeaderRole } from '../../ctdb/leader-role.ts';
import { ctdbLeader } from '../../ctdb/leader.ts';
import { readNodeStatus } from '../../ctdb/nodes.ts';
import { DEFAULT_TUNABLES, readTunables } from '../../ctdb/tunables.ts';
import { type HandoverTools, type Plan, untilRecovered } from './plan.ts';

export interface MoveResult {
  /** The new leader, if one was seen. */
  readonly leader?: number;
  readonly failure?: Diagnostic;
}

// On top of `leader timeout`: 1 s until the old leader notices, 1 s until the new one broadcasts, and 3 s for its helper.
const ELECTION_MS = 5_000;

const TARGET_POLL_MS = 1_000;

// `ctdb leader` returns with the next broadcast, of which there is one a second.
const BROADCAST_TIMEOUT_MS = 3_000;

// RerecoveryTimeout counts from the end of the takeover run that follows a recovery.
const TAKEOVER_MS = 1_000;

// For turning the roles off and on.
const ROLES_MS = 3_000;

/** How long the roles stay off at most, while the nodes answer. */
export const longestMoveMs = (leaderTimeoutMs: number): number => leaderTimeoutMs + ELECTION_MS + ROLES_MS;

function failed(message: string): MoveResult {
  const remedy =
    'CTDB elects a leader by itself: see ctdb status, and run ctdb_etcd_lock check on the other nodes';
  return { failure: { id: 'handover-failed', message, remedy } };
}

const INTERRUPTED: MoveResult = {
  failure: {
    id: 'handover-interrupted',
    message: 'interrupted',
    remedy: 'the lead may still move: see ctdb status',
  },
};

async function untilElected(
  { leader, targets }: Plan,
  timeoutMs: number,
  { run, clock }: HandoverTools,
  signal: AbortSignal,
): Promise<MoveResult> {
  const deadlineMs = clock.now() + timeoutMs;
  for (let leftMs = timeoutMs; leftMs > 0 && !signal.aborted; leftMs = deadlineMs - clock.now()) {
    // One long wait: between short ones, the first broadcast of the new leader could be missed.
    const seen = await ctdbLeader(run, Math.max(leftMs, 1_000));
    if (seen.kind === 'silent') return failed(seen.reason);
    if (seen.kind === 'none' || seen.pnn === leader) continue;
    if (targets.includes(seen.pnn)) return { leader: seen.pnn };
    return { leader: seen.pnn, ...failed(`node ${seen.pnn} took the lead instead`) };
  }
  return failed(`no other node took the lead within ${timeoutMs / 1_000} s`);
}

/** Without a target no node may lead, so the roles have to be restored before the election. */
async function untilTargetsLeave(
  { targets }: Plan,
  { run, clock }: HandoverTools,
  signal: AbortSignal,
): Promise<MoveResult> {
  for (;;) {
    await sleepUntil(clock, clock.now() + TARGET_POLL_MS, signal);
    if (signal.aborted) return INTERRUPTED;
    const nodes = await readNodeStatus(run);
    if (nodes?.every(({ pnn, isInactive }) => isInactive || !targets.includes(pnn)) === true)
      return failed(`node ${targets.join(' and node ')} left the cluster`);
  }
}

/** Whatever the result, each role that it has turned off is on again, or `failure` names the node. */
export async function moveLead(
  plan: Plan,
  leaderTimeoutMs: number,
  tools: HandoverTools,
): Promise<MoveResult> {
  const { run, interrupted } = tools;
  const done = new AbortController();
  const changed: number[] = [];
  const move = async (): Promise<MoveResult> => {
    // The leader comes last: until then, giving up causes no election.
    for (const pnn of [...plan.bystanders, plan.leader]) {
      if (interrupted.aborted) return INTERRUPTED;
      changed.push(pnn);
      if (!(await setLeaderRole(run, pnn, 'off'))) return failed(`node ${pnn} does not answer`);
    }
    return Promise.race([
      untilElected(plan, leaderTimeoutMs + ELECTION_MS, tools, done.signal),
      untilTargetsLeave(plan, tools, done.signal),
      whenAborted(interrupted).then(() => INTERRUPTED),
    ]);
  };
  const result = await move();
  done.abort();

  const restore = async (pnn: number): Promise<boolean> =>
    (await setLeaderRole(run, pnn, 'on')) || setLeaderRole(run, pnn, 'on');
  const isRestored = await Promise.all(changed.map(restore));
  const stillOff = changed.filter((_, index) => isRestored[index] !== true);
  if (stillOff.length === 0) return result;
  const failure = {
    id: 'handover-role',
    message: `the leader role may still be off on node ${stillOff.join(' and node ')}`,
    remedy: 'run ctdb setleaderrole on there, or restart CTDB there',
  };
  return { ...result, failure };
}

/**
 * Waits until the new leader would recover at once from the loss of a node. It puts recoveries off for RerecoveryTimeout after
 * its first one, and clients would wait that long. Returns early when that leader goes too, as when all nodes stop.
 */
export async function untilReadyForStop(leader: number, tools: HandoverTools): Promise<void> {
  const { run, clock, interrupted } = tools;
  const { RerecoveryTimeout } = (await readTunables(run)) ?? DEFAULT_TUNABLES;
  await untilRecovered(tools, ELECTION_MS);
  const readyAtMs = clock.now() + TAKEOVER_MS + RerecoveryTimeout * 1_000;
  while (clock.now() < readyAtMs && !interrupted.aborted) {
    const seen = await ctdbLeader(run, BROADCAST_TIMEOUT_MS);
    if (seen.kind !== 'leader' || seen.pnn !== leader) return;
  }
}
