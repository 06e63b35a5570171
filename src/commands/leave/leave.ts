/**
 * `leave`: undoes `join` on this node. Like `join` it first makes a plan, and can be repeated at any point: the journal, from
 * which the plan comes, goes last.
 */
import { existsSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { readCluster } from '../../bundle/format.ts';
import type { Args } from '../../cli/table.ts';
import { DROP_IN_FILES } from '../../ctdb/drop-in.ts';
import { parseLockString } from '../../ctdb/lock-string.ts';
import { readRunningLock } from '../../setup/ask-ctdb.ts';
import { removeFile } from '../../setup/files.ts';
import { emptyJournal, type Journal, readJournal, saveJournal } from '../../setup/journal.ts';
import { ADDRESS_DROP_IN, FILES, SYSTEMD_DIRECTORY } from '../../setup/layout.ts';
import { inferJournal } from '../../setup/old-journal.ts';
import { backupsOf, Plan, readIfPresent } from '../../setup/plan.ts';
import { readUnit, requireRootAndSystemd } from '../../setup/systemd.ts';
import { confirm } from '../confirm.ts';
import { type CommandContext, type CommandStatus, warnOn } from '../context.ts';
import { planCtdbFiles } from './ctdb-files.ts';
import { planMember } from './member.ts';

const HANDOVER = 'ctdb-etcd-handover';
const UNITS = [...Object.keys(DROP_IN_FILES), ADDRESS_DROP_IN].map((name) => `${SYSTEMD_DIRECTORY}/${name}`);

export async function run({ options }: Args<'leave'>, context: CommandContext): Promise<CommandStatus> {
  const { out, interrupted } = context;
  requireRootAndSystemd();
  const installed = await readIfPresent(FILES.installed);
  const journal =
    (await readJournal()) ??
    (installed && (await inferJournal(await readCluster(FILES.installed), context.env))) ??
    // A first `join` of release 1.2 that did not finish, and so left no cluster ID.
    (existsSync(FILES.ca) ? emptyJournal('') : undefined);
  if (journal === undefined) {
    out.write('This node has not joined, nothing to change\n');
    return 0;
  }
  await refuseRunningCtdb(journal, context.run);
  const plan = await makePlan(journal, context);

  const isAsking = !options.force && !options['dry-run'];
  if (options['dry-run'] || isAsking) await plan.apply(true, out, interrupted);
  for (const warning of plan.warnings) warnOn(context)(warning);
  if (options['dry-run']) return 0;
  if (isAsking) {
    if (!(await confirm({ question: 'Take these steps?', refusal: 'Nothing changed' }, context))) return 1;
    await refuseRunningCtdb(journal, context.run);
  }
  // One that was inferred depends on backups, which the steps remove.
  await saveJournal(journal);
  await plan.apply(false, out, interrupted);
  for (const directory of [FILES.journal, `${SYSTEMD_DIRECTORY}/${ADDRESS_DROP_IN}`].map(dirname))
    await rmdir(directory).catch(() => undefined); // it has files of the administrator
  for (const next of plan.next) out.write(`Next: ${next}\n`);
  return 0;
}

async function refuseRunningCtdb({ clusterId, files }: Journal, run: RunCommand): Promise<void> {
  const running = await readRunningLock(run);
  if (running === 'down') return;
  const remedy = 'stop it on this node; to go back to another lock, stop it on all nodes';
  if (running.lock === undefined) throw new SetupError('leave-running', running.doubt, remedy);
  const parsed = parseLockString(running.lock);
  if (parsed.kind !== 'helper') return;
  // A lock string without an ID leads to this etcd once `join` has written the helper's file.
  const id = parsed.choice.given.clusterId;
  if (clusterId === '' || (id === undefined ? files.etcd !== undefined : id === clusterId))
    throw new SetupError('leave-running', 'CTDB is running with this lock', remedy);
}

async function makePlan(journal: Journal, context: CommandContext): Promise<Plan> {
  const plan = new Plan(context.run);
  const remove = async (paths: readonly string[]): Promise<void> => {
    for (const path of paths) for (const one of [...(await backupsOf(path)), path]) plan.addRemoval(one);
  };
  // First, so that a `join` after an interruption sets everything again.
  await remove([FILES.installed]);
  await planCtdbFiles(plan, journal, context);
  await planMember(plan, context);
  // After `join --prepare` alone, drop-ins of these names are the administrator's.
  const hasUnits = journal.files.etcd !== undefined;
  await remove([FILES.unit, ...(hasUnits ? UNITS : [])]);
  plan.addCommand('systemctl', 'daemon-reload');
  // Without its file the unit has no ExecStop, so this hands nothing over.
  if (hasUnits && (await readUnit(context.run, HANDOVER)).isRunning)
    plan.addCommand('systemctl', 'stop', HANDOVER);
  const others: string[] = [FILES.installed, FILES.unit, FILES.localSettings, FILES.journal];
  await remove(Object.values(FILES).filter((path) => !others.includes(path)));
  plan.steps.push({ text: `remove ${FILES.journal}`, apply: () => removeFile(FILES.journal) });
  return plan;
}
