/**
 * Who may read the secrets of `join`. They belong to root, and beside root
 * - the member's group reads member.pem, which has mode 0640 and no ACL,
 * - a group or an ACL of the site may read client.pem, until the CA changes. It has no ACL that lets nobody read,
 * - nobody reads the journal, or a backup of a key.
 *
 * `join` brings each file to that rule. `check` warns where the rights show another reader.
 */
import { lstatSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';
import type { RunCommand } from '../../base/command.ts';
import { asDiagnostic } from '../../base/errors.ts';
import type { Journal } from '../journal/journal.ts';
import { isCredential } from '../journal/whole-files.ts';
import { findOtherWith, findUser, type Ids, type MemberUser, NOBODY } from '../member/user.ts';
import { hasAcl } from '../node/acl.ts';
import { backupsBeside, backupsOf } from '../node/backups.ts';
import { onPath, type Rights } from '../node/files.ts';
import { FILES } from '../node/layout.ts';
import { readIfPresent, statIfPresent } from '../node/read.ts';
import { findRefused, isAllowedByMode } from './access.ts';

export const MEMBER_KEY_MODE = 0o640;

export const IF_STOLEN = 'if others could have read a key, treat it as stolen';

/** The rights that client.pem has to get; undefined if it has them. */
export function clientRightsFor({ uid, gid, mode }: Stats): Rights | undefined {
  if (uid === 0 && (mode & 0o007) === 0) return undefined;
  // An owner without the right to read could gain it as a member of the group, once root is the owner.
  const wasShutOut = uid !== 0 && (mode & 0o400) === 0;
  return { uid: 0, gid, mode: 0o600 | (wasShutOut ? 0 : mode & 0o070) };
}

/** With the owner and the group that member.pem has to have. */
export interface KeyUser extends MemberUser {
  readonly keyUid: number;
  readonly keyGid: number | undefined;
}

async function readsMemberKey(ids: Ids, run: RunCommand): Promise<boolean> {
  const key = await statIfPresent(FILES.member);
  if (key === undefined) return false;
  if (!(await hasAcl(run, FILES.member))) return isAllowedByMode(key, ids);
  return (await findRefused(run, ids, [['-r', FILES.member]])) === undefined;
}

/** Whether another group with this number gains nothing if member.pem goes to it. A lookup that fails counts as a name. */
const isHarmless = async (gid: number, run: RunCommand): Promise<boolean> =>
  (await findOtherWith(run, 'group', gid).catch(asDiagnostic)) === undefined ||
  readsMemberKey({ uid: NOBODY, gid }, run);

/**
 * A member that runs is not restarted, so it keeps its key by the numbers of its start: by its group, or where that would
 * show the key to another group, as the owner.
 * @param pid that of the member; 0 if none runs
 * @throws {SetupError}
 */
export async function findKeyUser(run: RunCommand, pid: number): Promise<KeyUser> {
  const user = await findUser(run, pid);
  const { gid, running } = user;
  if (running === undefined || running.gid === gid) return { ...user, keyUid: 0, keyGid: gid };
  if (await isHarmless(running.gid, run)) return { ...user, keyUid: 0, keyGid: running.gid };
  return { ...user, keyUid: (await readsMemberKey(running, run)) ? running.uid : 0, keyGid: gid };
}

/** A site can have moved a key behind a link after its renewal. */
async function allBackupsOf(path: string): Promise<string[]> {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return [...new Set([...(await backupsOf(path)), ...(isLink ? backupsBeside(path) : [])])];
}

/**
 * A key stays valid after its renewal. The backups from before the first `join` are the site's, unless they have such a key.
 * @param journalOf only root can read the journal, so it is asked last
 * @throws {SetupError}
 */
export async function findBackups(
  path: string,
  isWanted: (stats: Stats) => boolean,
  journalOf: () => Promise<Journal>,
): Promise<string[]> {
  const found = [];
  for (const backup of await onPath(dirname(path), () => allBackupsOf(path))) {
    const stats = await statIfPresent(backup);
    if (stats === undefined || !isWanted(stats)) continue;
    const isKey = await readIfPresent(backup).then(
      (content = Buffer.alloc(0)) => isCredential(content),
      () => false,
    );
    if (isKey || !(await journalOf()).earlierBackups.includes(backup)) found.push(backup);
  }
  return found;
}

/** Whether anybody may read a file beside root, and this user and group. */
const isExposed = (stats: Stats, { uid, gid }: Partial<MemberUser>): boolean =>
  ![0, uid].includes(stats.uid) ||
  (stats.mode & 0o004) !== 0 ||
  (isGroupReading(stats) && ![0, gid].includes(stats.gid));

export const isGroupReading = ({ mode }: Pick<Stats, 'mode'>): boolean => (mode & 0o040) !== 0;

async function isMemberKeyExposed(
  stats: Stats,
  user: KeyUser | undefined,
  run: RunCommand,
): Promise<boolean> {
  if (isExposed(stats, { uid: user?.keyUid === stats.uid ? stats.uid : user?.uid, gid: stats.gid }))
    return true;
  if (!isGroupReading(stats)) return false;
  // A number that no group has lets nobody in.
  const isForeign = user !== undefined && ![0, user.keyGid].includes(stats.gid);
  return (
    (isForeign && (await findOtherWith(run, 'group', stats.gid)) !== undefined) || hasAcl(run, FILES.member)
  );
}

/** The group that the site has chosen for client.pem, or that the unit has given to member.pem. */
const groupOf = (path: string, stats: Stats | undefined): Partial<MemberUser> =>
  stats && isGroupReading(stats) && path !== FILES.journal ? { gid: stats.gid } : {};

/**
 * The secret, if others may read it.
 * @param user undefined if the name services have not said
 * @throws {SetupError}
 */
export async function findExposed(
  path: string,
  user: KeyUser | undefined,
  run: RunCommand,
): Promise<string[]> {
  const stats = await statIfPresent(path);
  if (stats === undefined) return [];
  const isOpen =
    path === FILES.member
      ? await isMemberKeyExposed(stats, user, run)
      : isExposed(stats, groupOf(path, stats));
  return isOpen ? [path] : [];
}

/**
 * The backups of a secret that others may read. The key's own group does not count, because stored backups can have it.
 * @throws {SetupError}
 */
export async function findExposedBackups(
  path: string,
  user: KeyUser | undefined,
  journalOf: () => Promise<Journal>,
): Promise<string[]> {
  const readers =
    path === FILES.member && user !== undefined ? user : groupOf(path, await statIfPresent(path));
  return findBackups(path, (backup) => isExposed(backup, readers), journalOf);
}
