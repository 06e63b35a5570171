import { readdir } from 'node:fs/promises';
import type { RunCommand } from '../base/command.ts';
import { systemReason } from '../base/errors.ts';
import { FileError, readFileInTime } from '../base/read-file.ts';
import { ctdbFile, type Environment } from './files/paths.ts';
import { DEFAULT_TUNABLES, parseTunables, type Tunables } from './tool/tunables.ts';
import { ctdbVersion, isBefore } from './tool/version.ts';

const LARGEST_FILE_BYTES = 65_536;

/**
 * The tunables that ctdbd would start with (ctdb-tunables(7)). Undefined when a file cannot be read, and when it depends on
 * a version that CTDB does not tell.
 */
export async function readTunablesFiles(run: RunCommand, env: Environment): Promise<Tunables | undefined> {
  const [version, more] = await Promise.all([ctdbVersion(run), listDirectory(env)]);
  const hasDirectory = version === undefined || !isBefore(version, '4.23');
  if (hasDirectory && (more === undefined || (more.length > 0 && version === undefined))) return undefined;
  const isLenient = version !== undefined && isBefore(version, '4.17');
  let tunables: Tunables = DEFAULT_TUNABLES;
  for (const name of ['ctdb.tunables', ...((hasDirectory && more) || [])]) {
    try {
      const { bytes } = await readFileInTime(ctdbFile(env, name), LARGEST_FILE_BYTES);
      tunables = parseTunables(bytes.toString('latin1'), tunables, isLenient);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      if (error.why !== 'absent') return undefined;
    }
  }
  return tunables;
}

/** The files in tunables.d, in the order in which they are read; undefined when the directory cannot be read. */
async function listDirectory(env: Environment): Promise<string[] | undefined> {
  const names = await readdir(ctdbFile(env, 'tunables.d')).catch((error: unknown) =>
    systemReason(error).code === 'ENOENT' ? [] : undefined,
  );
  return names
    ?.filter((name) => /^[^.].*\.tunables$/.test(name))
    .map((name) => `tunables.d/${name}`)
    .sort();
}
