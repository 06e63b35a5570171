/** Which mounts have the files of a share. It asks no cluster file system, because one that hangs would stop this process. */
import { readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

export interface Mount {
  readonly device: string;
  /** The directory of the file system that it shows: `/`, unless it is a bind mount of a subdirectory. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  /** By its own options, or by those of its superblock. */
  readonly isReadOnly: boolean;
}

/** By their points. A site with a dataset for each user has thousands. */
export type Mounts = ReadonlyMap<string, Mount>;

const LOCAL_TYPE = /^(ext\d|xfs|btrfs|zfs|tmpfs|overlay)$/;
// Linux's own limit for one path.
const MOST_LINKS = 40;

const unescaped = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));

const mountAt = (path: string, mounts: Mounts): Mount | undefined =>
  mounts.get(path) ?? (path === dirname(path) ? undefined : mountAt(dirname(path), mounts));

/** All mounts of this process, in the order of proc_pid_mountinfo(5). */
export async function readMounts(mountinfo = '/proc/self/mountinfo'): Promise<Mount[]> {
  const text = await readFile(mountinfo, 'utf8');
  return [...text.matchAll(/^\S+ \S+ (\S+) (\S+) (\S+) (r[ow]).*? - (\S+) \S* (r[ow])/gm)].map(
    ([, device = '', root = '', point = '', own, type = '', superblock]) => ({
      device,
      root,
      point: unescaped(point),
      type,
      isReadOnly: own === 'ro' || superblock === 'ro',
    }),
  );
}

/** Those that no other hides. Each mount hides the earlier ones at and below its point. */
export function visibleOf(all: readonly Mount[]): Mounts {
  const seen = new Map<string, Mount>();
  for (const mount of all.toReversed())
    if (mountAt(mount.point, seen) === undefined) seen.set(mount.point, mount);
  return seen;
}

function targetOf(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined; // no link, or one that smbd cannot follow either
  }
}

/** Like realpath(3), up to the first file system that is not local. */
function followLinks(path: string, mounts: Mounts): string {
  const names = path.split('/');
  let [reached, links] = ['/', 0];
  while (names.length > 0 && links < MOST_LINKS) {
    reached = join(reached, names.shift() ?? '');
    const mount = mountAt(reached, mounts);
    if (mount !== undefined && mount.point !== '/' && !LOCAL_TYPE.test(mount.type)) break;
    const target = targetOf(reached);
    if (target === undefined) continue;
    links += 1;
    reached = target.startsWith('/') ? '/' : dirname(reached);
    names.unshift(...target.split('/'));
  }
  return join(reached, ...names);
}

/** Tells the mount that has this absolute path of smb.conf, and those below it. A variable such as `%U` stands for any name. */
export function usedBy(path: string, mounts: Mounts): (mount: Mount) => boolean {
  const [, fixed = path, start = ''] = /^([^%]*\/)([^%/]*)%/.exec(path) ?? [];
  const directory = followLinks(fixed, mounts);
  const [own, below] = [mountAt(directory, mounts), join(directory, '/') + start];
  return (mount) => mount === own || mount.point.startsWith(below);
}
