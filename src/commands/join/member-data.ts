/** What this node knows of its member's past: where its data is, and whether it has ever run. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { SetupError, systemReason } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { type Cluster, membersOf } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { onPath } from '../../setup/files.ts';
import { FILES, SERVICE, STATE_DIRECTORY } from '../../setup/layout.ts';
import { readIfPresent } from '../../setup/plan.ts';
import { dataDirectoryOf } from '../../setup/member-files.ts';

/** The names in a directory; none if it does not exist. */
const namesIn = (directory: string): Promise<string[]> =>
  onPath(directory, () =>
    readdir(directory).catch((error: unknown) => {
      if (['ENOENT', 'ENOTDIR'].includes(systemReason(error).code)) return [];
      throw error;
    }),
  );

/** etcd, too, takes a member without a write-ahead log for a new one. */
export const hasLog = async (walDirectory: string): Promise<boolean> =>
  (await namesIn(walDirectory)).some((name) => name.endsWith('.wal'));

/** The last value of a variable in an EnvironmentFile of systemd; undefined if it is not set, or empty. */
function variableIn(file: Buffer | undefined, name: string): string | undefined {
  const lines = (file?.toString() ?? '').matchAll(new RegExp(`^\\s*${name}[ \\t]*=(.*)`, 'gm'));
  const value = [...lines]
    .at(-1)?.[1]
    ?.trim()
    .replace(/^(["'])(.*)\1$/, '$2');
  return value === '' ? undefined : value;
}

/**
 * The directory of the member's write-ahead log, which local.env can move.
 * @throws {SetupError} when the node has data that the member must not start on, or would not find
 */
export async function findWalDirectory(bundle: Bundle): Promise<string> {
  const local = await readIfPresent(FILES.localSettings);
  const standard = dataDirectoryOf(bundle);
  const data = resolve('/', variableIn(local, 'ETCD_DATA_DIR') ?? standard);
  const wal = resolve('/', variableIn(local, 'ETCD_WAL_DIR') ?? `${data}/member/wal`);
  const inTheWay = (path: string, away: string): SetupError =>
    new SetupError(
      'join-other-data',
      `${quote(path)} holds the data of another etcd cluster or member`,
      `use the bundle of that cluster, or run systemctl stop ${SERVICE} and move ${away} away`,
    );

  for (const name of await namesIn(STATE_DIRECTORY)) {
    const path = `${STATE_DIRECTORY}/${name}`;
    if (path === data || path === standard) continue;
    // A start that failed leaves a database without a log, unless the log is kept elsewhere.
    const hasOuterLog = !wal.startsWith(`${data}/`) && existsSync(`${path}/member`) && (await hasLog(wal));
    if (hasOuterLog || (await hasLog(`${path}/member/wal`))) throw inTheWay(path, STATE_DIRECTORY);
  }
  if (await hasLog(wal)) {
    if (!existsSync(`${data}/member`)) throw inTheWay(wal, 'it');
    return wal;
  }
  for (const unused of [`${data}/member/wal`, `${standard}/member/wal`])
    if (await hasLog(unused))
      throw new SetupError(
        'join-other-data',
        `${FILES.localSettings} puts the member's log into ${quote(wal)}, and it is in ${quote(unused)}`,
        `correct that file, or run systemctl stop ${SERVICE} and move the data`,
      );
  return wal;
}

/**
 * Whether this node shows that its member has been in the cluster. It may have voted then, and so must not start again
 * without its data.
 * @param installed this cluster as of the last complete `join`
 */
export async function hasBeenMember(bundle: Bundle, installed: Cluster | undefined): Promise<boolean> {
  const bootstrap = await readIfPresent(FILES.bootstrap);
  if (
    variableIn(bootstrap, 'ETCD_INITIAL_CLUSTER_TOKEN') === bundle.cluster.token &&
    variableIn(bootstrap, 'ETCD_INITIAL_CLUSTER_STATE') === 'existing'
  )
    return true;
  // The only trace that release 1.2 leaves. A node that became a member later was not one in that list.
  if (installed !== undefined && membersOf(installed).some(({ name }) => name === bundle.node.name))
    return true;
  return (await findDataAside(bundle)) !== undefined;
}

/** The latest directory into which `leave` has moved the data of this member. */
export async function findDataAside(bundle: Bundle): Promise<string | undefined> {
  const [parent, own] = [dirname(STATE_DIRECTORY), basename(dataDirectoryOf(bundle))];
  return (await namesIn(parent))
    .map((name) => `${parent}/${name}`)
    .sort()
    .findLast((path) => path.startsWith(`${STATE_DIRECTORY}.`) && existsSync(`${path}/${own}/member`));
}
