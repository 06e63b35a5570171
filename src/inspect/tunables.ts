import { readdir } from 'node:fs/promises';
import { FileError, readFileInTime } from '../base/read-file.ts';
import { ctdbFile, type Environment } from '../ctdb/paths.ts';
import { parseTunables, type Tunables } from '../ctdb/tunables.ts';

const LARGEST_FILE_BYTES = 65_536;

/** The tunables that ctdbd would start with (ctdb-tunables(7)). Undefined when a file cannot be read. */
export async function readTunablesFiles(env: Environment): Promise<Tunables | undefined> {
  const names = await readdir(ctdbFile(env, 'tunables.d')).catch(() => []);
  const more = names.filter((name) => name.endsWith('.tunables')).map((name) => `tunables.d/${name}`);
  const texts: string[] = [];
  for (const name of ['ctdb.tunables', ...more.sort()]) {
    try {
      texts.push((await readFileInTime(ctdbFile(env, name), LARGEST_FILE_BYTES)).bytes.toString());
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      if (error.why !== 'absent') return undefined;
    }
  }
  return parseTunables(texts.join('\n'));
}
