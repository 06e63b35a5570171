import { sleepUntil } from '../../base/clock.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { DiagnosticError, EtcdError } from '../../base/errors.ts';
import { certificatesOf } from '../../inspect/tls/expiry.ts';
import { catchEtcdError } from '../../inspect/call.ts';
import { memberCertificates, probeEndpoint } from '../../inspect/endpoint.ts';
import { type Args, choiceOf, COMMANDS } from '../../cli/table.ts';
import {
  type CommandContext,
  type CommandStatus,
  failureLine,
  unlessInterrupted,
  warnOn,
} from '../context.ts';
import { withMemberOnly } from '../joined.ts';
import { readKnownNodes } from '../node-name.ts';
import { findFence, findFenceReport } from '../../inspect/fence.ts';
import { WAITS_FOR_PEERS } from '../../inspect/connection.ts';
import { ctdbLeader } from '../../ctdb/tool/leader.ts';
import { findV2Lock } from '../../etcd/v2-lock.ts';
import { metricsText, type Observation } from './metrics.ts';
import { type LockView, viewLock, withPnn } from '../../inspect/lock-view.ts';
import { COMMAND_TIMEOUT_MS, findLock, type Lock } from '../../inspect/lock.ts';
import { statusJson } from './json.ts';
import { memberTable, readMembers } from './members.ts';
import { nodeJson, readNode } from './node.ts';
import { changeLine, statusText, unknownText } from './text.ts';

// etcd's watch reports changes at once. This interval covers what the watch does not report, such as a broken watch.
const POLL_INTERVAL_MS = 1_000;

const statusOf = ({ contenders }: LockView): CommandStatus => (contenders.length > 0 ? 0 : 1);

/**
 * Shows the holder of the lock.
 * @returns 0 held, 1 free, 2 unknown
 */
export function run(args: Args<'status'>, context: CommandContext): Promise<CommandStatus> {
  const running = show(args, context);
  return args.options.watch ? running : unlessInterrupted(running, context);
}

async function lockOf(
  { options }: Args<'status'>,
  context: CommandContext,
): Promise<Lock & { readonly runsCtdb: boolean }> {
  const system = await withMemberOnly(context, options.config);
  return {
    ...(await findLock(choiceOf(options), system, warnOn(context))),
    runsCtdb: system.memberOnly === undefined,
  };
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
  const [view, leader, node, { members, waiting }] = await Promise.all([
    readLock(lock, context).then((found) => withPnn(found, host.hostName, run), catchEtcdError),
    ctdbLeader(run),
    readNode(lock, run),
    readMembers(lock, clock),
  ]);
  const waits =
    waiting.length === 0
      ? undefined
      : { ...WAITS_FOR_PEERS, message: `${waiting.join(', ')}: ${WAITS_FOR_PEERS.message}` };
  const isUnknown = view instanceof EtcdError;
  if (options.json) {
    const json = isUnknown
      ? { state: 'unknown', error: failureLine(waits ?? view) }
      : statusJson(view, leader, context);
    out.write(`${JSON.stringify({ ...json, ...nodeJson(node), members }, undefined, 2)}\n`);
  } else {
    const text = isUnknown
      ? unknownText(lock.directory, node, context)
      : statusText(view, leader, node, context);
    out.write(`${text}\n${memberTable(members, out)}`);
  }
  // The failure of the call would blame the client port.
  if (isUnknown) return fail(waits ?? view, context);
  if (waits !== undefined) warnOn(context)(waits);
  if (view.contenders.length === 0) await warnOfV2Lock(lock, context);
  return statusOf(view);
}

function fail(error: Diagnostic, { err }: CommandContext): CommandStatus {
  err.write(`${COMMANDS.status.failure}: ${failureLine(error)}\n`);
  return 2;
}

function readLock(lock: Lock, { clock }: CommandContext): Promise<LockView> {
  return viewLock(lock.directory, lock.members, clock.now() + COMMAND_TIMEOUT_MS);
}

/** Says when Samba's Python helper holds the lock, which API v3 does not show. */
async function warnOfV2Lock({ config, name }: Lock, context: CommandContext): Promise<void> {
  const found = await findV2Lock(config, name, context.clock, context.clock.now() + COMMAND_TIMEOUT_MS);
  if (found) warnOn(context)(found);
}

/** Writes a line for each change until it is interrupted, or until nobody can read the lines any more. */
async function follow(lock: Lock, args: Args<'status'>, context: CommandContext): Promise<CommandStatus> {
  const { clock, host, interrupted, out, run } = context;
  let lastLine: string | undefined;
  let last: CommandStatus = 2;
  const tell = (line: string, json: object): void => {
    const at = new Date(clock.wallNow()).toISOString();
    out.write(args.options.json ? `${JSON.stringify({ at, ...json })}\n` : `${at}  ${line}\n`);
  };
  while (!interrupted.aborted) {
    let fromRevision: bigint | undefined;
    try {
      const view = await readLock(lock, context);
      last = statusOf(view);
      fromRevision = view.revision + 1n;
      const line = changeLine(view);
      if (line !== lastLine) {
        lastLine = line;
        const named = await withPnn(view, host.hostName, run);
        tell(changeLine(named, await readKnownNodes(run)), statusJson(named, undefined, context));
      }
    } catch (error) {
      if (!(error instanceof DiagnosticError)) throw error;
      const failure = failureLine(error);
      last = 2;
      if (failure !== lastLine) tell(`cannot tell: ${failure}`, { state: 'unknown', error: failure });
      lastLine = failure;
    }
    if (out.failure !== undefined) return last;
    await untilChange(lock, fromRevision, context);
  }
  return last;
}

async function untilChange(
  { members, directory }: Lock,
  fromRevision: bigint | undefined,
  { clock, interrupted }: CommandContext,
): Promise<void> {
  const changed = new AbortController();
  const onChange = (): void => {
    changed.abort();
  };
  const stop =
    fromRevision === undefined
      ? undefined
      : members.preferred.watchDirectory(directory, fromRevision, { onChange, onEnd: () => undefined });
  await sleepUntil(clock, clock.now() + POLL_INTERVAL_MS, AbortSignal.any([changed.signal, interrupted]));
  stop?.();
}

/**
 * Prints the metrics of the lock, in every case, so that the file is always complete. Asks each member once, and only
 * reads.
 */
async function statusAsMetrics(args: Args<'status'>, context: CommandContext): Promise<CommandStatus> {
  const { clock, host, out, run, version } = context;
  const startedAtMs = clock.now();
  const write = (seen: Omit<Observation, 'version' | 'tookMs'>): void => {
    out.write(metricsText({ ...seen, version, tookMs: clock.now() - startedAtMs }));
  };
  let lock: Awaited<ReturnType<typeof lockOf>>;
  try {
    lock = await lockOf(args, context);
  } catch (error) {
    if (error instanceof DiagnosticError) write({});
    throw error;
  }
  const { config, directory, members, each } = lock;
  try {
    // Not at the same time: a call that gets no answer in time closes its connection, and with it the other calls there.
    const view = await readLock(lock, context).then(
      (found) => withPnn(found, host.hostName, run),
      catchEtcdError,
    );
    const [leader, fence, report, probed] = await Promise.all([
      ctdbLeader(run),
      findFence(run),
      findFenceReport(run),
      Promise.all(
        each.map(async (member) => {
          const probe = await probeEndpoint(member, lock, clock);
          return { endpoint: member.endpoint, probe, sent: await memberCertificates(member, probe) };
        }),
      ),
    ]);
    const seen = {
      lock: directory.slice(0, -1),
      certificates: [...(await certificatesOf(config.tls)), ...probed.flatMap(({ sent }) => sent)],
      ...(lock.runsCtdb && { leader }),
      fence,
      report,
      isFenceEnabled: config.fence,
      members: probed.map(
        ({ endpoint, probe }) => [endpoint, probe instanceof EtcdError ? undefined : probe] as const,
      ),
    };
    if (view instanceof EtcdError) {
      write(seen);
      return fail(view, context);
    }
    write({ ...seen, view, isHeldHere: isHeldHere(view, context) });
    return statusOf(view);
  } finally {
    members.close();
  }
}

/**
 * True when the holder runs under this kernel and this host name. Both are compared because a container has the kernel
 * of its host and a host name of its own.
 */
function isHeldHere({ contenders: [holder] }: LockView, { host }: CommandContext): boolean {
  const record = holder?.record;
  if (record == null || record.host !== host.hostName) return false;
  return host.self.bootId === '' || record.process.bootId === host.self.bootId;
}
