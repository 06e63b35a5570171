/** Whether the member has its user to itself, and gets to its files and its data as that user. */
import type { RunCommand } from '../../base/command.ts';
import { paste } from '../../base/diagnostic.ts';
import { quote } from '../../base/quote.ts';
import { findDataPlace } from '../member/data.ts';
import { findForeignData } from '../member/moved-data.ts';
import { RESTART } from '../member/restart.ts';
import { findGroupUsers, findOtherWith, hasOldNumbers, type Ids, type MemberUser } from '../member/user.ts';
import { FILES, KEY_DIRECTORY, SERVICE } from '../node/layout.ts';
import { statIfPresent } from '../node/read.ts';
import { findClosed, isAllowedByMode, isPlain, obstacleAt } from './access.ts';
import { doubt, repairable, type Risk } from './risk.ts';
import { IF_STOLEN, type KeyUser } from './secrets.ts';

/**
 * @param hasAnswered the member has just answered a call, for which it has read its key
 * @param standard the data directory, unless local.env moves it
 */
export async function findUserRisks(
  user: KeyUser,
  hasAnswered: boolean,
  standard: string,
  run: RunCommand,
): Promise<Risk[]> {
  const { uid, gid } = user;
  const risks = await Promise.all([
    uid === undefined || gid === undefined
      ? [lostUserRisk(user)]
      : accessRisks(user, { uid, gid }, hasAnswered, run).catch(
          doubt('whether the member can read its files'),
        ),
    groupRisks(run).catch(doubt(`who is in the group ${SERVICE}`)),
    dataRisks(user, standard, run),
    oldNumberRisks(user, run).catch(doubt("whether another user has the member's old number")),
  ]);
  return risks.flat();
}

function lostUserRisk({ uid, gid }: MemberUser): Risk {
  const lost = [...(uid === undefined ? ['user'] : []), ...(gid === undefined ? ['group'] : [])];
  return repairable(
    `there is no ${lost.join(' and no ')} ${SERVICE}, so the member cannot start again`,
    `if /etc/passwd and /etc/group come from elsewhere, add ${SERVICE} there`,
  );
}

/**
 * @param hasKey false before the first key, which nobody can have stolen
 * @throws {SetupError}
 */
export async function groupRisks(run: RunCommand, hasKey = true): Promise<Risk[]> {
  const users = await findGroupUsers(run);
  if (users.length === 0) return [];
  return [
    {
      message: `the group ${SERVICE} ${hasKey ? 'reads' : 'would read'} ${FILES.member}, and has other users: ${users.map(quote).join(', ')}`,
      remedy: [
        `${hasKey ? `${IF_STOLEN}; ` : ''}empty the group and any other with its number, and then end all processes of those users, because a process keeps its groups; change a primary group with usermod -g, and for the other users of a local group, run`,
        paste(`gpasswd --members '' ${SERVICE}`),
      ],
    },
  ];
}

/** @param next the numbers of the member's next start */
async function accessRisks(user: KeyUser, next: Ids, hasAnswered: boolean, run: RunCommand): Promise<Risk[]> {
  const [key, path] = await Promise.all([statIfPresent(FILES.member), findClosed(next, hasAnswered, run)]);
  const stats = path === undefined ? undefined : await statIfPresent(path);
  // At a start, the unit gives the key to the member's group.
  const reader = { uid: next.uid, gid: user.running ? user.keyGid : key?.gid };
  const closed: string[] = key && !isAllowedByMode(key, reader) ? [FILES.member] : [];
  const risks = [];
  if (path !== undefined && stats !== undefined) {
    const isOurs = path === FILES.ca || (path === KEY_DIRECTORY && (await isPlain(stats, user, run)));
    if (isOurs && !isAllowedByMode(stats, next)) closed.unshift(path);
    else risks.push(obstacleAt(path, stats));
  }
  if (closed.length > 0) risks.push(repairable(`the member has no access to ${closed.join(', ')}`));
  return risks;
}

async function dataRisks({ uid, running }: MemberUser, standard: string, run: RunCommand): Promise<Risk[]> {
  if (uid === undefined) return [];
  try {
    const data = await findForeignData(await findDataPlace(standard), uid, run);
    if (data === undefined) return [];
    return [running === undefined ? data : { message: data.message, restart: data.remedy }];
  } catch (error) {
    // If that directory is missing or hangs, root hears of it from the search for free space.
    const hasOldUid = running !== undefined && running.uid !== uid;
    return doubt("whose the member's data is")(error).filter(({ isNote }) => isNote ?? hasOldUid);
  }
}

/** A member keeps the numbers of its start. */
async function oldNumberRisks(member: MemberUser, run: RunCommand): Promise<Risk[]> {
  const { uid, gid, running } = member;
  if (running === undefined || !hasOldNumbers(member)) return [];
  const [user, group] = await Promise.all([
    running.uid === uid ? undefined : findOtherWith(run, 'passwd', running.uid),
    running.gid === gid ? undefined : findOtherWith(run, 'group', running.gid),
  ]);
  const others = [user && `the user ${quote(user)}`, group && `the group ${quote(group)}`].filter(Boolean);
  if (others.length > 0) {
    const message = `the member runs with an old number that now belongs to ${others.join(' and ')}, which exposes its key`;
    return [{ message, remedy: `${IF_STOLEN};`, restart: RESTART }];
  }
  const closed = await findClosed(running, true, run);
  if (closed === undefined) return [];
  return [
    { message: `the member runs with an old number that has no access to ${closed}`, restart: RESTART },
  ];
}
