/** What each form of `status` does: it finds and reads the lock, and makes an exit status of it. */
import type { Diagnostic } from '../../base/diagnostic.ts';
import { type Args, choiceOf, COMMANDS } from '../../cli/table.ts';
import { type CommandContext, type CommandStatus, sayFailure, warnOn } from '../context.ts';
import { withMemberOnly } from '../joined.ts';
import { type LockView, viewLock } from '../../inspect/lock-view.ts';
import { COMMAND_TIMEOUT_MS, findLock, type Lock } from '../../inspect/lock.ts';

export async function lockOf(
  { options }: Args<'status'>,
  context: CommandContext,
): Promise<Lock & { readonly runsCtdb: boolean }> {
  const system = await withMemberOnly(context, options.config);
  return {
    ...(await findLock(choiceOf(options), system, warnOn(context))),
    runsCtdb: system.memberOnly === undefined,
  };
}

export function readLock(lock: Lock, { clock }: CommandContext): Promise<LockView> {
  return viewLock(lock.directory, lock.members, clock.now() + COMMAND_TIMEOUT_MS);
}

export const statusOf = ({ contenders }: LockView): CommandStatus => (contenders.length > 0 ? 0 : 1);

export function fail(error: Diagnostic, { err }: CommandContext): CommandStatus {
  sayFailure(err, `${COMMANDS.status.failure}: `, error);
  return 2;
}
