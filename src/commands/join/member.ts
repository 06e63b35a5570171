/** The node's etcd member. A running member is never restarted: another one may be down, and the quorum would go. */
import { paste } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import { type Cluster, membersOf } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import type { Args } from '../../cli/table.ts';
import { findDrift } from '../../setup/drift/drift.ts';
import { commonFilesOf, memberFilesOf } from '../../setup/drift/node-files.ts';
import type { Risk } from '../../setup/drift/risk.ts';
import { findKeyUser } from '../../setup/drift/secrets.ts';
import type { Journal } from '../../setup/journal/journal.ts';
import { noteWholeFile, planWholeFile } from '../../setup/journal/whole-files.ts';
import {
  checkDataPlace,
  discardCommand,
  findWayBack,
  hasBeenMember,
  hasLog,
} from '../../setup/member/data.ts';
import {
  bootstrapText,
  closedBootstrapText,
  type EtcdProgram,
  programIn,
  settingsText,
} from '../../setup/member/files.ts';
import { findEtcd } from '../../setup/member/program.ts';
import { RESTART } from '../../setup/member/restart.ts';
import { findConflict } from '../../setup/member/settings-conflict.ts';
import { checkGuessedEtcd, checkVersions, readVersions } from '../../setup/member/versions.ts';
import { writeAtomically } from '../../setup/node/files.ts';
import { FILES, SERVICE } from '../../setup/node/layout.ts';
import { mustRun, unhurried } from '../../setup/node/must-run.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { readUnit } from '../../setup/node/systemd.ts';
import type { CommandContext } from '../context.ts';
import { memberKeyWriter, planFiles } from './files.ts';
import { isStillLearner, promote } from './learner.ts';
import { surveyOthers } from './live-cluster.ts';
import { refuseCrashingMember, start } from './member-process.ts';
import { checkNewMember, planUser } from './member-user.ts';
import { planMembership, refuseOtherCluster } from './membership.ts';
import { planOtherEtcd } from './other-etcd.ts';
import { planRepairs } from './repairs.ts';
import { refuseOutdatedList } from './succession.ts';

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
  const unit = await readUnit(run, SERVICE);
  if (unit.isMasked)
    throw new SetupError('join-system', `${SERVICE}.service is masked`, [
      'run',
      paste(`systemctl unmask ${SERVICE}`),
    ]);
  const program = await findEtcd(options.etcd, run);
  const conflict = await findConflict(settingsText(bundle, program));
  if (conflict !== undefined && program.minor === 6) throw conflict;
  if (conflict !== undefined) plan.warnings.push(conflict);
  await mustRun(run, 'setpriv', '--version'); // the unit needs it
  if (!unit.isRunning) await planOtherEtcd(plan, bundle.node, run);

  const isNew = !(await hasLog(place.wal));
  if (!isNew) {
    // Also under the unit's own path, where the binary can have been replaced.
    const versions = await readVersions(bundle.cluster, bundle);
    checkVersions(program, versions);
    if (options.etcd === undefined && programIn(await plan.read(FILES.unit)) !== program.path)
      checkGuessedEtcd(program, versions, bundle, journal);
  }
  let isLearner = !isNew && (await isStillLearner(bundle, place));
  if (isNew) {
    // A member without data that systemd keeps restarting must not start halfway through these changes.
    if (unit.isRunning) plan.addCommand('systemctl', 'stop', SERVICE);
    const history = {
      replace: options.replace,
      hasBeenMember: await hasBeenMember(bundle, installed),
      wayBack: await findWayBack(bundle),
    };
    const entry = await planMembership(plan, bundle, history, program, context);
    await planWholeFile(plan, journal, FILES.bootstrap, bootstrapText(bundle, entry));
    isLearner = entry.isLearner;
  } else if (options.replace && !isLearner)
    plan.warnings.push({
      id: 'join-replace',
      message: 'the member has its data, so it is not replaced',
      remedy: ['if that data is damaged, first run', discardCommand(place)],
    });
  const pid = isNew ? 0 : unit.pid;
  const user = await findKeyUser(unhurried(run), pid);
  const refuseShared = isNew ? await checkNewMember(plan, bundle, user, unhurried(run)) : undefined;
  planUser(plan, user, !isNew, run, refuseShared);
  const write = memberKeyWriter(user, unhurried(run));
  const changed = await planFiles(plan, journal, memberFilesOf(bundle, program), bundle, write);
  await planRepairs(plan, journal, user, unhurried(run));
  const hasNewSettings = changed.some((path) => path !== FILES.member);
  plan.isRestartDue =
    !isNew && unit.isActive && (hasNewSettings || journal.unfinished?.isRestartDue === true);
  // Those steps may be all that a member lacks which keeps exiting.
  const isUnmended = options['dry-run'] && plan.steps.length > 0;
  const report = (): Promise<void> => reportMember(plan, bundle, program, pid, context);
  if (isNew || !unit.isRunning || !unit.isEnabled) {
    const apply = (): Promise<void> =>
      start(bundle, place.wal, context).catch(async (error: unknown) => {
        await report(); // a closed directory may be the reason
        throw error;
      });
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
  plan.checks.push(report);
  if (!isNew && !isLearner && !isUnmended && (unit.isRunning ? unit.hasRestarted : !options['dry-run']))
    plan.checks.push(() => refuseCrashingMember(bundle, place, context));
}

/** Says what the steps have not repaired, as `check` would. They can have given the user or the group a new number. */
async function reportMember(
  plan: Plan,
  place: Bundle,
  program: EtcdProgram,
  pid: number,
  { run, env }: CommandContext,
): Promise<void> {
  const files = [...commonFilesOf(place.cluster), ...memberFilesOf(place, program)];
  // Only a member that has run before these steps is advised to restart.
  const peers = pid === 0 ? [] : membersOf(place.cluster).filter(({ name }) => name !== place.node.name);
  const member = { place, program: program.path, pid, hasAnswered: false, peers };
  const drift = await findDrift(files, member, { run: unhurried(run), env });
  const warnOf = (risks: readonly Risk[]): void => {
    for (const { message, remedy, isRepairable } of risks)
      if (isRepairable !== true) plan.warnings.push({ id: 'joined-at-risk', message, remedy });
  };
  warnOf(drift.userRisks);
  // The next new user or group can get an old number.
  if (!plan.isRestartDue && !drift.hasOldNumbers) return;
  const obstacle = await drift.whyNoRestart();
  if (obstacle === undefined) plan.isRestartDue = false;
  else warnOf(drift.risks);
  if (!drift.userRisks.some(({ restart }) => restart)) plan.next.push(obstacle ?? RESTART);
}
