/**
 * `handover` moves the lead to another node with CTDB's own commands. It never touches the lock: CTDB releases and takes it.
 * It tests etcd from this node only, so a target that cannot reach etcd makes it fail, and CTDB then elects another node.
 */
import type { Diagnostic } from '../../base/diagnostic.ts';
import { DiagnosticError, SetupError } from '../../base/errors.ts';
import { type Args, choiceOf, COMMANDS } from '../../cli/table.ts';
import { announceHandover } from '../../ctdb/announce.ts';
import { readCtdbConf } from '../../ctdb/conf.ts';
import { isDown } from '../../ctdb/daemon.ts';
import { restoreRolesOnDeath } from '../../ctdb/leader-role.ts';
import { ctdbLeader, ownPnn } from '../../ctdb/leader.ts';
import { PROFILES } from '../../ctdb/profiles.ts';
import { COMMAND_TIMEOUT_MS, findLock } from '../../inspect/lock.ts';
import { newLeaseId } from '../../lock/lease-id.ts';
import { lockPlace } from '../../lock/lock-key.ts';
import { type CommandContext, type CommandStatus, failureLine, warnOn } from '../context.ts';
import { longestMoveMs, moveLead, untilReadyForStop } from './move.ts';
import { type Plan, planHandover, withoutCtdbd } from './plan.ts';
import { pnnOfTarget } from './target.ts';

type Options = Args<'handover'>['options'];

const EXIT_STATUS = { moved: 0, unchanged: 0, refused: 1, failed: 2 } as const;

interface Outcome {
  readonly state: keyof typeof EXIT_STATUS;
  readonly previousLeader?: number;
  readonly leader?: number;
  readonly failure?: Diagnostic;
}

/** @throws {DiagnosticError} unless a helper could take the lock once it is released */
async function checkEtcd(options: Options, context: CommandContext): Promise<void> {
  const { members, directory } = await findLock(choiceOf(options), context, warnOn(context));
  try {
    const leaseId = newLeaseId();
    const { key } = lockPlace(directory, leaseId);
    const deadlineMs = context.clock.now() + COMMAND_TIMEOUT_MS;
    // A holder keeps its lock in a full etcd, but nobody could take it again.
    await members.call((member, call) => member.rehearse(directory, key, leaseId, call), deadlineMs);
    const { keys } = await members.call((member, call) => member.readDirectory(directory, call), deadlineMs);
    if (keys.length === 0)
      throw new SetupError(
        'handover-lock',
        `CTDB's leader does not hold ${directory}`,
        'run ctdb_etcd_lock check',
      );
    if (keys.length > 1)
      throw new SetupError(
        'handover-lock',
        'another program waits for the lock and would get it',
        'see ctdb_etcd_lock status',
      );
  } finally {
    members.close();
  }
}

/** Runs both tests side by side. What is wrong with CTDB comes first, because it can explain a lock that is free. */
async function preflight(to: number | undefined, options: Options, context: CommandContext): Promise<Plan> {
  const plan = planHandover(to, context);
  const etcd = checkEtcd(options, context);
  await Promise.allSettled([plan, etcd]);
  if ((await plan).leader !== to) await etcd;
  return plan;
}

/** @throws {SetupError} when that cannot be found out */
async function leadsHere({ run }: CommandContext): Promise<boolean> {
  const [leader, pnn] = await Promise.all([ctdbLeader(run), ownPnn(run)]);
  if (leader.kind === 'silent' && !isDown(leader)) throw withoutCtdbd(leader);
  return leader.kind === 'leader' && leader.pnn === pnn;
}

async function handOver(options: Options, context: CommandContext): Promise<Outcome> {
  if (options['before-stop'] && !(await leadsHere(context))) return { state: 'unchanged' };
  const to = typeof options.to === 'string' ? await pnnOfTarget(options.to, context) : options.to;
  const [plan, conf] = await Promise.all([
    preflight(to, options, context),
    readCtdbConf(context.run, context.env),
  ]);
  const previousLeader = plan.leader;
  if (plan.leader === to) return { state: 'unchanged', previousLeader, leader: plan.leader };

  const progress = (line: string): void => {
    if (!options.json) context.err.write(`${line}\n`);
  };
  const { leaderTimeoutS = PROFILES.default.leaderTimeoutS } = conf;
  progress(
    `Moving the lead from node ${plan.leader} to node ${plan.targets.join(' or ')}; CTDB elects in ${leaderTimeoutS} s`,
  );
  const leaderTimeoutMs = leaderTimeoutS * 1_000;
  const off = [...plan.bystanders, plan.leader];
  // The shell outlives this process, and the fences outlive this node.
  const dismiss = restoreRolesOnDeath(off, context.env);
  const note = { from: plan.leader, to: plan.targets, timeoutMs: longestMoveMs(leaderTimeoutMs) };
  if (!(await announceHandover(context.run, { ...note, off })))
    progress('The fences could not be told: if this node fails now, run ctdb setleaderrole on on the others');
  const result = await moveLead(plan, leaderTimeoutMs, context);
  dismiss();
  if (result.failure?.id !== 'handover-role') await announceHandover(context.run, { ...note, off: [] });
  if (options['before-stop'] && result.leader !== undefined) {
    progress(`Waiting until node ${result.leader} is ready for another recovery`);
    await untilReadyForStop(result.leader, context);
  }
  return { state: result.failure === undefined ? 'moved' : 'failed', previousLeader, ...result };
}

export async function run({ options }: Args<'handover'>, context: CommandContext): Promise<CommandStatus> {
  const { out, err } = context;
  const { state, previousLeader, leader, failure } = await handOver(options, context).catch(
    (error: unknown): Outcome => {
      if (error instanceof DiagnosticError) return { state: 'refused', failure: error };
      throw error;
    },
  );
  const error = failure === undefined ? null : failureLine(failure);
  if (error !== null)
    err.write(`${state === 'refused' ? COMMANDS.handover.failure : 'Handover failed'}: ${error}\n`);
  if (options.json)
    out.write(
      `${JSON.stringify({ state, previous_leader: previousLeader ?? null, leader: leader ?? null, error })}\n`,
    );
  else if (leader !== undefined)
    out.write(`Node ${leader} is the leader ${state === 'unchanged' ? 'already' : 'now'}\n`);
  else if (state === 'unchanged') out.write('This node is not the leader, nothing to hand over\n');
  return EXIT_STATUS[state];
}
