/**
 * Moves the lead. A leader whose role is turned off releases the lock and stops its broadcasts. After `leader timeout`, the
 * nodes whose role is on compete for the lock (samba, ctdb/server/ctdb_recoverd.c). Clients are served meanwhile.
 */
import { whenAborted } from '../../base/clock.ts';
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

// `ctdb leader` returns with the next broadcast, of which there is one a second.
const BROADCAST_TIMEOUT_MS = 3_000;

// RerecoveryTimeout counts from the end of the takeover run that follows a recovery.
const TAKEOVER_MS = 1_000;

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

async function awaitElection(
  { leader, targets }: Plan,
  timeoutMs: number,
  tools: HandoverTools,
): Promise<MoveResult> {
  const { run, clock, interrupted } = tools;
  const deadlineMs = clock.now() + timeoutMs;
  for (let leftMs = timeoutMs; leftMs > 0 && !interrupted.aborted; leftMs = deadlineMs - clock.now()) {
    const status = readNodeStatus(run);
    const seen = await ctdbLeader(run, Math.min(Math.max(leftMs, 1_000), BROADCAST_TIMEOUT_MS));
    if (seen.kind === 'silent') return failed('ctdbd on this node does not answer any more');
    if (seen.kind === 'leader' && seen.pnn !== leader)
      return {
        leader: seen.pnn,
        ...(targets.includes(seen.pnn) ? {} : failed(`node ${seen.pnn} took the lead instead`)),
      };
    // Without a target nobody may lead, so the roles have to be restored at once.
    if ((await status)?.every(({ pnn, isInactive }) => isInactive || !targets.includes(pnn)) === true)
      return failed(`node ${targets.join(' and node ')} left the cluster`);
  }
  return failed(`no other node took the lead within ${timeoutMs / 1_000} s`);
}

/** Whatever the result, each role that it has turned off is on again, or `failure` names the node. */
export async function moveLead(
  plan: Plan,
  leaderTimeoutMs: number,
  tools: HandoverTools,
): Promise<MoveResult> {
  const { run, interrupted } = tools;
  const changed: number[] = [];
  const move = async (): Promise<MoveResult> => {
    // The leader comes last: until then, giving up causes no election.
    for (const pnn of [...plan.bystanders, plan.leader]) {
      if (interrupted.aborted) return INTERRUPTED;
      changed.push(pnn);
      if (!(await setLeaderRole(run, pnn, 'off'))) return failed(`node ${pnn} does not answer`);
    }
    const election = awaitElection(plan, leaderTimeoutMs + ELECTION_MS, tools);
    await Promise.race([election, whenAborted(interrupted)]);
    return interrupted.aborted ? INTERRUPTED : election;
  };
  const result = await move();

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
