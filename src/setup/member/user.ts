/** The member's user and group. The unit finds each by its name, and a member that runs keeps the numbers of its start. */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { RunCommand } from '../../base/command.ts';
import { onPath } from '../node/files.ts';
import { SERVICE } from '../node/layout.ts';
import { failureOf } from '../node/must-run.ts';

export interface Ids {
  readonly uid: number;
  readonly gid: number;
}

export interface MemberUser {
  /** Those of the next start. Each is undefined if the name services do not have it. */
  readonly uid: number | undefined;
  readonly gid: number | undefined;
  readonly running: Ids | undefined;
}

export const hasOldNumbers = ({ uid, gid, running }: MemberUser): boolean =>
  running !== undefined && (running.uid !== uid || running.gid !== gid);

/** For env(1), as in the unit: winbindd can wait for CTDB, and CTDB for the member. */
export const NO_WINBIND = '_NO_WINBINDD=1';

/** The kernel's overflow number, which owns no file. */
export const NOBODY = 65_534;

const TIMEOUT_MS = 3_000;
// getent(1)
const NOT_FOUND = 2;

/**
 * The fields of an entry; undefined if there is none.
 * @param key a name or a number
 * @throws {SetupError} when the name services do not say
 */
async function findEntry(
  run: RunCommand,
  database: 'passwd' | 'group',
  key = SERVICE,
): Promise<string[] | undefined> {
  const words = ['getent', database, key] as const;
  const outcome = await run('env', [NO_WINBIND, ...words], TIMEOUT_MS);
  if (outcome.kind === 'exited' && outcome.code === 0) return outcome.stdout.split(':');
  if (outcome.kind === 'exited' && outcome.code === NOT_FOUND) return undefined;
  throw failureOf(words, outcome);
}

/**
 * The name of another user or group with this number. A second name service can still have the member's old entry.
 * @throws {SetupError}
 */
export async function findOtherWith(
  run: RunCommand,
  database: 'passwd' | 'group',
  id: number,
): Promise<string | undefined> {
  const [name] = (await findEntry(run, database, String(id))) ?? [];
  return name === SERVICE ? undefined : name;
}

/** The fields of each entry. Like glibc, this skips comments. */
async function readEntries(path: string): Promise<string[][]> {
  const text = await onPath(path, () => readFile(path, 'utf8'));
  return (text.match(/^[ \t]*[^#\s].*/gm) ?? []).map((line) => line.trim().split(':'));
}

/**
 * The users whom a site has put into the member's group. They can read its key, as root can anyway.
 * The group lists neither those whose primary group it is, nor those of another group with its number.
 * Of these, only local ones are found: to list a directory's users can take minutes.
 * @throws {SetupError}
 */
export async function findGroupUsers(run: RunCommand): Promise<string[]> {
  const [, , gid, listed = ''] = (await findEntry(run, 'group')) ?? [];
  if (gid === undefined) return [];
  const [users, groups] = await Promise.all([readEntries('/etc/passwd'), readEntries('/etc/group')]);
  const primary = users.filter((user) => user[3] === gid).map(([name = '']) => name);
  const others = groups.filter((group) => group[2] === gid).flatMap(([, , , names = '']) => names.split(','));
  return [...new Set([...listed.trim().split(','), ...primary, ...others])].filter(
    (name) => !['', 'root', SERVICE].includes(name),
  );
}

/**
 * @param pid that of the member; 0 if none runs
 * @throws {SetupError}
 */
export async function findUser(run: RunCommand, pid: number): Promise<MemberUser> {
  const [user, group] = await Promise.all([findEntry(run, 'passwd'), findEntry(run, 'group')]);
  return { uid: user && Number(user[2]), gid: group && Number(group[2]), running: idsOf(pid) };
}

/** Undefined for a process that has exited, and for one that is still root, as before setpriv has done its work. */
function idsOf(pid: number): Ids | undefined {
  try {
    const [, uid, gid] =
      /^Uid:\t(\d+).*\nGid:\t(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1')) ?? [];
    return Number(uid) > 0 ? { uid: Number(uid), gid: Number(gid) } : undefined;
  } catch {
    return undefined;
  }
}
