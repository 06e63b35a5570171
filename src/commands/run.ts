/**
 * The administrator's commands, one folder each. None imports another: what they share is in the files beside this one, and
 * in `inspect`, `ctdb` and `cli`. The helper loads none of them.
 */
import { ConfigError, DiagnosticError } from '../base/errors.ts';
import { say } from '../cli/layout.ts';
import { type Args, type CommandName, COMMANDS } from '../cli/table.ts';
import { askOnTerminal, makeOutput } from '../cli/terminal.ts';
import { type CommandContext, type CommandStatus, failureLine, sayFailure } from './context.ts';

interface Command<Name extends CommandName> {
  /** A `DiagnosticError` that it throws is printed, and gives the exit status 2. */
  readonly run: (args: Args<Name>, context: CommandContext) => Promise<CommandStatus>;
}

const MODULES: { readonly [Name in CommandName]: () => Promise<Command<Name>> } = {
  check: () => import('./check/check.ts'),
  status: () => import('./status/status.ts'),
  handover: () => import('./handover/handover.ts'),
  release: () => import('./release/release.ts'),
  init: () => import('./init/init.ts'),
  join: () => import('./join/join.ts'),
  leave: () => import('./leave/leave.ts'),
};

/** What `main.ts` passes in. The terminal is added here. */
export type CommandRuntime = Omit<CommandContext, 'out' | 'err' | 'ask'>;

const STDOUT = 1;
const STDERR = 2;

// Unlike the other statuses, so that a collector does not take half an output for a whole one. To a monitoring system it
// is "unknown".
const OUTPUT_LOST = 3;

/** Runs a command on this terminal. */
export async function runCommand(args: Args, runtime: CommandRuntime): Promise<CommandStatus> {
  const [out, err] = [makeOutput(STDOUT, runtime.env), makeOutput(STDERR, runtime.env)];
  const ask: CommandContext['ask'] = (question) => askOnTerminal(question, err, runtime.interrupted);
  let status: CommandStatus = 2;
  try {
    status = await dispatch(args, { ...runtime, out, err, ask });
  } catch (error) {
    if (!(error instanceof DiagnosticError)) throw error;
    const line = failureLine(error);
    if ('json' in args.options && args.options.json)
      out.write(`${JSON.stringify({ state: 'unknown', error: line })}\n`);
    // What the helper logs too is a full sentence already.
    const isSentence = error instanceof ConfigError || line.startsWith('Cannot ');
    sayFailure(err, isSentence ? '' : `${COMMANDS[args.command].failure}: `, error);
  }
  if (out.failure === undefined || out.failure.isUnread) return status;
  say(err, out.failure.line);
  return OUTPUT_LOST;
}

async function dispatch<Name extends CommandName>(
  args: Args<Name>,
  context: CommandContext,
): Promise<CommandStatus> {
  const command = await MODULES[args.command]();
  return command.run(args, context);
}
