/** The shares on a mount of GlusterFS that caches writes. This asks the storage, so it is only for a command that a person runs. */
import { outputOf, type RunCommand } from '../../base/command.ts';
import { errorText } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { type Mount, type Mounts, readMounts, usedBy, visibleOf } from './mounts.ts';
import { readShares } from './shares.ts';

export interface WriteBehind {
  readonly caching: readonly { readonly share: string; readonly volume: string }[];
  /** Why there may be more. */
  readonly unknown?: string | undefined;
}

/** With neither, write-behind is off. */
interface Cache {
  readonly volume?: string;
  readonly unknown?: string;
}

const TIMEOUT_MS = 3_000;

// The client's graph has `volume NAME-write-behind`, and its type in the next line. With many bricks, the whole is too long.
const VOLFILE_PROGRAM = `$1 == "volume" { name = $2 }
$2 == "performance/write-behind" { print name }
END { exit name == "" }`;

/** Another process reads: while the storage is out of reach, not even SIGKILL ends its wait. */
async function readCache(
  { device, point }: Mount,
  mounts: readonly Mount[],
  run: RunCommand,
): Promise<Cache> {
  const whole = mounts.find((one) => one.device === device && one.root === '/');
  if (whole === undefined) return { unknown: `${quote(point)} is a bind mount of a part of its volume` };
  const volfile = `${whole.point}/.meta/graphs/active/volfile`;
  const outcome = await run('awk', [VOLFILE_PROGRAM, volfile], TIMEOUT_MS);
  if (outcome.kind === 'timeout') return { unknown: `${quote(whole.point)} does not answer` };
  const name = outputOf(outcome);
  if (name === undefined) return { unknown: `cannot read ${quote(volfile)}` };
  return name === '' ? {} : { volume: name.replace(/-write-behind$/, '') };
}

export async function inspectWriteBehind(run: RunCommand, mountinfo?: string): Promise<WriteBehind> {
  let mounts: Mounts;
  try {
    mounts = visibleOf(await readMounts(mountinfo));
  } catch (error) {
    return { caching: [], unknown: errorText(error) };
  }
  const gluster = [...mounts.values()].reverse().filter(({ type }) => type === 'fuse.glusterfs');
  if (gluster.length === 0) return { caching: [] };
  const [shares, caches] = await Promise.all([
    readShares(run, 'path =|sync always|strict sync'),
    Promise.all(gluster.map(async (mount) => ({ mount, ...(await readCache(mount, gluster, run)) }))),
  ]);
  // Without such a mount, the shares do not matter.
  const doubtful = caches.filter(({ volume, unknown }) => (volume ?? unknown) !== undefined);
  if (doubtful.length === 0) return { caching: [] };
  if (typeof shares === 'string') return { caching: [], unknown: shares };

  const found = shares.flatMap(({ share, modules, valueOf }): (Cache & { share: string })[] => {
    const path = valueOf('path') ?? '';
    const hasMount = path !== '' && !modules.some((one) => /^(glusterfs|ceph|ceph_new)$/.test(one));
    const isSynced = valueOf('sync always') === 'Yes' && valueOf('strict sync') !== 'No';
    if (share === 'global' || !hasMount || isSynced) return [];
    if (!path.startsWith('/')) return [{ share, unknown: `the path of [${share}] is ${quote(path)}` }];
    const isUsed = usedBy(path, mounts);
    return doubtful.filter(({ mount }) => isUsed(mount)).map((cache) => ({ share, ...cache }));
  });
  return {
    caching: found.flatMap(({ share, volume }) => (volume === undefined ? [] : { share, volume })),
    unknown: found.find(({ unknown }) => unknown !== undefined)?.unknown,
  };
}
