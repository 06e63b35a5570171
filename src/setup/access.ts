/** Finds secrets that other users can read, and files that the member cannot read. */
import type { Stats } from 'node:fs';
import { dirname } from 'node:path';
import type { RunCommand } from '../base/command.ts';
import { type Diagnostic, paste } from '../base/diagnostic.ts';
import { onPath } from './files.ts';
import { SERVICE } from './layout.ts';
import { type Ids, type MemberUser, NO_WINBIND } from './member-user.ts';
import { failureOf } from './must-run.ts';
import type { NodeFile } from './node-files.ts';
import { backupsOf, readIfPresent, statIfPresent } from './plan.ts';
import { isCredential } from './whole-files.ts';

const TIMEOUT_MS = 3_000;

/** Whether all users may read a file. Only that is a fault of a secret: a group or an ACL is the site's choice. */
export const isOpen = (stats: Stats | undefined): boolean => ((stats?.mode ?? 0) & 0o004) !== 0;

/**
 * A key stays valid after its renewal. A backup with another content is the site's.
 * @throws {SetupError}
 */
export async function findOpenBackups(path: string, isExposed = isOpen): Promise<string[]> {
  const open = [];
  for (const backup of await onPath(dirname(path), () => backupsOf(path)))
    if (isExposed(await statIfPresent(backup)) && isCredential((await readIfPresent(backup)) ?? ''))
      open.push(backup);
  return open;
}

/** A file that the member cannot read, or a directory that it cannot enter. */
export interface Closed {
  readonly path: string;
  /** What its mode lacks, in the words of chmod(1). Undefined if the obstacle is an ACL, or a directory behind a link. */
  readonly lack: string | undefined;
  /** All users must not get that, so the file needs the member's group. */
  readonly isSecret: boolean;
}

interface Need {
  readonly path: string;
  readonly isSecret: boolean;
  readonly stats: Stats;
}

function lackOf({ stats }: Need, uid: number | undefined, hasGroup: boolean): string | undefined {
  const [who, shift] = stats.uid === uid ? ['u', 6] : hasGroup ? ['g', 3] : ['o', 0];
  const [right, bit] = stats.isDirectory() ? ['x', 1] : ['r', 4];
  return ((stats.mode >> shift) & bit) === 0 ? `${who}+${right}` : undefined;
}

// setpriv's own status for a failure is that of a missing program.
const AS_USER_SCRIPT = 'setpriv "$@" || exit 1';
const REFUSED_SCRIPT =
  'for path; do if [ -d "$path" ]; then [ -x "$path" ]; else [ -r "$path" ]; fi || echo "$path"; done';

/** Node.js has no call for ACLs, so the kernel is asked. That needs root. */
async function findRefused(run: RunCommand, { uid, gid }: Ids, needs: readonly Need[]): Promise<string[]> {
  const words = ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups'] as const;
  const test = ['sh', '-c', REFUSED_SCRIPT, 'sh', ...needs.map(({ path }) => path)];
  const outcome = await run('env', [NO_WINBIND, 'sh', '-c', AS_USER_SCRIPT, ...words, ...test], TIMEOUT_MS);
  if (outcome.kind === 'exited' && outcome.code === 0) return outcome.stdout.split('\n');
  throw failureOf(words, outcome);
}

/**
 * What is closed to the member that runs, or to the one that starts next.
 * @param trustsModes the kernel is asked only if a mode is in the way. SELinux does not let CTDB's event scripts change the user.
 * @throws {SetupError}
 */
export async function findClosed(
  files: readonly NodeFile[],
  { running, ...next }: MemberUser,
  trustsModes: boolean,
  run: RunCommand,
): Promise<Closed[]> {
  const read = files.filter(({ isForMember }) => isForMember);
  const needs: Need[] = [];
  for (const path of new Set(read.flatMap((file) => [dirname(file.path), file.path]))) {
    const stats = await statIfPresent(path);
    if (stats)
      needs.push({ path, stats, isSecret: read.some((file) => file.path === path && file.isSecret) });
  }

  const closedTo = async ({ uid, gid }: typeof next, isStarting: boolean): Promise<Closed[]> => {
    // At a start, the unit gives the key to the member's group.
    const getsGroup = ({ isSecret, stats }: Need): boolean => isStarting && isSecret && stats.gid !== gid;
    const lack = (need: Need): string | undefined =>
      lackOf(need, uid, need.stats.gid === gid || getsGroup(need));
    const asks = uid !== undefined && gid !== undefined && (!trustsModes || needs.some(lack));
    const refused = asks ? await findRefused(run, { uid, gid }, needs) : undefined;
    const closed = needs
      .filter((need) => (refused === undefined || getsGroup(need) ? lack(need) : refused.includes(need.path)))
      .map((need) => ({ path: need.path, isSecret: need.isSecret, lack: lack(need) }));
    // A closed directory explains why the kernel refuses its files.
    return closed.filter((one) => one.lack ?? !closed.some(({ path }) => path === dirname(one.path)));
  };
  const isSame = running !== undefined && running.uid === next.uid && running.gid === next.gid;
  const all = [
    ...(running ? await closedTo(running, false) : []),
    ...(isSame ? [] : await closedTo(next, true)),
  ];
  return [...new Map(all.map((one) => [JSON.stringify(one), one])).values()];
}

/** For what `join` does not change: the site's ACLs, and its directories. */
export const obstacleAt = (path: string): Omit<Diagnostic, 'id'> => ({
  message: `an ACL or a directory on the way keeps the member from ${path}`,
  remedy: [
    `give the user ${SERVICE} access; to see what is in the way, run`,
    paste(`namei -l ${path}; getfacl ${path}`),
  ],
});
