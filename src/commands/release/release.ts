import { EtcdError } from '../../base/errors.ts';
import { formatFields, say } from '../../cli/layout.ts';
import { type Output, paint, printable } from '../../cli/output.ts';
import { type Args, choiceOf } from '../../cli/table.ts';
import type { KeyValue } from '../../cluster/member.ts';
import type { KnownNode } from '../../ctdb/tool/nodes.ts';
import { catchEtcdError } from '../../inspect/call.ts';
import { type Contender, isRenewalOverdue, leaseText, viewLock } from '../../inspect/lock-view.ts';
import { COMMAND_TIMEOUT_MS, findLock, type Lock } from '../../inspect/lock.ts';
import { requireOneCluster } from '../../inspect/one-cluster.ts';
import { withReleasedBy } from '../../lock/holder-record.ts';
import { confirm } from '../confirm.ts';
import { describeContender } from '../contender.ts';
import { type CommandContext, type CommandStatus, warnOn } from '../context.ts';
import { readKnownNodes } from '../node-name.ts';
import { isAmong, isDead, waitToDelete } from './holder-wait.ts';

/** Takes the lock away from its holder. */
export async function run({ options }: Args<'release'>, context: CommandContext): Promise<CommandStatus> {
  const lock = await findLock(choiceOf(options), context, warnOn(context));
  const { members, directory } = lock;
  const { out, clock, interrupted } = context;
  try {
    // The key of a dead holder may go in any cluster, and an election waits for that.
    if (!options.dead) await requireOneCluster(lock, clock);
    const [holder, next] = (await viewLock(directory, members, clock.now() + COMMAND_TIMEOUT_MS)).contenders;
    if (holder === undefined) {
      say(out, `Nobody holds ${directory.slice(0, -1)} in etcd v3, nothing to release`);
      return 1;
    }
    const known = await readKnownNodes(context.run);
    if (options.dead && !isDead(holder, context)) {
      say(
        out,
        `Nothing released: the holder is no dead process of this host, but ${describeContender(holder, known)}`,
      );
      return 1;
    }
    out.write(holderText(holder, directory, known, out));
    const question = 'Take the lock away from this holder? CTDB then holds an election';
    const isForced = options.force || options.dead;
    if (!(await confirm({ question, refusal: 'Nothing released', isForced }, context))) return 1;
    const outcome = await waitToDelete(holder, lock, context);
    if (outcome === 'gone') return await reportChange(holder, known, lock, context);
    if (outcome === 'interrupted') {
      say(context.err, 'Nothing released');
      return 1;
    }
    const key = await recordUser(holder, lock, context);
    const { succeeded, header } = await members.call(
      (member, call) => member.deleteExactly(key, call),
      clock.now() + COMMAND_TIMEOUT_MS,
      interrupted,
    );
    if (!succeeded) return await reportChange(holder, known, lock, context);
    say(
      out,
      `${paint(out, 'green', 'Released')}: deleted ${printable(holder.key)} in revision ${header.revision.toString()}`,
    );
    if (next !== undefined) say(out, `Next in line: ${describeContender(next, known)}`);
    return 0;
  } finally {
    members.close();
  }
}

function holderText(holder: Contender, directory: string, known: readonly KnownNode[], out: Output): string {
  return formatFields(out, [
    ['Lock', directory.slice(0, -1)],
    ['Holder', describeContender(holder, known)],
    ...(holder.record === null ? [] : [['Since', printable(holder.record.since)] as const]),
    ['Key', printable(holder.key)],
    ['Lease', `${leaseText(holder) || 'none'}${isRenewalOverdue(holder) ? ', overdue' : ''}`],
    ['Revision', holder.createRevision.toString()],
  ]);
}

/**
 * Writes who releases the lock into a helper's key. The helper sees that by its watch, and logs it when the key is deleted.
 * A failure must not prevent the release: a full database refuses the write, but not the deletion.
 * @returns the key in the revision that may be deleted
 */
async function recordUser(
  holder: Contender,
  { members }: Lock,
  { clock, env, host, interrupted }: CommandContext,
): Promise<KeyValue> {
  if (holder.record === null) return holder;
  const user = env['SUDO_USER'] || env['LOGNAME'] || env['USER'] || `uid ${process.getuid?.() ?? '?'}`;
  const value = withReleasedBy(
    holder.value,
    `${user} on ${host.hostName} at ${new Date(clock.wallNow()).toISOString()}`,
  );
  const found = await members
    .call(
      (member, call) => member.rewriteExactly(holder, value, call),
      clock.now() + COMMAND_TIMEOUT_MS,
      interrupted,
    )
    .catch(catchEtcdError);
  return found instanceof EtcdError || found?.value !== value ? holder : found;
}

/** The key was not the one that was shown any more. */
async function reportChange(
  shown: Contender,
  known: readonly KnownNode[],
  { directory, members }: Lock,
  { clock, out, err }: CommandContext,
): Promise<CommandStatus> {
  const { contenders } = await viewLock(directory, members, clock.now() + COMMAND_TIMEOUT_MS);
  const [now] = contenders;
  const state =
    now === undefined ? 'nobody holds it now' : `it is held by ${describeContender(now, known)} now`;
  if (isAmong(shown, contenders)) {
    say(
      err,
      `${paint(err, 'yellow', 'Nothing released')}: its key was written again in the meantime; ${state}`,
    );
    return 1;
  }
  // Its lease has expired, or somebody has deleted it. That can be this command: a slow member has deleted it, and another
  // one, called after that, finds nothing.
  say(out, `${paint(out, 'green', 'Gone')}: this holder does not have the lock any more; ${state}`);
  return 0;
}
