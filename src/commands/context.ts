import { whenAborted } from '../base/clock.ts';
import { type Diagnostic, diagnosticLine } from '../base/diagnostic.ts';
import { withEndpoint } from '../base/errors.ts';
import { formatDiagnostic } from '../cli/layout.ts';
import type { Output } from '../cli/output.ts';
import type { System } from '../inspect/system.ts';

/** What a command may use: the machine, and the terminal. */
export interface CommandContext extends System {
  /** Where the result is written. */
  readonly out: Output;
  /** Where warnings, failures and progress are written. */
  readonly err: Output;
  /** Asks a question and resolves to the line that is typed; undefined without a terminal. */
  readonly ask: (question: string) => Promise<string | undefined>;
  /** Aborted by Ctrl-C or SIGTERM. */
  readonly interrupted: AbortSignal;
  /** The version of this program. */
  readonly version: string;
}

/**
 * The exit status of a command. The help of each command says what its values mean. For all, 3 means that the output could
 * not be written.
 */
export type CommandStatus = 0 | 1 | 2 | 3;

/** A failure with its remedy and identifier, and with the endpoint if it is one of etcd. */
export const failureLine = (failure: Diagnostic): string => diagnosticLine(withEndpoint(failure));

/** Prints the same for people, after `lead`. */
export function sayFailure(output: Output, lead: string, failure: Diagnostic): void {
  output.write(formatDiagnostic(output, lead, withEndpoint(failure)));
}

/** Prints warnings on standard error. */
export function warnOn({ err }: CommandContext): (warning: Diagnostic) => void {
  return (warning) => {
    err.write(formatDiagnostic(err, 'Warning: ', warning));
  };
}

/** Lets Ctrl-C end a command at once. Only for commands that have nothing to undo. */
export function unlessInterrupted(
  running: Promise<CommandStatus>,
  { interrupted }: CommandContext,
  otherwise: CommandStatus = 2,
): Promise<CommandStatus> {
  return Promise.race([running, whenAborted(interrupted).then(() => otherwise)]);
}
