/** Which shares write to which mounts of GlusterFS. This asks the storage, so it is only for a command that a person runs. */
import { outputOf, type RunCommand } from '../../base/command.ts';
import { errorText } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { type Mount, type Mounts, readMounts, usedBy, visibleOf } from './mounts.ts';
import { readWritableShares } from './shares.ts';

/** One process `glusterfs`. It serves a mount, and all bind mounts of it. */
export interface GlusterClient {
  readonly volume: string;
  /** The first one, as `HOST:PATH`. It tells the volume from one of the same name in another pool. */
  readonly brick: string;
  readonly hasWriteBehind: boolean;
  readonly points: readonly string[];
}

export interface ShareOnGluster {
  readonly share: string;
  readonly isSynced: boolean;
  /** Or a clause that says why it is unknown. */
  readonly client: GlusterClient | string;
  /** Why it is not certain that the share lies there. */
  readonly doubt?: string | undefined;
}

const TIMEOUT_MS = 3_000;

// The client's graph has a section `volume NAME` for each translator, with its type and its options. With many bricks, the
// whole is too long. `pass-through` changes only with a new graph, so the value there is the one in force.
const VOLFILE_PROGRAM = `$1 == "volume" { name = $2 }
$1 == "type" { type = $2 }
type == "protocol/client" && (client == "" || client == name) {
  client = name
  if ($2 == "remote-host") host = $3
  if ($2 == "remote-subvolume") path = $3
}
$2 == "performance/write-behind" { cache = "on" }
type == "performance/write-behind" && $2 == "pass-through" && tolower($3) ~ /^(1|on|yes|true|enable)$/ { cache = "" }
END { print client, host ":" path, cache }`;

/**
 * Another process reads: while the storage is out of reach, not even SIGKILL ends its wait.
 * @param mounts all of one device
 */
async function readClient(mounts: readonly Mount[], run: RunCommand): Promise<GlusterClient | string> {
  const points = mounts.map(({ point }) => point);
  const whole = mounts.find(({ root }) => root === '/');
  if (whole === undefined) return `${quote(points[0] ?? '')} is a bind mount of a part of its volume`;
  const volfile = `${whole.point}/.meta/graphs/active/volfile`;
  const outcome = await run('awk', [VOLFILE_PROGRAM, volfile], TIMEOUT_MS);
  if (outcome.kind === 'timeout') return `${quote(whole.point)} does not answer`;
  const [, volume, brick = '', cache] = /^(\S+)-client-\d+ (\S+)( on)?$/.exec(outputOf(outcome) ?? '') ?? [];
  if (volume === undefined) return `cannot read ${quote(volfile)}`;
  return { volume, brick, hasWriteBehind: cache !== undefined, points };
}

/** One entry for each share that takes writes, and each client that it writes through. */
export async function findSharesOnGluster(run: RunCommand, mountinfo?: string): Promise<ShareOnGluster[]> {
  let mounts: Mounts;
  try {
    mounts = visibleOf(await readMounts(mountinfo));
  } catch (error) {
    return [{ share: '', isSynced: false, client: errorText(error) }];
  }
  const gluster = [...mounts.values()].reverse().filter(({ type }) => type === 'fuse.glusterfs');
  const writable = gluster.filter(({ isReadOnly }) => !isReadOnly);
  if (writable.length === 0) return [];

  const clients = new Map<string, Promise<GlusterClient | string>>();
  const readDevice = (device: string): Promise<GlusterClient | string> =>
    readClient(
      gluster.filter((mount) => mount.device === device),
      run,
    );
  const placed = (share: Omit<ShareOnGluster, 'client'>, on: Mount[]): Promise<ShareOnGluster>[] =>
    [...new Set(on.map(({ device }) => device))].map(async (device) => ({
      ...share,
      client: await clients.getOrInsertComputed(device, readDevice),
    }));

  const shares = await readWritableShares(run);
  if (typeof shares === 'string')
    return Promise.all(placed({ share: '', isSynced: false, doubt: shares }, writable));
  return Promise.all(
    shares.flatMap(({ path, ...share }) =>
      path.startsWith('/')
        ? placed(share, writable.filter(usedBy(path, mounts)))
        : placed({ ...share, doubt: `the path of [${share.share}] is ${quote(path)}` }, writable),
    ),
  );
}
