/** The node's etcd member. A running member is never restarted: another one may be down, and the quorum would go. */
import { paste } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import type { Cluster } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import type { Args } from '../../cli/table.ts';
import { outputOf } from '../../ctdb/tool/run.ts';
import { writeAtomically } from '../../setup/files.ts';
import type { Journal } from '../../setup/journal.ts';
import { FILES, SERVICE, STATE_DIRECTORY } from '../../setup/layout.ts';
import {
  checkDataPlace,
  discardCommand,
  findWayBack,
  hasBeenMember,
  hasLog,
} from '../../setup/member-data.ts';
import { bootstrapText, closedBootstrapText, settingsText, unitText } from '../../setup/member-files.ts';
import { mustRun } from '../../setup/must-run.ts';
import type { Plan } from '../../setup/plan.ts';
import { findConflict } from '../../setup/settings-conflict.ts';
import { readUnit } from '../../setup/systemd.ts';
import { noteWholeFile, planWholeFile } from '../../setup/whole-files.ts';
import type { CommandContext } from '../context.ts';
import { findEtcd } from './etcd-program.ts';
import { surveyOthers } from './live-cluster.ts';
import { refuseCrashingMember, start } from './member-process.ts';
import { isStillLearner, planMembership, promote, refuseOtherCluster } from './membership.ts';
import { planOtherEtcd } from './other-etcd.ts';
import { refuseOutdatedList } from './succession.ts';

const COMMAND_TIMEOUT_MS = 10_000;

/** @param installed this cluster as of the last complete `join` */
export async function planMember(
  plan: Plan,
  journal: Journal,
  bundle: Bundle,
  installed: Cluster | undefined,
  options: Args<'join'>['options'],
  context: CommandContext,
): Promise<void> {
  const place = await checkDataPlace(bundle);
  if (bundle.member === undefined) {
    if (installed !== undefined) return;
    const others = await surveyOthers(bundle);
    refuseOtherCluster(others);
    return refuseOutdatedList(bundle, others.views[0]);
  }
  const { run } = context;
  const program = await findEtcd(options.etcd, run);
  const conflict = await findConflict(settingsText(bundle, program));
  if (conflict !== undefined && program.minor === 6) throw conflict;
  if (conflict !== undefined) plan.warnings.push(conflict);
  await mustRun(run, 'setpriv', '--version'); // the unit needs it
  const unit = await readUnit(run, SERVICE);
  if (unit.isMasked)
    throw new SetupError('join-system', `${SERVICE}.service is masked`, [
      'run',
      paste(`systemctl unmask ${SERVICE}`),
    ]);
  if (!unit.isRunning) await planOtherEtcd(plan, bundle.node, run);

  const isNew = !(await hasLog(place.wal));
  let isLearner = !isNew && (await isStillLearner(bundle, place));
  if (isNew) {
    // A member without data that systemd keeps restarting must not start halfway through these changes.
    if (unit.isRunning) plan.addCommand('systemctl', 'stop', SERVICE);
    const history = {
      replace: options.replace,
      hasBeenMember: await hasBeenMember(bundle, installed),
      wayBack: await findWayBack(bundle),
    };
    const entry = await planMembership(plan, bundle, history, program);
    await planWholeFile(plan, journal, FILES.bootstrap, bootstrapText(bundle, entry));
    isLearner = entry.isLearner;
  } else if (options.replace && !isLearner)
    plan.warnings.push({
      id: 'join-replace',
      message: 'the member has its data, so it is not replaced',
      remedy: ['if that data is damaged, first run', discardCommand(place)],
    });
  if (outputOf(await run('id', [SERVICE], COMMAND_TIMEOUT_MS)) === undefined)
    plan.addCommand(
      'useradd',
      '--system',
      '--user-group',
      '-d',
      STATE_DIRECTORY,
      '-s',
      '/sbin/nologin',
      SERVICE,
    );
  // etcd reads this file for each connection, so a renewal needs no restart.
  const access = { isSecret: true, reader: SERVICE, isInUse: unit.isActive };
  await planWholeFile(plan, journal, FILES.member, bundle.member, access);
  const changes = [
    await planWholeFile(plan, journal, FILES.settings, settingsText(bundle, program)),
    await planWholeFile(plan, journal, FILES.unit, unitText(program)),
  ];
  if (isNew || !unit.isRunning || !unit.isEnabled) {
    const apply = (): Promise<void> => start(bundle, place.wal, context);
    plan.steps.push({ text: `enable and start ${SERVICE}.service`, apply });
  }
  const closed = closedBootstrapText(bundle);
  // No `addFile`: that compares with the file as it is before the first step, and its backup would be a trap.
  const bootstrap = await plan.read(FILES.bootstrap);
  if (isNew || bootstrap?.toString() !== closed) {
    noteWholeFile(journal, FILES.bootstrap, bootstrap, closed);
    plan.steps.push({
      text: `close ${FILES.bootstrap}, so that the member never starts without its data`,
      apply: () => writeAtomically(FILES.bootstrap, closed, { mode: 0o644 }),
    });
  }
  if (isLearner)
    plan.steps.push({
      text: 'promote the learner, once it has caught up',
      apply: () => promote(bundle, context),
    });
  if (!isNew && !isLearner && (unit.isRunning ? unit.hasRestarted : !options['dry-run']))
    plan.checks.push(() => refuseCrashingMember(bundle, place, context));
  if (!isNew && unit.isActive && changes.includes(true))
    plan.next.push(['while all other members are healthy, run', paste(`systemctl restart ${SERVICE}`)]);
}
