import { EtcdError } from '../../base/errors.ts';
import { catchEtcdError } from '../../inspect/call.ts';
import type { Args } from '../../cli/table.ts';
import {
  type CommandContext,
  type CommandStatus,
  failureLine,
  unlessInterrupted,
  warnOn,
} from '../context.ts';
import { WAITS_FOR_PEERS } from '../../inspect/connection.ts';
import { ctdbLeader } from '../../ctdb/tool/leader.ts';
import { findV2Lock } from '../../etcd/v2-lock.ts';
import { withPnn } from '../../inspect/lock-view.ts';
import { COMMAND_TIMEOUT_MS, type Lock } from '../../inspect/lock.ts';
import { statusJson } from './json.ts';
import { memberTable, readMembers } from './members.ts';
import { nodeJson, readNode } from './node.ts';
import { statusText, unknownText } from './text.ts';
import { statusAsMetrics } from './collect.ts';
import { follow } from './follow.ts';
import { fail, lockOf, readLock, statusOf } from './lock.ts';

/**
 * Shows the holder of the lock.
 * @returns 0 held, 1 free, 2 unknown
 */
export function run(args: Args<'status'>, context: CommandContext): Promise<CommandStatus> {
  const running = show(args, context);
  return args.options.watch ? running : unlessInterrupted(running, context);
}

async function show(args: Args<'status'>, context: CommandContext): Promise<CommandStatus> {
  if (args.options.openmetrics) return statusAsMetrics(args, context);
  const lock = await lockOf(args, context);
  try {
    return await (args.options.watch ? follow : showOnce)(lock, args, context);
  } finally {
    lock.members.close();
  }
}

/** The members and this node are shown also when the lock cannot be read: that is when they matter most. */
async function showOnce(
  lock: Lock,
  { options }: Args<'status'>,
  context: CommandContext,
): Promise<CommandStatus> {
  const { clock, host, out, run } = context;
  const [read, leader, node, { members, waiting, otherCluster }] = await Promise.all([
    readLock(lock, context).then((found) => withPnn(found, host.hostName, run), catchEtcdError),
    ctdbLeader(run),
    readNode(lock, run),
    readMembers(lock, clock),
  ]);
  const view = otherCluster ?? read;
  const waits =
    waiting.length === 0
      ? undefined
      : { ...WAITS_FOR_PEERS, message: `${waiting.join(', ')}: ${WAITS_FOR_PEERS.message}` };
  const isUnknown = view instanceof EtcdError;
  // API v3 does not show the lock of Samba's Python helper. Beside our holder, that is split brain.
  const inV2 = isUnknown
    ? undefined
    : await findV2Lock(lock.config, lock.name, clock, clock.now() + COMMAND_TIMEOUT_MS);
  if (options.json) {
    const json = isUnknown
      ? { state: 'unknown', error: failureLine(otherCluster ?? waits ?? view) }
      : statusJson(view, leader, context);
    out.write(`${JSON.stringify({ ...json, ...nodeJson(node), members }, undefined, 2)}\n`);
  } else {
    const text = isUnknown
      ? unknownText(lock.directory, node, context)
      : statusText({ ...view, isHeldInV2: inV2?.key !== undefined }, leader, node, context);
    out.write(`${text}\n${memberTable(members, out)}`);
  }
  // The failure of the call would blame the client port.
  if (isUnknown) return fail(otherCluster ?? waits ?? view, context);
  if (waits !== undefined) warnOn(context)(waits);
  if (inV2 !== undefined) warnOn(context)(inV2);
  return statusOf(view);
}
