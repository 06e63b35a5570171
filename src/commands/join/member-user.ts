/** The member's user and group: their creation, and what a member needs of them before its first start. */
import type { RunCommand } from '../../base/command.ts';
import { asDiagnostic, SetupError } from '../../base/errors.ts';
import type { Bundle } from '../../bundle/format.ts';
import { findClosed, isPlain, obstacleAt } from '../../setup/drift/access.ts';
import { groupRisks } from '../../setup/drift/user-risks.ts';
import { type MemberUser, NO_WINBIND, NOBODY } from '../../setup/member/user.ts';
import { FILES, KEY_DIRECTORY, SERVICE, STATE_DIRECTORY } from '../../setup/node/layout.ts';
import { mustRun } from '../../setup/node/must-run.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { statIfPresent } from '../../setup/node/read.ts';
import { isKeyFrom } from './files.ts';

/** A site can have lost either of user and group. */
function commandsFor({ uid, gid }: MemberUser): string[][] {
  if (uid !== undefined) return gid === undefined ? [['groupadd', '--system', SERVICE]] : [];
  const group = gid === undefined ? ['--user-group'] : ['-g', SERVICE];
  return [['useradd', '--system', ...group, '-d', STATE_DIRECTORY, '-s', '/sbin/nologin', SERVICE]];
}

/**
 * At its next start, the unit hands the member's files to their new numbers.
 * @param isRepair the member has run before
 * @param refuseShared for a group that is made here: it can get a number that a user already has as primary group
 */
export function planUser(
  plan: Plan,
  user: MemberUser,
  isRepair: boolean,
  run: RunCommand,
  refuseShared?: () => Promise<void>,
): void {
  for (const words of commandsFor(user))
    plan.steps.push({
      text: `run ${words.join(' ')}`,
      apply: () => mustRun(run, 'env', NO_WINBIND, ...words).then(refuseShared),
      isRepair,
    });
}

/**
 * Only for a member without data. Any other gets warnings, so that its certificate can always be renewed.
 * @returns its test of the group
 * @throws {SetupError} when others would read a new key, or the member could not
 */
export async function checkNewMember(
  plan: Plan,
  { ca }: Bundle,
  user: MemberUser,
  run: RunCommand,
): Promise<() => Promise<void>> {
  const key = await plan.read(FILES.member);
  const refuseShared = async (): Promise<void> => {
    const [shared] = isKeyFrom(ca, key) ? [] : await groupRisks(run, key !== undefined);
    if (shared !== undefined) throw new SetupError('join-rights', shared.message, shared.remedy);
  };
  await refuseShared();
  // What cannot be found out refuses nothing. The report after the steps asks again, and warns of it.
  const closed = await findLastingObstacle(user, run).catch(asDiagnostic);
  if (closed?.id === 'join-rights') throw closed;
  return refuseShared;
}

/** A closed directory that no step of `join` opens. */
async function findLastingObstacle(user: MemberUser, run: RunCommand): Promise<SetupError | undefined> {
  const path = await findClosed({ uid: user.uid ?? NOBODY, gid: user.gid ?? NOBODY }, true, run);
  const stats = path === undefined ? undefined : await statIfPresent(path);
  if (path === undefined || stats?.isDirectory() !== true) return undefined;
  if (path === KEY_DIRECTORY && (await isPlain(stats, user, run))) return undefined;
  const { message, remedy } = obstacleAt(
    path,
    stats,
    commandsFor(user).map((words) => words.join(' ')),
  );
  return new SetupError('join-rights', message, remedy);
}
