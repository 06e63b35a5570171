/**
 * Data that local.env has moved keeps its owner when the member's user gets a new number: at a start, the unit hands over
 * only its own directory. The running member needs its data as it is, so `join` cannot do that either.
 */
import { realpath } from 'node:fs/promises';
import type { RunCommand } from '../base/command.ts';
import { type Advice, paste } from '../base/diagnostic.ts';
import { shellWord } from '../base/shell-word.ts';
import { onPath } from './files.ts';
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
  const test = `-mindepth 1 -maxdepth 1 ( -name member -o -name *.wal ) ! -uid ${uid} -printf %U\\n -quit`;
  const outcome = await run('find', ['-H', ...moved, ...test.split(' ')], TIMEOUT_MS);
  if (outcome.kind !== 'exited' || outcome.code !== 0) throw failureOf(['find', ...moved], outcome);
  const owner = outcome.stdout.trim();
  if (owner === '') return undefined;

  // etcd writes into the data directory too, but the other files there are the site's. So is any link but those of local.env.
  const chown = `chown --from=${owner} -h`;
  const commands = [];
  for (const directory of moved) {
    const word = shellWord(await onPath(directory, () => realpath(directory)));
    if (directory === place.data)
      commands.push(`${chown} ${SERVICE}: ${word}`, `${chown} -R ${SERVICE}: ${word}/member`);
    else commands.push(`${chown} -R ${SERVICE}: ${word}`);
  }
  return {
    message: `the data in ${moved.join(' and ')} belongs to another user than ${SERVICE}, so the member cannot start again`,
    remedy: [
      'unless etcd needs this member for its quorum at the moment, run',
      paste([`systemctl stop ${SERVICE}`, ...commands, `systemctl start ${SERVICE}`].join(' && ')),
    ],
  };
}
