import { readFileSync, readlinkSync } from 'node:fs';
import type { Log } from '../base/log.ts';

/**
 * Which parts of /proc can be used. In a container, /proc can belong to another pid namespace (`unshare -p` without
 * `--mount-proc`, `nsenter -p`, a mounted /proc of the host). Single files can come from lxcfs, a FUSE program that can
 * hang, and that counts the uptime from the start of the container. systemd's `ProcSubset=pid` hides all but the
 * processes.
 */
export interface Procfs {
  /** Why /proc/PID is not the process with that pid here, as a clause; undefined when it is. */
  readonly foreignBecause: string | undefined;
  /** Why the boot ID, which is part of a process's identity, cannot be read; undefined when it can. */
  readonly noBootIdBecause: string | undefined;
  /** Why /proc/uptime is not the kernel's clock, as a clause; undefined when it is. */
  readonly noUptimeBecause: string | undefined;
}

/** The calls that are used. Tests pass their own. */
export interface ProcfsAccess {
  readonly readlink: (path: string) => string;
  readonly read: (path: string) => string;
}

const REAL: ProcfsAccess = {
  readlink: (path) => readlinkSync(path),
  read: (path) => readFileSync(path, 'latin1'),
};

const NO_PROC = '/proc does not show this process';
const SUBSET = '/proc is mounted with subset=pid';

export const BOOT_ID_FILE = '/proc/sys/kernel/random/boot_id';

/** Checks /proc once. Opens no file that a program outside the kernel may serve. */
export function inspectProcfs(pid: number, { readlink, read } = REAL): Procfs {
  try {
    const self = readlink('/proc/self');
    // The line has one pid for each namespace, from that of /proc down to the process's own. The first pid can equal the
    // own one by chance, so the count matters too.
    const pids = /^NSpid:\s*(.*)$/m.exec(read('/proc/self/status'))?.[1]?.trim().split(/\s+/) ?? [self];
    const isOwn = self === String(pid) && pids.length === 1;
    const mountinfo = read('/proc/self/mountinfo');
    const hiddenBecause = isSubset(mountinfo) ? SUBSET : undefined;
    return {
      foreignBecause: isOwn ? undefined : '/proc belongs to another pid namespace',
      noBootIdBecause: hasBootId(read) ? undefined : (hiddenBecause ?? `${BOOT_ID_FILE} cannot be read`),
      noUptimeBecause: hiddenBecause ?? mountOnUptime(mountinfo),
    };
  } catch {
    return { foreignBecause: NO_PROC, noBootIdBecause: NO_PROC, noUptimeBecause: NO_PROC };
  }
}

/**
 * A mount on /proc/uptime shows in mountinfo (proc_pid_mountinfo(5)), which the kernel makes. Opening the file, or asking
 * for its file system, would ask the program that serves it.
 */
function mountOnUptime(mountinfo: string): string | undefined {
  const type = /^(?:\S+ ){4}\/proc\/uptime .* - (\S+)/m.exec(mountinfo)?.[1];
  return type === undefined ? undefined : `${type} is mounted on /proc/uptime`;
}

/** The last mount on /proc covers the others. */
function isSubset(mountinfo: string): boolean {
  return (
    mountinfo
      .match(/^(?:\S+ ){4}\/proc .*/gm)
      ?.at(-1)
      ?.includes('subset=pid') === true
  );
}

function hasBootId(read: ProcfsAccess['read']): boolean {
  try {
    return read(BOOT_ID_FILE) !== '';
  } catch {
    return false;
  }
}

/** Warns of a /proc that cannot be used. */
export function warnOfProcfs(
  { foreignBecause, noBootIdBecause, noUptimeBecause }: Procfs,
  log: Pick<Log, 'warning'>,
): void {
  const remedyFor = (cause: string, otherwise: string): string => {
    if (cause === SUBSET) return 'set ProcSubset=all for ctdb.service';
    return cause === foreignBecause ? "in CTDB's pid namespace, run mount -t proc proc /proc" : otherwise;
  };
  const noReclaimBecause = foreignBecause ?? noBootIdBecause;
  if (noReclaimBecause !== undefined)
    log.warning(
      'warn-proc',
      `The lock of a dead holder on this host cannot be reclaimed before its lease expires (${noReclaimBecause}); ${remedyFor(noReclaimBecause, 'let CTDB read that file')}`,
    );
  if (noUptimeBecause !== undefined)
    log.warning(
      'warn-uptime',
      `The kernel's uptime is not used (${noUptimeBecause}): only the wall clock shows a suspend; ${remedyFor(noUptimeBecause, 'run umount /proc/uptime')}`,
    );
}
