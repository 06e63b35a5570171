/**
 * `leave`: undoes `join` on this node. Like `join` it first makes a plan, and can be repeated at any point: the journal, from
 * which the plan comes, goes last.
 */
import { rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { RunCommand } from '../../base/command.ts';
import { paste } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import { propertiesIn } from '../../base/unit-properties.ts';
import { formatAdvice, say } from '../../cli/layout.ts';
import type { Args } from '../../cli/table.ts';
import { parseLockString } from '../../ctdb/files/lock-string.ts';
import { findJournal } from '../../setup/journal/installed.ts';
import { type Journal, laterBackupsOf, saveJournal } from '../../setup/journal/journal.ts';
import { planOldHandoverUnit, planTakingBack } from '../../setup/journal/whole-files.ts';
import { readRunningLock } from '../../setup/node/ask-ctdb.ts';
import { removeFile } from '../../setup/node/files.ts';
import { ADDRESS_DROP_IN, FILES, HANDOVER_UNIT, SYSTEMD_DIRECTORY } from '../../setup/node/layout.ts';
import { mustRun } from '../../setup/node/must-run.ts';
import { Plan } from '../../setup/node/plan.ts';
import { readUnit, requireRootAndSystemd } from '../../setup/node/systemd.ts';
import { confirm } from '../confirm.ts';
import { type CommandContext, type CommandStatus, warnOn } from '../context.ts';
import { planCtdbFiles } from './ctdb-files.ts';
import { planMember } from './member.ts';

export async function run({ options }: Args<'leave'>, context: CommandContext): Promise<CommandStatus> {
  const { out, interrupted } = context;
  requireRootAndSystemd();
  const journal = await findJournal(context.env);
  // Where no journal was kept, a first `join` that did not finish has left files, but no cluster ID.
  if (journal.clusterId === '' && Object.keys(journal.wholeFiles).length === 0) {
    say(out, 'This node has not joined, nothing to change');
    return 0;
  }
  const refusal = await findRunningCtdb(journal, context.run);
  if (refusal !== undefined && !options['dry-run']) throw refusal;
  const plan = await makePlan(journal, options.shared, context);
  if (refusal !== undefined) plan.warnings.push(refusal);

  const isAsking = !options.force && !options['dry-run'];
  if (options['dry-run'] || isAsking) await plan.apply(true, out, interrupted);
  for (const warning of plan.warnings.splice(0)) warnOn(context)(warning);
  if (options['dry-run']) return 0;
  if (isAsking) {
    if (!(await confirm({ question: 'Take these steps?', refusal: 'Nothing changed' }, context))) return 1;
    const lateRefusal = await findRunningCtdb(journal, context.run);
    if (lateRefusal !== undefined) throw lateRefusal;
  }
  // One that was inferred depends on backups, which the steps remove.
  await saveJournal(journal);
  await plan.apply(false, isAsking ? { ...out, write: () => undefined } : out, interrupted);
  for (const warning of plan.warnings) warnOn(context)(warning);
  if (isAsking) out.write(`Done: all ${plan.steps.length} steps\n`);
  for (const directory of [FILES.journal, `${SYSTEMD_DIRECTORY}/${ADDRESS_DROP_IN}`].map(dirname))
    await rmdir(directory).catch(() => undefined); // it has files of the administrator
  for (const next of plan.next) out.write(formatAdvice(out, 'Next: ', next));
  return 0;
}

/** The refusal, if CTDB may be running with this lock, or would start without it. */
async function findRunningCtdb(
  { clusterId, files }: Journal,
  run: RunCommand,
): Promise<SetupError | undefined> {
  const running = await readRunningLock(run);
  const otherLock = 'to go back to another lock, stop it on all nodes';
  if (running === 'down') {
    // There is no ctdbd while the unit waits for the storage, or for its restart. Behind another unit, such as a mount that
    // hangs, it is even inactive, and has only a job. That is read first, because it can become a running unit meanwhile.
    const { Job: job = '' } = propertiesIn(await mustRun(run, 'systemctl', 'show', '--property=Job', 'ctdb'));
    if (!/^[1-9]/.test(job) && !(await readUnit(run, 'ctdb')).isRunning) return undefined;
    const message = 'systemd is starting or stopping CTDB';
    return new SetupError('leave-running', message, [
      `${otherLock}; on this node, before you leave, run`,
      paste('systemctl stop ctdb'),
    ]);
  }
  const remedy = `stop it on this node before you leave; ${otherLock}`;
  if (running.lock === undefined) return new SetupError('leave-running', running.doubt, remedy);
  const parsed = parseLockString(running.lock);
  if (parsed.kind !== 'helper') return undefined;
  // A lock string without an ID leads to this etcd once `join` has written the helper's file.
  const id = parsed.choice.given.clusterId;
  if (clusterId === '' || (id === undefined ? files.etcd !== undefined : id === clusterId))
    return new SetupError('leave-running', 'CTDB is running with this lock', remedy);
  return undefined;
}

async function makePlan(journal: Journal, takesShared: boolean, context: CommandContext): Promise<Plan> {
  const plan = new Plan(context.run);
  // First, so that a `join` after an interruption sets everything again.
  for (const path of [...(await laterBackupsOf(journal, FILES.installed)), FILES.installed])
    await plan.addRemoval(path);
  await planCtdbFiles(plan, journal, takesShared, context);
  if (FILES.settings in journal.wholeFiles) await planMember(plan, context);
  for (const path of Object.keys(journal.wholeFiles))
    if (!path.includes(HANDOVER_UNIT)) await planTakingBack(plan, journal, path, takesShared);
  await planOldHandoverUnit(plan, journal, context.run, takesShared);
  plan.addCommand('systemctl', 'daemon-reload');
  plan.steps.push({ text: `remove ${FILES.journal}`, apply: () => removeFile(FILES.journal) });
  return plan;
}
