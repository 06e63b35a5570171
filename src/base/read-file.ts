import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, stat } from 'node:fs/promises';
import { systemReason } from './errors.ts';

/** A regular file that was read, and who may read it. */
export interface FileContent {
  readonly bytes: Buffer;
  /** The lowest nine bits of its mode. */
  readonly mode: number;
  readonly groupId: number;
}

/** Why a file cannot be used. The message is a clause that follows the name of the file. */
export class FileError extends Error {
  override readonly name = 'FileError';
  /** `hung`: its file system did not answer in time. `kind`: it is no regular file, or too large. */
  readonly why: 'absent' | 'forbidden' | 'hung' | 'kind';

  constructor(why: FileError['why'], message: string) {
    super(message);
    this.why = why;
  }
}

/** Such a file can be intact, so no remedy may replace it. */
export const isForbidden = (error: unknown): boolean =>
  error instanceof FileError && error.why === 'forbidden';
export const AS_OWNER = 'repeat the command as a user who may read it, such as root';

// In milliseconds. The configuration and the files that it names are read one after the other, and the answer to CTDB is
// due 4 s after the start.
const LIMIT_MS = 1_500;

/** Gives up on a file system that does not answer. A file that hangs keeps one thread busy, however often it is asked for. */
async function inTime<T>(running: Map<string, Promise<T>>, path: string, ask: () => Promise<T>): Promise<T> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    const what = `its file system did not answer within ${LIMIT_MS / 1_000} s`;
    reject(new FileError('hung', what));
  }, LIMIT_MS);
  const asking = running.get(path) ?? ask().finally(() => running.delete(path));
  running.set(path, asking);
  asking.catch(() => undefined); // too late to matter when the time is up
  try {
    return await Promise.race([asking, late]);
  } finally {
    clearTimeout(timer);
  }
}

const reads = new Map<string, Promise<FileContent>>();
const stats = new Map<string, Promise<Stats>>();

/**
 * Reads a regular file of at most `largestBytes`. A thread of the runtime reads it, so a file system that hangs (NFS, FUSE)
 * does not stop this process.
 * @throws {FileError} also when the file system does not answer within 1.5 s
 */
export const readFileInTime = (path: string, largestBytes: number): Promise<FileContent> =>
  inTime(reads, path, () => read(path, largestBytes));

/**
 * The same for stat(2), of a file of any kind.
 * @throws {FileError}
 */
export const statInTime = (path: string): Promise<Stats> =>
  inTime(stats, path, () => stat(path).catch((error: unknown) => fail(path, error)));

async function fail(path: string, error: unknown): Promise<never> {
  if (error instanceof FileError) throw error;
  const { code, reason } = systemReason(error);
  if (code !== 'ENOENT') throw new FileError(code === 'EACCES' ? 'forbidden' : 'kind', reason);
  const isLink = await lstat(path).then(
    (link) => link.isSymbolicLink(),
    () => false,
  );
  // A link shows that somebody meant a file to be there.
  throw isLink
    ? new FileError('kind', 'it is a symbolic link to nothing')
    : new FileError('absent', 'there is no such file');
}

async function read(path: string, largestBytes: number): Promise<FileContent> {
  let file: FileHandle | undefined;
  try {
    // Opening has an effect on some devices (/dev/watchdog), and waits for the writer of a FIFO.
    if (!(await stat(path)).isFile()) throw new FileError('kind', 'it is not a regular file');
    file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
    const { mode, gid, size } = await file.stat();
    // The size is only a hint, which saves megabytes: a file can grow, and those of /proc report 0.
    const expected = Math.min(size || largestBytes, largestBytes);
    let bytes = await readNext(file, expected + 1);
    if (bytes.length > expected) bytes = Buffer.concat([bytes, await readNext(file, largestBytes)]);
    if (bytes.length > largestBytes) throw new FileError('kind', `it is larger than ${largestBytes} bytes`);
    return { bytes, mode: mode & 0o777, groupId: gid };
  } catch (error) {
    return await fail(path, error);
  } finally {
    await file?.close();
  }
}

/** It names no position, because some files of FUSE cannot seek. */
async function readNext(file: FileHandle, mostBytes: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(mostBytes));
  return buffer.subarray(0, bytesRead);
}
