/** The node's etcd member. A running member is never restarted: another one may be down, and the quorum would go. */
import type { RunCommand } from '../../base/command.ts';
import { adviceText, paste } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import type { Cluster } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import type { Args } from '../../cli/table.ts';
import { insisting } from '../../setup/ask-ctdb.ts';
import { writeAtomically } from '../../setup/files.ts';
import type { Journal } from '../../setup/journal.ts';
import { FILES, NO_RESTART_YET, RESTART_MEMBER, SERVICE, STATE_DIRECTORY } from '../../setup/layout.ts';
import {
  checkDataPlace,
  type DataPlace,
  discardCommand,
  findWayBack,
  hasBeenMember,
  hasLog,
} from '../../setup/member-data.ts';
import { bootstrapText, closedBootstrapText, programIn, settingsText } from '../../setup/member-files.ts';
import { findUser, type MemberUser, NO_WINBIND } from '../../setup/member-user.ts';
import { mustRun } from '../../setup/must-run.ts';
import { filesOf, memberFilesOf } from '../../setup/node-files.ts';
import {
  findForeignData,
  findTakenIds,
  foreignDataRisk,
  isKeyForeign,
  takenIdsRisk,
} from '../../setup/old-ids.ts';
import type { Plan } from '../../setup/plan.ts';
import { findConflict } from '../../setup/settings-conflict.ts';
import { readUnit } from '../../setup/systemd.ts';
import { noteWholeFile, planWholeFile } from '../../setup/whole-files.ts';
import type { CommandContext } from '../context.ts';
import { findEtcd } from './etcd-program.ts';
import { memberGroupOf, planFiles, planGroup, planKeyBackups, planMemberAccess } from './files.ts';
import { isStillLearner, promote } from './learner.ts';
import { readVersions, surveyOthers } from './live-cluster.ts';
import { refuseCrashingMember, start } from './member-process.ts';
import { planMembership, refuseOtherCluster } from './membership.ts';
import { planOtherEtcd } from './other-etcd.ts';
import { refuseOutdatedList } from './succession.ts';
import { checkGuessedEtcd, checkVersions } from './versions.ts';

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
  const hasNewPath = programIn(await plan.read(FILES.unit)) !== program.path;
  if (!isNew && hasNewPath) {
    const versions = await readVersions(bundle);
    checkVersions(program, versions);
    if (options.etcd === undefined) checkGuessedEtcd(program, versions, bundle, journal);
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
  const user = await findUser(insisting(run), unit.pid);
  planUser(plan, user, run);
  const files = memberFilesOf(bundle, program);
  const groupOf = memberGroupOf(user, run);
  if (await isKeyForeign(user, insisting(run))) planGroup(plan, FILES.member, groupOf);
  const changed = await planFiles(plan, journal, files, bundle, groupOf);
  const isRenewed = changed.some(({ path }) => path === FILES.member);
  await planKeyBackups(plan, user, isRenewed, run);
  await planMemberAccess(plan, filesOf(bundle, program), user, insisting(run));
  // Those steps may be all that a member lacks which keeps exiting.
  const isUnmended = options['dry-run'] && plan.steps.length > 0;
  // The binary can have been replaced under its path. That must not keep certificates from being renewed.
  const checkProgram = async (): Promise<void> => {
    if (!isNew && !hasNewPath) checkVersions(program, await readVersions(bundle));
  };
  if (isNew || !unit.isRunning || !unit.isEnabled) {
    const apply = (): Promise<void> => checkProgram().then(() => start(bundle, place.wal, context));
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
  // First, because a member with the wrong binary does not survive a restart.
  plan.checks.push(checkProgram);
  if (!isNew) plan.checks.push(() => reportOldIds(plan, place, unit.pid, insisting(run)));
  if (!isNew && !isLearner && !isUnmended && (unit.isRunning ? unit.hasRestarted : !options['dry-run']))
    plan.checks.push(() => refuseCrashingMember(bundle, place, context));
  if (!isNew && unit.isActive && changed.some(({ isForMember }) => !isForMember))
    plan.next.push(RESTART_MEMBER);
}

/** After the steps, which can have given the user or the group a new number. */
async function reportOldIds(plan: Plan, place: DataPlace, pid: number, run: RunCommand): Promise<void> {
  const user = await findUser(run, pid);
  const { uid, gid, running } = user;
  const isSafe = (): boolean => !plan.warnings.some(({ id }) => id === 'joined-at-risk');
  const data = await findForeignData(place, user, run);
  if (data.length > 0) plan.warnings.push({ id: 'joined-at-risk', ...foreignDataRisk(data, user, isSafe()) });
  if (!isSafe())
    for (const [index, next] of plan.next.entries())
      if (adviceText(next) === adviceText(RESTART_MEMBER)) plan.next[index] = NO_RESTART_YET;
  // A dry run has not created them.
  if (uid === undefined || gid === undefined || running === undefined) return;
  const others = await findTakenIds(user, run);
  if (others.length > 0) plan.warnings.push({ id: 'joined-at-risk', ...takenIdsRisk(others, isSafe()) });
  // The next new user or group can get the old number.
  else if (isSafe() && (running.uid !== uid || running.gid !== gid)) plan.next.push(RESTART_MEMBER);
}

/** A site can have lost either of user and group. At its next start, the unit hands the member's files to their new numbers. */
function planUser(plan: Plan, { uid, gid }: MemberUser, run: RunCommand): void {
  const add = (...words: string[]): void => {
    plan.steps.push({
      text: `run ${words.join(' ')}`,
      apply: () => mustRun(run, 'env', NO_WINBIND, ...words),
    });
  };
  const group = gid === undefined ? ['--user-group'] : ['-g', SERVICE];
  if (uid === undefined)
    add('useradd', '--system', ...group, '-d', STATE_DIRECTORY, '-s', '/sbin/nologin', SERVICE);
  else if (gid === undefined) add('groupadd', '--system', SERVICE);
}
