/** Reads a file that may be missing. One that cannot be read is never taken for missing. */
import { existsSync, lstatSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { AS_OWNER, FileError, isForbidden, readFileInTime, statInTime } from '../../base/read-file.ts';

const LARGEST_FILE_BYTES = 1_048_576;
const READ_ATTEMPTS = 5;

/** Repeats a read that was too slow. Its time limit is made for the helper, and is too short a reason to refuse a busy node. */
export async function patiently<T>(read: () => Promise<T>, isSlow: (result: T) => boolean): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    const result = await read();
    if (attempt === READ_ATTEMPTS || !isSlow(result)) return result;
  }
}

/**
 * What `ask` finds of a file; undefined only when there certainly is none. A link that leads nowhere, to the file or to one of its
 * directories, stands for a file on a file system that is not mounted.
 * @throws {SetupError}
 */
async function ifPresent<T>(path: string, ask: () => Promise<T>): Promise<T | undefined> {
  const unreadable = (
    why: string,
    remedy = 'mount its file system or correct the path, and repeat the command',
  ): SetupError => new SetupError('setup-file', `cannot read ${quote(path)}: ${why}`, remedy);
  const read = (): Promise<T | FileError> =>
    ask().catch((error: unknown) => {
      if (error instanceof FileError) return error;
      throw error;
    });
  const result = await patiently(read, (one) => one instanceof FileError && one.why === 'hung');
  if (!(result instanceof FileError)) return result;
  if (isForbidden(result)) throw unreadable(result.message, AS_OWNER);
  if (result.why !== 'absent') throw unreadable(result.message);
  for (let parent = dirname(path); !existsSync(parent); parent = dirname(parent))
    if (lstatSync(parent, { throwIfNoEntry: false }) !== undefined)
      throw unreadable(`${quote(parent)} is a symbolic link to nothing`);
  return undefined;
}

/** @throws {SetupError} */
export const readIfPresent = (path: string): Promise<Buffer | undefined> =>
  ifPresent(path, async () => (await readFileInTime(path, LARGEST_FILE_BYTES)).bytes);

/** Empty for a file that is not there. */
export const textOf = async (path: string): Promise<string> => (await readIfPresent(path))?.toString() ?? '';

/** @throws {SetupError} */
export const statIfPresent = (path: string): Promise<Stats | undefined> =>
  ifPresent(path, () => statInTime(path));
