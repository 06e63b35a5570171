/** Other processes, from the files of /proc that the kernel serves also while a process hangs. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

export interface ProcessEntry {
  readonly pid: number;
  readonly parentPid: number;
  /** /proc/PID/comm: at most 15 characters. */
  readonly name: string;
  /** One letter of proc_pid_stat(5): `T` is stopped, `Z` has exited. */
  readonly state: string;
}

/** Undefined when there is no such process. */
export function readProcess(pid: number | 'self'): ProcessEntry | undefined {
  const stat = unlessGone(() => readFileSync(`/proc/${pid}/stat`, 'latin1')) ?? '';
  // The name may contain any character, up to the last parenthesis.
  const [, number, name, state, parent] = /^(\d+) \((.*)\) (\S) (\d+) /s.exec(stat) ?? [];
  if (name === undefined || state === undefined) return undefined;
  return { pid: Number(number), parentPid: Number(parent), name, state };
}

/** @throws when /proc cannot be listed */
export function listProcesses(): ProcessEntry[] {
  return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) && readProcess(Number(name))) || []);
}

/**
 * What a process has open: each descriptor's path in /proc, and what it links to. Empty when the process has exited.
 * @throws when this process may not look
 */
export function openFilesOf(pid: number): { readonly path: string; readonly target: string }[] {
  const read = <T>(call: () => T): T | undefined => unlessGone(call, ['ENOENT', 'ESRCH']);
  return (read(() => readdirSync(`/proc/${pid}/fd`)) ?? []).flatMap((fd) => {
    const path = `/proc/${pid}/fd/${fd}`;
    const target = read(() => readlinkSync(path));
    return target === undefined ? [] : { path, target };
  });
}

/**
 * Undefined when the process or its descriptor is gone, which can happen at any time. By default also when it is hidden:
 * SELinux and `hidepid` hide the processes of others.
 */
export function unlessGone<T>(call: () => T, codes = ['ENOENT', 'ESRCH', 'EACCES', 'EPERM']): T | undefined {
  try {
    return call();
  } catch (error) {
    if (codes.includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}
