/** What `join` has done on a machine without its record, cluster.json. It writes that last, and never with `--prepare`. */
import { asDiagnostic, DiagnosticError } from '../../base/errors.ts';
import { ctdbFile, type Environment } from '../../ctdb/files/paths.ts';
import { ADDRESS_DROP_IN, FILES, HEADER, STATE_DIRECTORY, SYSTEMD_DIRECTORY } from '../node/layout.ts';
import { readIfPresent, statIfPresent } from '../node/read.ts';
import { EDITED_FILES } from './ctdb-files.ts';
import { linesSetting, valueIn } from './settings.ts';

// A masked unit is no regular file.
const isFromJoin = async (path: string): Promise<boolean> =>
  (await statIfPresent(path))?.isFile() === true && (await readIfPresent(path))?.includes(HEADER) === true;

async function stateOf(env: Environment): Promise<'prepared' | 'lost' | undefined> {
  if ((await statIfPresent(FILES.installed)) !== undefined) return undefined;
  const [hasScript, hasUnit, hasDropIn] = await Promise.all(
    [FILES.etcdctl, FILES.unit, `${SYSTEMD_DIRECTORY}/${ADDRESS_DROP_IN}`].map(isFromJoin),
  );
  // `--prepare` writes the script before the unit, and touches nothing of CTDB. `leave` keeps an edited unit, but not its data.
  if (hasScript !== true && hasUnit === true && (await statIfPresent(STATE_DIRECTORY)) !== undefined)
    return 'lost';
  if (hasScript !== true && hasDropIn !== true) return undefined;
  const lines = linesSetting(await readIfPresent(ctdbFile(env, 'etcd')), 'cert', EDITED_FILES.etcd);
  if (lines.map(valueIn).includes(FILES.client)) return 'lost';
  return hasScript === true ? 'prepared' : undefined;
}

/**
 * Undefined with the record, and where `join` has not run. Also if a file cannot be read: the helper needs the same
 * directories, so the check of its configuration says why. An `etcd-only` machine that has lost only the record is `prepared`.
 */
export async function findUnrecorded(env: Environment): Promise<'prepared' | 'lost' | undefined> {
  const state = await stateOf(env).catch(asDiagnostic);
  return state instanceof DiagnosticError ? undefined : state;
}
