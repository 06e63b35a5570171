/**
 * Data that local.env has moved keeps its owner when the member's user gets a new number: at a start, the unit hands over
 * only its own directory. The running member needs its data as it is, so `join` cannot do that either.
 */
import { lstatSync, statSync } from 'node:fs';
import type { RunCommand } from '../../base/command.ts';
import { type Advice, paste } from '../../base/diagnostic.ts';
import { shellWord } from '../../base/shell-word.ts';
import { hasAcl } from '../node/acl.ts';
import { onPath, resolved } from '../node/files.ts';
import { SERVICE, STATE_DIRECTORY } from '../node/layout.ts';
import { failureOf } from '../node/must-run.ts';
import { type DataPlace, partsOf } from './data.ts';

const TIMEOUT_MS = 3_000;

export interface ForeignData {
  readonly message: string;
  /** It stops and starts the member. */
  readonly remedy: Advice;
}

const isMoved = (path: string): boolean => !`${path}/`.startsWith(`${STATE_DIRECTORY}/`);

/** What etcd has made itself is `member` in the data directory, and the files of the log. The others are the site's. */
interface Foreign {
  readonly directory: string;
  readonly isData: boolean;
  readonly owner: string;
  readonly group: string;
}

async function findForeign(place: DataPlace, uid: number, run: RunCommand): Promise<Foreign[]> {
  const [, wal] = partsOf(place);
  const moved = [place.data, ...(wal === undefined ? [] : [wal])].filter(isMoved);
  if (moved.length === 0) return [];
  // A program looks, because that disk can hang.
  const test = `-mindepth 1 -maxdepth 1 ( -name member -o -name *.wal ) ! -uid ${uid} -printf %U:%G:%f/%H\\n`;
  const outcome = await run('find', ['-H', ...moved, ...test.split(' ')], TIMEOUT_MS);
  if (outcome.kind !== 'exited' || outcome.code !== 0) throw failureOf(['find', ...moved], outcome);
  const found = [...outcome.stdout.matchAll(/^(\d+):(\d+):([^/]*)\/(.*)/gm)];
  return moved.flatMap((directory) => {
    const isData = directory === place.data;
    const [, owner, group = '0'] =
      found.find(([, , , name, path]) => path === directory && (name === 'member') === isData) ?? [];
    return owner === undefined ? [] : { directory, isData, owner, group };
  });
}

/** etcd writes into the directory too, so that goes along if the member has it as its owner, or by its group. */
async function commandsFor({ directory, isData, owner, group }: Foreign): Promise<string[]> {
  const word = shellWord(await resolved(directory));
  return [
    `chown -h --from=${owner} ${SERVICE}: ${word}`,
    ...(group === '0' ? [] : [`chown -h --from=:${group} :${SERVICE} ${word}`]),
    isData
      ? `chown -hR ${SERVICE}: ${word}/member`
      : `find ${word} -maxdepth 1 '(' -name '*.wal' -o -name '*.tmp' ')' -exec chown -h ${SERVICE}: {} +`,
  ];
}

/** Whether the member can write into the directory after those commands. */
async function getsDirectory(
  { directory, owner, group }: Foreign,
  nextUid: number,
  run: RunCommand,
): Promise<boolean> {
  const { uid, gid, mode } = statSync(directory);
  if ([Number(owner), nextUid].includes(uid)) return true;
  // An ACL keeps the old number, and the mode then shows its mask in place of the group's rights.
  if (await hasAcl(run, directory)) return false;
  return (mode & (gid !== 0 && gid === Number(group) ? 0o020 : 0o002)) !== 0;
}

/** What the commands would leave undone, so that they would stop the member for good. */
async function findLeftOver(
  place: DataPlace,
  foreign: readonly Foreign[],
  uid: number,
  run: RunCommand,
): Promise<string[]> {
  // The old owner can have made such a link.
  const links = ['member', 'member/wal', 'member/snap']
    .map((part) => `${place.data}/${part}`)
    .filter((path) => lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true);
  const closed = [];
  for (const one of foreign) if (!(await getsDirectory(one, uid, run))) closed.push(one);
  return [
    ...closed.map(({ directory }) => `the right to write to ${directory}`),
    ...links.map((link) => `the link ${link} itself and, if you have made that link, what is behind it`),
  ];
}

/**
 * @param uid that of the member's next start
 * @throws {SetupError}
 */
export async function findForeignData(
  place: DataPlace,
  uid: number,
  run: RunCommand,
): Promise<ForeignData | undefined> {
  const foreign = await findForeign(place, uid, run);
  if (foreign.length === 0) return undefined;
  const message = `the data in ${foreign.map(({ directory }) => directory).join(' and ')} belongs to another user than ${SERVICE}, so the member cannot start again`;
  const condition = 'unless etcd needs this member for its quorum at the moment,';
  const left = await onPath(place.data, () => findLeftOver(place, foreign, uid, run));
  if (left.length > 0) {
    const remedy = `${condition} stop it, give ${SERVICE} ${['its data', ...left].join(', and ')}; then start it`;
    return { message, remedy };
  }
  const commands = (await Promise.all(foreign.map(commandsFor))).flat();
  const command = [`systemctl stop ${SERVICE}`, ...commands, `systemctl start ${SERVICE}`].join(' && ');
  return { message, remedy: [`${condition} run`, paste(command)] };
}
