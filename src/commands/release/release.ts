import { type Args, choiceOf } from '../../cli/table.ts';
import { formatFields, paint, printable } from '../../cli/output.ts';
import { COMMAND_TIMEOUT_MS, findLock } from '../../inspect/lock.ts';
import { describeContender } from '../contender.ts';
import { type CommandContext, type CommandStatus, warnOn } from '../context.ts';
import { leaseText, viewLock } from '../../inspect/lock-view.ts';

/**
 * Takes the lock away from its holder.
 * @returns 0 done, 1 not done and nothing changed, 2 unknown
 */
export async function run(args: Args<'release'>, context: CommandContext): Promise<CommandStatus> {
  const { members, directory } = await findLock(choiceOf(args.options), context, warnOn(context));
  const { out, err, clock } = context;
  try {
    const before = await viewLock(directory, members, clock.now() + COMMAND_TIMEOUT_MS);
    const [holder, next] = before.contenders;
    if (holder === undefined) {
      out.write(`Nobody holds ${directory.slice(0, -1)}, nothing to release\n`);
      return 1;
    }
    const hex = leaseText(holder);
    out.write(
      formatFields([
        ['Lock', directory.slice(0, -1)],
        ['Holder', describeContender(holder)],
        ...(holder.record === null ? [] : [['Since', printable(holder.record.since)] as const]),
        ['Key', printable(holder.key)],
        ['Lease', hex === '' ? 'none' : hex],
        ['Revision', holder.createRevision.toString()],
      ]),
    );
    if (out.failure?.isUnread === false) {
      err.write('Nothing released\n');
      return 1;
    }
    if (!args.options.force) {
      const answer = await context.ask(
        'Take the lock away from this holder? CTDB then holds an election [y/N] ',
      );
      if (answer === undefined) {
        err.write('Nothing released: there is no terminal to ask on, use --force\n');
        return 1;
      }
      if (!/^y(es)?$/i.test(answer.trim())) {
        err.write('Nothing released\n');
        return 1;
      }
    }
    const byMs = clock.now() + COMMAND_TIMEOUT_MS;
    const answer = await members.call(
      (member, call) => member.deleteExactly(holder, call),
      byMs,
      context.interrupted,
    );
    if (answer.succeeded) {
      out.write(
        `${paint(out, 'green', 'Released')}: deleted ${printable(holder.key)} in revision ${answer.header.revision.toString()}\n`,
      );
      if (next !== undefined) out.write(`Next in line: ${describeContender(next)}\n`);
      return 0;
    }
    const { contenders } = await viewLock(directory, members, clock.now() + COMMAND_TIMEOUT_MS);
    const [now] = contenders;
    const state = now === undefined ? 'nobody holds it now' : `it is held by ${describeContender(now)} now`;
    const { key: shown, createRevision: taken } = holder;
    if (contenders.some(({ key, createRevision }) => key === shown && createRevision === taken)) {
      const how = 'its key was written again in the meantime';
      err.write(`${paint(err, 'yellow', 'Nothing released')}: ${how}; ${state}\n`);
      return 1;
    }
    // Perhaps by this command: a slow member has deleted it, and another one, asked after that, finds nothing.
    out.write(`${paint(out, 'green', 'Gone')}: this holder does not have the lock any more; ${state}\n`);
    return 0;
  } finally {
    members.close();
  }
}
