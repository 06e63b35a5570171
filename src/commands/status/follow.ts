/** `status --watch`. */
import { sleepUntil } from '../../base/clock.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { DiagnosticError } from '../../base/errors.ts';
import { formatAdvice } from '../../cli/layout.ts';
import type { Args } from '../../cli/table.ts';
import { type CommandContext, type CommandStatus, failureLine, sayFailure } from '../context.ts';
import { readKnownNodes } from '../node-name.ts';
import { withPnn } from '../../inspect/lock-view.ts';
import type { Lock } from '../../inspect/lock.ts';
import { requireOneCluster } from '../../inspect/one-cluster.ts';
import { statusJson } from './json.ts';
import { changeLine } from './text.ts';
import { readLock, statusOf } from './lock.ts';

// etcd's watch reports changes at once. This interval covers what the watch does not report, such as a broken watch.
const POLL_INTERVAL_MS = 1_000;

/** Writes a line for each change until it is interrupted, or until nobody can read the lines any more. */
export async function follow(
  lock: Lock,
  args: Args<'status'>,
  context: CommandContext,
): Promise<CommandStatus> {
  const { clock, host, interrupted, out, run } = context;
  let lastLine: string | undefined;
  let last: CommandStatus = 2;
  const tell = (change: string | Diagnostic, json: object): void => {
    const at = new Date(clock.wallNow()).toISOString();
    if (args.options.json) out.write(`${JSON.stringify({ at, ...json })}\n`);
    else if (typeof change === 'string') out.write(formatAdvice(out, `${at}  `, change));
    else sayFailure(out, `${at}  cannot tell: `, change);
  };
  while (!interrupted.aborted) {
    let fromRevision: bigint | undefined;
    try {
      // At the start and after a failure. Each time, a silent member would delay every change.
      if (last === 2) await requireOneCluster(lock, clock);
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
      if (failure !== lastLine) tell(error, { state: 'unknown', error: failure });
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
