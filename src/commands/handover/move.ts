/**
 * Moves the lead by one message: all nodes but the successor lose an election to it. The holder releases the lock, and only
 * the successor tries to take it. There is no recovery, and nothing to undo: whatever happens to this command, CTDB elects a
 * leader after `leader timeout` (samba, `election_handler` and `leader_handler` in ctdb/server/ctdb_recoverd.c).
 */
import { outputOf } from '../../base/command.ts';
import { sleepUntil, whenAborted } from '../../base/clock.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { forceElection } from '../../ctdb/force-election.ts';
import type { Daemon } from '../../ctdb/socket/control-port.ts';
import { ctdbLeader } from '../../ctdb/tool/leader.ts';
import { runCtdb } from '../../ctdb/tool/run.ts';
import type { HandoverTools, Plan } from './plan.ts';

export interface MoveTools extends HandoverTools {
  /** Sends messages through the local ctdbd. False when it has not taken them. */
  readonly tell: (send: (daemon: Daemon) => void) => Promise<boolean>;
  /** `kept`: by the holder that the handover began with. */
  readonly readLock: () => Promise<'kept' | 'free' | 'taken' | 'unknown'>;
}

export interface MoveResult {
  /** The new leader, if one was seen. */
  readonly leader?: number;
  readonly failure?: Diagnostic;
  /** It has failed because no target runs any more. */
  readonly isAlone?: boolean;
}

// A node ignores calls for 3 s (ElectionTimeout) after it has lost an election, as the successor may just have.
const SUCCESSOR_MS = 3_500;
const POLL_MS = 200;

// CTDB's own election comes after ElectionTimeout and `leader timeout`.
const ELECTION_MS = 12_000;

// `ctdb leader` returns with the next broadcast, of which there is one a second.
const BROADCAST_TIMEOUT_MS = 3_000;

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

/** Gives the successor the first chance at the lock, and then all nodes in an ordinary election. */
async function untilTaken(
  successor: number,
  { tell, readLock, clock, interrupted }: MoveTools,
): Promise<void> {
  const endMs = clock.now() + SUCCESSOR_MS;
  for (let isLast = false; !isLast;) {
    await sleepUntil(clock, clock.now() + POLL_MS, interrupted);
    const lock = await readLock();
    if (lock === 'taken' || interrupted.aborted) return;
    isLast = clock.now() >= endMs;
    if (lock === 'free')
      await tell((daemon) => {
        if (isLast) forceElection(daemon, 'all');
        else daemon.callElection(successor);
      });
  }
}

async function untilElected(
  { leader, targets, nameOf }: Plan,
  { run, clock, interrupted }: MoveTools,
): Promise<MoveResult> {
  const isRunning = async (pnn: number): Promise<boolean> =>
    outputOf(await runCtdb(run, ['-n', String(pnn), 'runstate'])) === 'RUNNING';
  const endMs = clock.now() + ELECTION_MS;
  while (clock.now() < endMs && !interrupted.aborted) {
    const seen = await ctdbLeader(run, BROADCAST_TIMEOUT_MS);
    if (seen.kind === 'leader' && seen.pnn !== leader)
      return {
        leader: seen.pnn,
        ...(targets.includes(seen.pnn) ? {} : failed(`${nameOf(seen.pnn)} took the lead instead`)),
      };
    if (seen.kind === 'silent') return failed(seen.reason);
    if (!(await Promise.all(targets.map(isRunning))).includes(true))
      return {
        ...failed(`CTDB has stopped or is silent on ${targets.map(nameOf).join(' and ')}`),
        isAlone: true,
      };
    if (seen.kind === 'leader') return failed(`${nameOf(leader)} is still the leader`);
  }
  return failed(`no other node took the lead within ${Math.floor((SUCCESSOR_MS + ELECTION_MS) / 1_000)} s`);
}

export async function moveLead(plan: Plan, tools: MoveTools): Promise<MoveResult> {
  const { tell, interrupted } = tools;
  const [successor] = plan.targets;
  const move = async (): Promise<MoveResult> => {
    const isTold = await tell((daemon) => {
      daemon.send('all', { kind: 'handover', from: plan.leader, to: [successor] });
      daemon.resign(successor);
    });
    if (!isTold) return failed('ctdbd on this node does not answer');
    await untilTaken(successor, tools);
    return untilElected(plan, tools);
  };
  return interrupted.aborted
    ? INTERRUPTED
    : Promise.race([whenAborted(interrupted).then(() => INTERRUPTED), move()]);
}
