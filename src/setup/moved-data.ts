/**
 * Data that local.env has moved keeps its owner when the member's user gets a new number: at a start, the unit hands over
 * only its own directory. The running member needs its data as it is, so `join` cannot do that either.
 */
import type { RunCommand } from '../base/command.ts';
import { type Advice, paste } from '../base/diagnostic.ts';
import { shellWord } from '../base/shell-word.ts';
import { resolved } from './files.ts';
import { SERVICE, STATE_DIRECTORY } from './layout.ts';
import { type DataPlace, partsOf } from './member-data.ts';
import { failureOf } from './must-run.ts';

const TIMEOUT_MS = 3_000;

export interface ForeignData {
  readonly message: string;
  /** It stops and starts the member. */
  readonly remedy: Advice;
}

const isMoved = (path: string): boolean => !`${path}/`.startsWith(`${STATE_DIRECTORY}/`);

/**
 * @param uid that of the member's next start
 * @throws {SetupError}
 */
export async function findForeignData(
  place: DataPlace,
  uid: number,
  run: RunCommand,
): Promise<ForeignData | undefined> {
  const [, wal] = partsOf(place);
  const moved = [place.data, ...(wal === undefined ? [] : [wal])].filter(isMoved);
  if (moved.length === 0) return undefined;
  // What etcd has made itself. A program looks, because that disk can hang.
  const test = `-mindepth 1 -maxdepth 1 ( -name member -o -name *.wal ) ! -uid ${uid} -printf %U:%f/%H\\n`;
  const outcome = await run('find', ['-H', ...moved, ...test.split(' ')], TIMEOUT_MS);
  if (outcome.kind !== 'exited' || outcome.code !== 0) throw failureOf(['find', ...moved], outcome);
  const found = [...outcome.stdout.matchAll(/^(\d+):([^/]*)\/(.*)/gm)];

  // etcd writes into each directory, but the other files there are the site's. Only the paths of local.env may be links.
  const [foreign, commands]: [string[], string[]] = [[], []];
  for (const directory of moved) {
    const isData = directory === place.data;
    const owner = found.find(([, , name, path]) => path === directory && (name === 'member') === isData)?.[1];
    if (owner === undefined) continue;
    const [chown, word] = [`chown -h --from=${owner} ${SERVICE}:`, shellWord(await resolved(directory))];
    foreign.push(directory);
    commands.push(
      `${chown} ${word}`,
      isData
        ? `find ${word}/member -exec ${chown} {} +`
        : `find ${word} -maxdepth 1 '(' -name '*.wal' -o -name '*.tmp' ')' -exec ${chown} {} +`,
    );
  }
  if (foreign.length === 0) return undefined;
  return {
    message: `the data in ${foreign.join(' and ')} belongs to another user than ${SERVICE}, so the member cannot start again`,
    remedy: [
      'unless etcd needs this member for its quorum at the moment, run',
      paste([`systemctl stop ${SERVICE}`, ...commands, `systemctl start ${SERVICE}`].join(' && ')),
    ],
  };
}
