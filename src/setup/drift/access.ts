/** Whether the member gets to its files. A closed directory can be all that hides a secret of the site. */
import type { Stats } from 'node:fs';
import { dirname } from 'node:path';
import type { RunCommand } from '../../base/command.ts';
import { type Diagnostic, paste } from '../../base/diagnostic.ts';
import { shellWord } from '../../base/shell-word.ts';
import { findGroupUsers, findOtherWith, type Ids, type MemberUser, NO_WINBIND } from '../member/user.ts';
import { hasAcl } from '../node/acl.ts';
import { resolved } from '../node/files.ts';
import { FILES, KEY_DIRECTORY, SERVICE } from '../node/layout.ts';
import { failureOf } from '../node/must-run.ts';
import { statIfPresent } from '../node/read.ts';
import { ConfinedError } from './risk.ts';

const TIMEOUT_MS = 3_000;

/** An operator of test(1), and its path. */
type Need = readonly ['-x' | '-r' | '-e', string];

/** Whether the mode of a file lets a user read it, and that of a directory enter it. An ACL can decide otherwise. */
export function isAllowedByMode(stats: Stats, { uid, gid }: Omit<MemberUser, 'running'>): boolean {
  const shift = stats.uid === uid ? 6 : stats.gid === gid ? 3 : 0;
  return ((stats.mode >> shift) & (stats.isDirectory() ? 1 : 4)) !== 0;
}

// setpriv's own status for a failure is that of a missing program.
const AS_USER_SCRIPT = 'setpriv "$@" || exit 1';
const REFUSED_SCRIPT = 'while [ $# -gt 0 ] && test "$1" "$2"; do shift 2; done; printf %s "$2"';

/**
 * The first path that the kernel refuses to this user. That needs root.
 * @throws {SetupError}
 */
export async function findRefused(
  run: RunCommand,
  { uid, gid }: Ids,
  needs: readonly Need[],
): Promise<string | undefined> {
  const words = ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups'] as const;
  const test = ['sh', '-c', REFUSED_SCRIPT, 'sh', ...needs.flat()];
  const command = [NO_WINBIND, 'LC_ALL=C', 'sh', '-c', AS_USER_SCRIPT, ...words, ...test];
  const outcome = await run('env', command, TIMEOUT_MS);
  if (outcome.kind === 'exited' && outcome.code === 0) return outcome.stdout || undefined;
  const failure = failureOf(words, outcome);
  if (!/Operation not permitted|Permission denied/.test(failure.message)) throw failure;
  throw new ConfinedError(failure.id, failure.message, "run check in root's own shell for that");
}

const wayTo = (path: string): string[] => (path === '/' ? [] : [...wayTo(dirname(path)), path]);

/**
 * The first directory or file that keeps a member with these numbers from its files. The rights of member.pem itself are
 * those of `secrets.ts`.
 * @param trustsModes the kernel is asked only if a mode is in the way. SELinux does not let CTDB's event scripts change the user.
 * @throws {SetupError}
 */
export async function findClosed(
  ids: Ids,
  trustsModes: boolean,
  run: RunCommand,
): Promise<string | undefined> {
  if ((await statIfPresent(KEY_DIRECTORY)) === undefined) return undefined;
  const entering = (directory: string): Need[] => wayTo(directory).map((one) => ['-x', one]);
  const needs = entering(await resolved(KEY_DIRECTORY));
  for (const [test, path] of [
    ['-r', FILES.ca],
    ['-e', FILES.member],
  ] as const) {
    if ((await statIfPresent(path)) === undefined) continue;
    needs.push(...entering(dirname(await resolved(path))), [test, path]);
  }
  const isInTheWay = async ([test, path]: Need): Promise<boolean> => {
    const stats = await statIfPresent(path);
    return test !== '-e' && stats !== undefined && !isAllowedByMode(stats, ids);
  };
  const asks = !trustsModes || (await Promise.all(needs.map(isInTheWay))).includes(true);
  return asks ? findRefused(run, ids, needs) : undefined;
}

/**
 * Whether the directory of the keys can go to the member's group without letting anybody else in, or locking
 * anybody out: it is no link, has no ACL, and is open neither to a group of the site, nor to the running member's old group.
 * @throws {SetupError}
 */
export async function isPlain(
  { mode, gid }: Stats,
  { running }: MemberUser,
  run: RunCommand,
): Promise<boolean> {
  if ((await resolved(KEY_DIRECTORY)) !== KEY_DIRECTORY || (await hasAcl(run, KEY_DIRECTORY))) return false;
  if ((await findGroupUsers(run)).length > 0) return false;
  if ((mode & 0o010) === 0 || gid === 0) return true;
  // As `join` has left it, before the group got a new number. The lack of a name is no proof: winbindd is not asked.
  const isFromJoin = (mode & 0o070) === 0o010 && gid !== (await statIfPresent(FILES.client))?.gid;
  return isFromJoin && gid !== running?.gid && (await findOtherWith(run, 'group', gid)) === undefined;
}

/**
 * For what `join` does not open. The command for a directory lets in the member, and nobody else.
 * @param first commands that it needs before it
 */
export function obstacleAt(
  path: string,
  stats: Stats,
  first: readonly string[] = [],
): Omit<Diagnostic, 'id'> {
  const word = shellWord(path);
  if (!stats.isDirectory())
    return {
      message: `an ACL or a directory on the way keeps the member from ${path}`,
      remedy: [
        `give the user ${SERVICE} access; to see what is in the way, run`,
        paste(`namei -l ${word}; getfacl ${word}`),
      ],
    };
  // setfacl would widen the mask, and so revive masked entries. With a mask that lacks x, no entry is in use, so all can go.
  const entries = (stats.mode & 0o010) === 0 ? '--set u::rwx,g::-,o::-,' : '-n -m ';
  return {
    message: `the member cannot enter ${path}`,
    remedy: [
      'if the member may read what is open in there, install the package acl, and run',
      paste([...first, `setfacl ${entries}u:${SERVICE}:x ${word}`].join('; ')),
    ],
  };
}
