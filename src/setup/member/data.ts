/** What this node knows of its member's past: where its data is, and whether it has ever run. */
import { existsSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { type Paste, paste } from '../../base/diagnostic.ts';
import { SetupError, systemReason } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { shellWord } from '../../base/shell-word.ts';
import { type Cluster, membersOf } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { onPath } from '../node/files.ts';
import { FILES, SERVICE, STATE_DIRECTORY } from '../node/layout.ts';
import { readIfPresent } from '../node/read.ts';
import { dataDirectoryOf, dataPrefixOf } from './files.ts';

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
export function variableIn(file: Buffer | undefined, name: string): string | undefined {
  const lines = (file?.toString() ?? '').matchAll(new RegExp(`^\\s*${name}[ \\t]*=(.*)`, 'gm'));
  const value = [...lines]
    .at(-1)?.[1]
    ?.trim()
    .replace(/^(["'])(.*)\1$/, '$2');
  return value === '' ? undefined : value;
}

/** A value of etcd.env, as the last `join` has written it. */
export const readSetting = async (name: string): Promise<string | undefined> =>
  variableIn(await readIfPresent(FILES.settings), name);

/** The member's directories. */
export interface DataPlace {
  readonly data: string;
  /** That of its write-ahead log. */
  readonly wal: string;
}

/** @param standard the data directory, unless local.env moves it */
export async function findDataPlace(standard: string): Promise<DataPlace> {
  const local = await readIfPresent(FILES.localSettings);
  const data = resolve('/', variableIn(local, 'ETCD_DATA_DIR') ?? standard);
  return { data, wal: resolve('/', variableIn(local, 'ETCD_WAL_DIR') ?? `${data}/member/wal`) };
}

/** The directories that etcd makes itself. None is a mount point, so each can be renamed. */
export const partsOf = ({ data, wal }: DataPlace): string[] =>
  wal.startsWith(`${data}/member/`) ? [`${data}/member`] : [`${data}/member`, wal];

/** What `leave` renames a part to, but for the time. The name says whose data it is. */
export const asidePrefixOf = (part: string, standard: string): string => `${part}.${basename(standard)}.`;

/** The commands that make the member one without data. */
export const discardCommand = (place: DataPlace): Paste =>
  paste(
    [
      `systemctl stop ${SERVICE}`,
      ...partsOf(place).map((part) => `mv -T ${shellWord(part)} ${shellWord(part)}.$(date +%s)`),
    ].join(' && '),
  );

/** Each file of the log begins with the IDs of member and cluster, the latter as field 2 (etcd, etcdserverpb.Metadata). */
async function isLogOf({ id }: Cluster, wal: string): Promise<boolean> {
  const field = [0x10];
  let rest = BigInt(id);
  for (; rest >= 128n; rest >>= 7n) field.push(Number(rest & 127n) | 128);
  const path = `${wal}/${(await namesIn(wal)).findLast((name) => name.endsWith('.wal')) ?? ''}`;
  await using file = await onPath(path, () => open(path));
  return (await file.read(Buffer.alloc(128))).buffer.includes(Buffer.from([...field, Number(rest)]));
}

/** The settings of the last `join` say whose data this machine has, also where local.env has moved it. */
async function refuseClone(bundle: Bundle): Promise<void> {
  const prefix = dataPrefixOf(bundle.cluster);
  const joined = (await readSetting('ETCD_DATA_DIR')) ?? '';
  if (!joined.startsWith(prefix) || joined === dataDirectoryOf(bundle)) return;
  const { data, wal } = await findDataPlace(joined);
  if (await hasLog(wal))
    throw new SetupError(
      'join-other-data',
      `${quote(data)} holds the data of this cluster's member at ${joined.slice(prefix.length)}, and the bundle is for ${bundle.node.address}`,
      'if this machine is a clone of that node, or has a new address, run ctdb_etcd_lock leave here, and repeat join',
    );
}

/** @throws {SetupError} when the node has data that the member must not start on, or would not find */
export async function checkDataPlace(bundle: Bundle): Promise<DataPlace> {
  const standard = dataDirectoryOf(bundle);
  await refuseClone(bundle);
  const place = await findDataPlace(standard);
  const { data, wal } = place;
  const inTheWay = (path: string): SetupError =>
    new SetupError(
      'join-other-data',
      `${quote(path)} holds the data of another etcd cluster or member than the bundle's`,
      'init makes a new cluster in each new directory, so use the directory that this node was set up from; to give that cluster up on all nodes, see "Start over" in the manual',
    );

  for (const name of await namesIn(STATE_DIRECTORY)) {
    const path = `${STATE_DIRECTORY}/${name}`;
    if (path === data || path === standard) continue;
    // A start that failed leaves a database without a log, unless the log is kept elsewhere.
    const hasOuterLog = !wal.startsWith(`${data}/`) && existsSync(`${path}/member`) && (await hasLog(wal));
    if (hasOuterLog || (await hasLog(`${path}/member/wal`))) throw inTheWay(path);
  }
  if (await hasLog(wal)) {
    if (!existsSync(`${data}/member`))
      throw new SetupError(
        'join-other-data',
        `${quote(wal)} holds a log, and ${quote(data)} lacks the rest of that member's data`,
        'bring the rest back, or move the log away',
      );
    // Only the name of the standard directory says whose data it is.
    if (data !== standard && !(await isLogOf(bundle.cluster, wal))) throw inTheWay(data);
    return place;
  }
  for (const unused of [`${data}/member/wal`, `${standard}/member/wal`])
    if (await hasLog(unused))
      throw new SetupError(
        'join-other-data',
        `${FILES.localSettings} puts the member's log into ${quote(wal)}, and it is in ${quote(unused)}`,
        ['correct that file, or run', paste(`systemctl stop ${SERVICE}`), 'and move the data'],
      );
  return place;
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
  // The only trace in set-up format 1. A node that became a member later was not one in that list.
  if (installed !== undefined && membersOf(installed).some(({ name }) => name === bundle.node.name))
    return true;
  return (await findWayBack(bundle)) !== undefined;
}

/** The paths that begin with `prefix`, the latest first. */
const latestWith = async (prefix: string): Promise<string[]> =>
  (await namesIn(dirname(prefix)))
    .map((name) => `${dirname(prefix)}/${name}`)
    .filter((path) => path.startsWith(prefix))
    .sort()
    .reverse();

/** The command that brings back the data of this member, if `leave` has moved it aside. */
export async function findWayBack(bundle: Bundle): Promise<string | undefined> {
  const standard = dataDirectoryOf(bundle);
  const moves = [];
  for (const part of partsOf(await findDataPlace(standard))) {
    const [aside] = await latestWith(asidePrefixOf(part, standard));
    if (aside !== undefined) moves.push(`mv -T ${shellWord(aside)} ${shellWord(part)}`);
  }
  if (moves.length > 0) return moves.join(' && ');
  const whole = (await latestWith(`${STATE_DIRECTORY}.`)).find((path) =>
    existsSync(`${path}/${basename(standard)}/member`),
  );
  return whole && `mv -T ${shellWord(whole)} ${STATE_DIRECTORY}`;
}
