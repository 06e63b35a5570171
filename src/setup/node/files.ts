/** How `init`, `join` and `leave` write files. Every failure is a `SetupError`. */
import { constants, existsSync } from 'node:fs';
import { chmod, mkdir, open, realpath, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { SetupError, systemReason } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';

/** Does something with a file or directory, and names it if the system refuses. */
export async function onPath<T>(path: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (!(error instanceof Error && 'errno' in error)) throw error;
    const message = `${quote(path)}: ${systemReason(error).reason}`;
    throw new SetupError('setup-file', message, 'fix that and repeat the command');
  }
}

/** Where the links of a path lead. */
export const resolved = (path: string): Promise<string> => onPath(path, () => realpath(path));

/** Makes a new, renamed or removed entry of a directory survive a power loss. */
export async function syncDirectory(path: string): Promise<void> {
  await using directory = await open(path, 'r');
  await directory.sync().catch((error: unknown) => {
    // fsync(2): not every file system can sync a directory.
    if (systemReason(error).code !== 'EINVAL') throw error;
  });
}

/** Makes a directory and its missing parents, with this mode whatever the umask is. */
export async function makeDirectory(path: string, mode: number): Promise<void> {
  if (existsSync(path)) return;
  await makeDirectory(dirname(path), mode);
  await mkdir(path, { recursive: true, mode });
  await chmod(path, mode);
  await syncDirectory(dirname(path));
}

export function removeFile(path: string): Promise<void> {
  return onPath(path, async () => {
    await rm(path);
    await syncDirectory(dirname(path));
  });
}

export interface Rights {
  readonly uid: number;
  readonly gid: number;
  /** With an ACL, the bits of the group are its mask. */
  readonly mode: number;
}

/** Follows no link, because the directory may belong to another user. The file is closed while its owner changes. */
export function setRights(path: string, { uid, gid, mode }: Rights): Promise<void> {
  return onPath(path, async () => {
    await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    await file.chmod(0o600);
    await file.chown(uid, gid);
    await file.chmod(mode);
  });
}

export type WriteOptions =
  | { readonly mode: number; readonly owner?: { readonly uid: number; readonly gid: number } }
  /** Makes the new file, empty and under another name, with the rights that it is to have unless a mode is given too. */
  | { readonly create: (temporary: string) => Promise<unknown> };

const WRITE_EXISTING = constants.O_WRONLY | constants.O_NOFOLLOW;

/** Writes a file so that a crash leaves either the old content or the new. */
export function writeAtomically(
  path: string,
  content: string | Buffer,
  options: WriteOptions,
): Promise<void> {
  // A fixed name, so that the next run removes what a killed one has left.
  const temporary = join(dirname(path), `.${basename(path)}.new`);
  return onPath(path, async () => {
    await rm(temporary, { force: true });
    try {
      if ('create' in options) await options.create(temporary);
      await using file = await open(temporary, 'create' in options ? WRITE_EXISTING : 'wx', 0o600);
      if ('mode' in options) {
        if (options.owner !== undefined) await file.chown(options.owner.uid, options.owner.gid);
        await file.chmod(options.mode);
      }
      await file.writeFile(content);
      await file.sync();
      await rename(temporary, path);
    } finally {
      await rm(temporary, { force: true });
    }
    await syncDirectory(dirname(path));
  });
}
