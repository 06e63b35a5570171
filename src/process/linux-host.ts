/**
 * The folder `process` is the machine below the helper: /proc, descriptors, signals, other programs, the clock of the
 * kernel, standard error, and the watchdog. It implements ports that `lock` and `base` declare. This file implements
 * `LocalHost`. Where /proc does not show what is needed, no process is called dead or ending.
 */
import { lstatSync, readdirSync, readFileSync, readlinkSync, writeSync } from 'node:fs';
import { hostname } from 'node:os';
import type { LocalHost, ProcessIdentity } from '../lock/local-host.ts';
import { parseStat, type ProcessStat, readProcess } from './process-table.ts';
import { BOOT_ID_FILE } from './procfs.ts';

const isZombie = ({ state }: ProcessStat): boolean => state === 'Z' || state === 'X';

/** The part of Node's `process` that is used. */
interface RuntimeProcess {
  readonly pid: number;
  readonly ppid: number;
  kill(pid: number, signal: 0): true;
}

/**
 * @param foreignBecause why /proc is not this process's own; no other process is then called dead
 * @param read returns the text of a file in /proc, or throws; tests pass their own
 */
export function makeLinuxHost(
  runtime: RuntimeProcess,
  foreignBecause?: string,
  read = (path: string): string => readFileSync(path, 'latin1'),
): LocalHost {
  const statOf = (process: string | number): ProcessStat | undefined =>
    parseStat(textOr('', () => read(`/proc/${process}/stat`)));

  // A kernel without time namespaces has the same time for all processes.
  const namespaces = `${namespaceOf('pid') ?? ''}/${namespaceOf('time') ?? '0'}`;
  // The start time of the main thread is that of the process. /proc/self/stat is not used, because qemu invents its
  // content, and other processes would read another value.
  const startTicks = statOf('thread-self')?.startTicks ?? 0;
  // Without namespaces, a start time or its own /proc, a process cannot be identified. The boot ID is then empty and
  // matches nothing. So such a holder is never reclaimed, and such a contender reclaims nothing.
  const isKnown = foreignBecause === undefined && !namespaces.startsWith('/') && startTicks > 0;
  const self: ProcessIdentity = {
    bootId: isKnown ? textOr('', () => read(BOOT_ID_FILE)) : '',
    namespaces,
    pid: runtime.pid,
    startTicks,
  };

  /** True when `other` is in the same namespaces, so that its pid names the same process here. */
  const isNeighbor = (other: ProcessIdentity): boolean =>
    self.bootId !== '' &&
    other.bootId === self.bootId &&
    other.namespaces === self.namespaces &&
    Number.isInteger(other.pid) &&
    other.pid > 0 &&
    other.startTicks > 0;

  const exists = (pid: number): boolean => {
    try {
      return runtime.kill(pid, 0);
    } catch (error) {
      return !(error instanceof Error && 'code' in error && error.code === 'ESRCH');
    }
  };

  return {
    self,
    hostName: hostname(),
    parentPid: () => runtime.ppid,
    readsAnswer: (pid) => foreignBecause === undefined && readsStdout(pid),
    isDead(other) {
      if (!isNeighbor(other)) return false;
      if (!exists(other.pid)) return true;
      const stat = statOf(other.pid);
      if (stat === undefined) return false;
      if (stat.startTicks !== other.startTicks) return true;
      // A zombie that is the last thread of its process has closed all its files.
      return isZombie(stat) && stat.threads <= 1;
    },
    isEnding(other) {
      const stat = isNeighbor(other) ? statOf(other.pid) : undefined;
      if (stat?.startTicks !== other.startTicks) return false;
      return isZombie(stat) ? stat.threads > 1 : stat.isExiting;
    },
  };
}

function textOr<Otherwise>(otherwise: Otherwise, read: () => string): string | Otherwise {
  try {
    return read().trim();
  } catch {
    return otherwise;
  }
}

/** The inode number of a namespace; undefined when the kernel has no such namespaces, or /proc does not show them. */
function namespaceOf(type: string): string | undefined {
  return /\d+/.exec(textOr('', () => readlinkSync(`/proc/self/ns/${type}`)))?.[0];
}

/** True when process `pid` has the other end of this process's stdout open. */
function readsStdout(pid: number): boolean {
  try {
    const stdout = readlinkSync('/proc/self/fd/1');
    if (stdout.startsWith('socket:')) {
      // /proc does not show who has the other end of a socket. That it is open is not enough, because a child of a dead
      // ctdbd can still have it. So the process has to be ctdbd too.
      writeSync(1, ''); // sends nothing, and throws EPIPE when the other end is closed
      return readProcess(pid)?.name === 'ctdbd';
    }
    // The mode of the link shows whether a descriptor was opened for reading (proc(5)). A shell as PID 1 can have the
    // write end.
    return readdirSync(`/proc/${pid}/fd`).some((fd) => {
      const path = `/proc/${pid}/fd/${fd}`;
      const target = textOr('', () => readlinkSync(path));
      return stdout.startsWith('pipe:') && target === stdout && (lstatSync(path).mode & 0o400) !== 0;
    });
  } catch {
    return false;
  }
}
