/** What keeps the old number when the member's user or group gets a new one: the process, moved data, and backups of the key. */
import type { RunCommand } from '../base/command.ts';
import { type Diagnostic, paste } from '../base/diagnostic.ts';
import { quote } from '../base/quote.ts';
import { shellWord } from '../base/shell-word.ts';
import { findOpenBackups } from './access.ts';
import { FILES, RESTART_MEMBER, SERVICE, STATE_DIRECTORY } from './layout.ts';
import type { DataPlace } from './member-data.ts';
import { findEntry, type MemberUser } from './member-user.ts';
import { failureOf } from './must-run.ts';
import { statIfPresent } from './plan.ts';

const TIMEOUT_MS = 3_000;

export const IF_STOLEN = 'if others could have read a key, treat it as stolen';

/**
 * Another user or group with a number of the running member has its rights, until the member restarts.
 * @param canRestart it has its user, its files and its data for that
 * @throws {SetupError}
 */
export async function findTakenIds(
  { uid, gid, running }: MemberUser,
  canRestart: boolean,
  run: RunCommand,
): Promise<Omit<Diagnostic, 'id'> | undefined> {
  if (running === undefined) return undefined;
  const [[user] = [], [group] = []] = await Promise.all([
    running.uid === uid ? undefined : findEntry(run, 'passwd', String(running.uid)),
    running.gid === gid ? undefined : findEntry(run, 'group', String(running.gid)),
  ]);
  const others = Object.entries({ user, group }).flatMap(([kind, name]) =>
    // A second name service can still have the member's old entry.
    name === undefined || name === SERVICE ? [] : `the ${kind} ${quote(name)}`,
  );
  if (others.length === 0) return undefined;
  return {
    message: `the member runs with an old number that now belongs to ${others.join(' and ')}, which exposes its key`,
    remedy: canRestart
      ? [`${IF_STOLEN};`, ...RESTART_MEMBER]
      : `${IF_STOLEN}; fix the other warnings about the member, and run check`,
  };
}

/**
 * The backups of the member's key that a group other than its own or root's may read. The unit hands over only the key itself.
 * @throws {SetupError}
 */
export async function findForeignBackups({ gid }: MemberUser): Promise<string[]> {
  await statIfPresent(FILES.member); // the search has no time limit for a file system that hangs
  return findOpenBackups(
    FILES.member,
    (stats) => stats !== undefined && (stats.mode & 0o040) !== 0 && ![0, gid].includes(stats.gid),
  );
}

/**
 * At a start, the unit hands only its own directory to the member's user. The running member needs its data as it is, so
 * `join` cannot do that for a directory of the site.
 * @throws {SetupError}
 */
export async function findForeignData(
  { data, wal }: DataPlace,
  { uid }: MemberUser,
  run: RunCommand,
): Promise<Omit<Diagnostic, 'id'> | undefined> {
  const moved = [data, ...(wal.startsWith(`${data}/`) ? [] : [wal])].filter(
    (path) => !`${path}/`.startsWith(`${STATE_DIRECTORY}/`),
  );
  if (uid === undefined || moved.length === 0) return undefined;
  // What etcd has made itself. A program looks, because that disk can hang.
  const test = `-mindepth 1 -maxdepth 1 ( -name member -o -name *.wal ) ! -uid ${uid} -printf %H\\n`;
  const outcome = await run('find', ['-H', ...moved, ...test.split(' ')], TIMEOUT_MS);
  if (outcome.kind !== 'exited' || outcome.code !== 0) throw failureOf(['find', ...moved], outcome);
  const foreign = moved.filter((path) => outcome.stdout.split('\n').includes(path));
  if (foreign.length === 0) return undefined;
  const chown = `chown -RH ${SERVICE}: ${foreign.map(shellWord).join(' ')}`;
  return {
    message: `the data in ${foreign.join(' and ')} belongs to another user than ${SERVICE}, so the member cannot start again`,
    remedy: [
      'unless etcd needs this member for its quorum at the moment, run',
      paste(`systemctl stop ${SERVICE} && ${chown} && systemctl start ${SERVICE}`),
    ],
  };
}
