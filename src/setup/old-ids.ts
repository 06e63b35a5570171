/** What keeps the old number when the member's user or group gets a new one: the process, moved data, the key and its backups. */
import type { Stats } from 'node:fs';
import type { RunCommand } from '../base/command.ts';
import { type Diagnostic, paste } from '../base/diagnostic.ts';
import { quote } from '../base/quote.ts';
import { shellWord } from '../base/shell-word.ts';
import { findOpenBackups } from './access.ts';
import { FILES, NO_RESTART_YET, RESTART_MEMBER, SERVICE, STATE_DIRECTORY } from './layout.ts';
import type { DataPlace } from './member-data.ts';
import { findEntry, type MemberUser } from './member-user.ts';
import { failureOf } from './must-run.ts';
import { statIfPresent } from './plan.ts';

const TIMEOUT_MS = 3_000;

export const IF_STOLEN = 'if others could have read a key, treat it as stolen';

type Risk = Omit<Diagnostic, 'id'>;

/** A second name service can still have the member's old entry. */
async function findOther(run: RunCommand, database: 'passwd' | 'group', id: number): Promise<string[]> {
  const [name = SERVICE] = (await findEntry(run, database, String(id))) ?? [];
  return name === SERVICE ? [] : [`the ${database === 'group' ? 'group' : 'user'} ${quote(name)}`];
}

/**
 * Another user or group with a number of the running member has its rights, until the member restarts.
 * @throws {SetupError}
 */
export async function findTakenIds({ uid, gid, running }: MemberUser, run: RunCommand): Promise<string[]> {
  if (running === undefined) return [];
  const others = await Promise.all([
    running.uid === uid ? [] : findOther(run, 'passwd', running.uid),
    running.gid === gid ? [] : findOther(run, 'group', running.gid),
  ]);
  return others.flat();
}

/** @param canRestart nothing else is wrong with the member */
export const takenIdsRisk = (others: readonly string[], canRestart: boolean): Risk => ({
  message: `the member runs with an old number that now belongs to ${others.join(' and ')}, which exposes its key`,
  remedy: [`${IF_STOLEN};`, ...(canRestart ? RESTART_MEMBER : [NO_RESTART_YET])],
});

const isForeign = (stats: Stats | undefined, gid: number | undefined): stats is Stats =>
  stats !== undefined && (stats.mode & 0o040) !== 0 && ![0, gid].includes(stats.gid);

/**
 * Whether another group may read the key of a member that does not run. The next start ends that, so a number that nobody has
 * does not count.
 * @throws {SetupError}
 */
export async function isKeyForeign({ gid, running }: MemberUser, run: RunCommand): Promise<boolean> {
  const stats = running === undefined ? await statIfPresent(FILES.member) : undefined;
  return isForeign(stats, gid) && (await findOther(run, 'group', stats.gid)).length > 0;
}

/**
 * The backups of the member's key that a group other than its own or root's may read. The unit hands over only the key itself.
 * @throws {SetupError}
 */
export async function findForeignBackups({ gid }: MemberUser): Promise<string[]> {
  await statIfPresent(FILES.member); // the search has no time limit for a file system that hangs
  return findOpenBackups(FILES.member, (stats) => isForeign(stats, gid));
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
): Promise<string[]> {
  const moved = [data, ...(wal.startsWith(`${data}/`) ? [] : [wal])].filter(
    (path) => !`${path}/`.startsWith(`${STATE_DIRECTORY}/`),
  );
  if (uid === undefined || moved.length === 0) return [];
  // What etcd has made itself. A program looks, because that disk can hang.
  const test = `-mindepth 1 -maxdepth 1 ( -name member -o -name *.wal ) ! -uid ${uid} -printf %H\\n`;
  const outcome = await run('find', ['-H', ...moved, ...test.split(' ')], TIMEOUT_MS);
  if (outcome.kind !== 'exited' || outcome.code !== 0) throw failureOf(['find', ...moved], outcome);
  return moved.filter((path) => outcome.stdout.split('\n').includes(path));
}

/** @param canRestart nothing else is wrong with the member. That matters only if it still runs */
export function foreignDataRisk(
  foreign: readonly string[],
  { running }: MemberUser,
  canRestart: boolean,
): Risk {
  const chown = `chown -RH ${SERVICE}: ${foreign.map(shellWord).join(' ')}`;
  return {
    message: `the data in ${foreign.join(' and ')} belongs to another user than ${SERVICE}, so the member cannot start again`,
    remedy:
      running !== undefined && !canRestart
        ? NO_RESTART_YET
        : [
            'unless etcd needs this member for its quorum at the moment, run',
            paste(`systemctl stop ${SERVICE} && ${chown} && systemctl start ${SERVICE}`),
          ],
  };
}
