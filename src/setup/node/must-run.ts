import type { CommandOutcome, RunCommand } from '../../base/command.ts';
import { errorText, SetupError } from '../../base/errors.ts';

// systemd gives a service 90 s to stop.
const PROGRAM_TIMEOUT_MS = 100_000;

/** Like `run`, with the time limit of a change. A lookup has to wait as long as useradd does for a silent LDAP server. */
export const unhurried =
  (run: RunCommand): RunCommand =>
  (program, args) =>
    run(program, args, PROGRAM_TIMEOUT_MS);

/** Runs a program that has to succeed, and resolves to its output. */
export async function mustRun(run: RunCommand, program: string, ...args: readonly string[]): Promise<string> {
  const outcome = await run(program, args, PROGRAM_TIMEOUT_MS);
  if (outcome.kind === 'exited' && outcome.code === 0) return outcome.stdout.trim();
  throw failureOf([program, ...args], outcome);
}

/** @param words the program and its arguments */
export function failureOf(words: readonly [string, ...string[]], outcome: CommandOutcome): SetupError {
  if (outcome.kind === 'missing')
    return new SetupError('setup-program', `${words[0]} is not installed`, 'install it');
  const reason =
    outcome.kind === 'exited' ? outcome.stderr : outcome.kind === 'failed' ? outcome.reason : outcome.kind;
  const message = `${words.join(' ')} failed: ${errorText(reason)}`;
  return new SetupError('setup-program', message, 'fix that and repeat the command');
}
