/** Decides whether the lead can be moved, and to which nodes. Changes nothing. */
import { sleepUntil } from '../../base/clock.ts';
import { SetupError } from '../../base/errors.ts';
import type { NoAnswer } from '../../ctdb/tool/daemon.ts';
import { readRecoveryState } from '../../ctdb/tool/node-state.ts';
import { type NodeRole, readLeaderRoles } from '../../ctdb/tool/leader-role.ts';
import { ctdbLeader } from '../../ctdb/tool/leader.ts';
import { ctdbVersion, isBefore } from '../../ctdb/tool/version.ts';
import type { CommandContext } from '../context.ts';
import { nodeName, readKnownNodes } from '../node-name.ts';
import { downStateOf } from '../nodes-down.ts';

export type HandoverTools = Pick<CommandContext, 'run' | 'clock' | 'interrupted'>;

export interface Plan {
  readonly leader: number;
  /** The nodes that are fit to lead, of which the first is asked to. Just the leader when it is the node that was asked for. */
  readonly targets: readonly [number, ...number[]];
  readonly nameOf: (pnn: number) => string;
}

// A recovery takes about a second, and an election during one would begin it anew.
const RECOVERY_TIMEOUT_MS = 3_000;
const RECOVERY_POLL_MS = 200;

/** Waits for the end of a recovery; false when it does not come. */
async function untilRecovered({ run, clock, interrupted }: HandoverTools): Promise<boolean> {
  const deadlineMs = clock.now() + RECOVERY_TIMEOUT_MS;
  while ((await readRecoveryState(run)) !== 'normal') {
    if (clock.now() >= deadlineMs || interrupted.aborted) return false;
    await sleepUntil(clock, clock.now() + RECOVERY_POLL_MS, interrupted);
  }
  return true;
}

/** Why a node cannot take the lead; undefined when it can. */
function obstacleOf(node: NodeRole): string | undefined {
  const down = downStateOf(node);
  if (down !== undefined) return `is ${down}`;
  if (node.isDisabled) return 'is disabled';
  if (node.isUnhealthy) return 'is unhealthy';
  return node.mayLead === true ? undefined : 'has its leader role off';
}

function chooseTargets(
  others: readonly NodeRole[],
  to: number | undefined,
  nameOf: Plan['nameOf'],
): Plan['targets'] {
  const wanted = others.filter(({ pnn }) => to === undefined || pnn === to);
  const [first, ...rest] = wanted.filter((node) => obstacleOf(node) === undefined).map(({ pnn }) => pnn);
  if (first !== undefined) return [first, ...rest];
  const obstacles = wanted.map((node) => `${nameOf(node.pnn)} ${obstacleOf(node) ?? ''}`).join(', ');
  throw new SetupError(
    'handover-target',
    obstacles || (to === undefined ? 'there is no other node' : `there is no node ${to}`),
    'the new leader has to be OK in ctdb status, with its leader role on',
  );
}

export const withoutCtdbd = ({ reason }: NoAnswer): SetupError =>
  new SetupError('handover-ctdb', reason, 'run this as root on a node where ctdb status works');

/** @throws {SetupError} when CTDB or the target is not fit */
export async function planHandover(to: number | undefined, tools: HandoverTools): Promise<Plan> {
  const { run } = tools;
  const [version, leader, nodes, known] = await Promise.all([
    ctdbVersion(run),
    ctdbLeader(run),
    readLeaderRoles(run),
    readKnownNodes(run),
  ]);
  const nameOf = (pnn: number): string => nodeName({ pnn }, known);
  // Before 4.16 the lock does not decide the election, and the commands have other names.
  if (version !== undefined && isBefore(version, '4.16'))
    throw new SetupError('handover-version', `CTDB ${version} is too old`, 'upgrade to 4.16 or later');
  const notReady = (message: string, remedy = 'see ctdb status, and try again'): SetupError =>
    new SetupError('handover-ctdb', message, remedy);
  if (leader.kind === 'silent') throw withoutCtdbd(leader);
  if (leader.kind === 'none') throw notReady('CTDB has no leader');
  if (to === leader.pnn) return { leader: to, targets: [to], nameOf };
  // An election waits for a silent node until CTDB has given it up.
  if (nodes === undefined || nodes.some((node) => !node.isDisconnected && node.mayLead === undefined))
    throw notReady('a connected node does not answer');
  if (nodes.find(({ pnn }) => pnn === leader.pnn)?.mayLead !== true)
    throw notReady(`${nameOf(leader.pnn)} is giving up the lead already`);
  const others = nodes.filter(({ pnn }) => pnn !== leader.pnn);
  const targets = chooseTargets(others, to, nameOf);
  // A stopped or banned node stays in recovery mode, whatever the cluster does.
  const isInactiveHere = nodes.some((node) => node.isThisNode && node.isInactive);
  if (!isInactiveHere && !(await untilRecovered(tools))) throw notReady('CTDB is in a recovery');
  return { leader: leader.pnn, targets, nameOf };
}
