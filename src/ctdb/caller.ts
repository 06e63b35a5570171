/** Finds the ctdbd that a process belongs to, and its socket. It asks only the kernel, so it works while ctdbd hangs. */
import { readFileSync, readlinkSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { openFilesOf, readProcess } from '../process/process-table.ts';

/** The name of CTDB's recovery daemon, a child of ctdbd. It starts the helper in an election. */
export const RECOVERD = 'ctdb_recoverd';

/** CTDB, as the parent of a helper. */
export interface Caller {
  /** Its pid in /proc. */
  readonly ctdbdPid: number;
  /** False for the check that ctdbd makes at the end of each recovery (samba, ctdb/server/ctdb_recover.c). */
  readonly isElection: boolean;
  /**
   * The environment in which `ctdb` talks to this CTDB and to no other: the inherited one, with its CTDB_BASE and
   * CTDB_SOCKET, and with the programs of the same installation first in PATH. The default socket is compiled into them.
   */
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Undefined unless the parent is ctdbd or its recovery daemon.
 * @param parentPid by default not `process.ppid`, because /proc can belong to another pid namespace
 */
export function findCaller(
  env: NodeJS.ProcessEnv,
  parentPid = readProcess('self')?.parentPid,
): Caller | undefined {
  const parent = parentPid === undefined ? undefined : readProcess(parentPid);
  const isElection = parent?.name === RECOVERD;
  if (parent === undefined || (!isElection && parent.name !== 'ctdbd')) return undefined;
  return {
    ctdbdPid: isElection ? parent.parentPid : parent.pid,
    isElection,
    env: { ...env, PATH: `${toolDirectoryOf(parent.pid)}:${env['PATH'] ?? '/usr/bin:/bin'}` },
  };
}

/** PREFIX/bin for a process that runs PREFIX/sbin/ctdbd. */
function toolDirectoryOf(pid: number): string {
  try {
    return join(readlinkSync(`/proc/${pid}/exe`), '../../bin');
  } catch {
    return '/usr/bin';
  }
}

/**
 * The path of the one Unix socket on which ctdbd listens, whatever its prefix and CTDB_SOCKET are.
 * @throws when it has none, or /proc does not show it
 */
export function socketOf(ctdbdPid: number): string {
  const open = new Set(openFilesOf(ctdbdPid).map(({ target }) => target));
  // The flag 00010000 marks a socket that listens (proc_net(5)).
  const listening = /^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+) (\/.*)$/gm;
  for (const [, inode = '', path] of readFileSync(`/proc/${ctdbdPid}/net/unix`, 'utf8').matchAll(listening))
    if (path !== undefined && open.has(`socket:[${inode}]`)) return path;
  throw new Error(`process ${ctdbdPid} listens on no socket`);
}

/**
 * The place for a file about one ctdbd. `ctdbd` differs for each start, also where the pid is always the same.
 * @throws as `socketOf` does
 */
export function besideSocket(
  ctdbdPid: number,
  name: string,
): { readonly path: string; readonly ctdbd: string } {
  const socket = socketOf(ctdbdPid);
  return { path: join(dirname(socket), name), ctdbd: `${ctdbdPid} ${statSync(socket).mtimeMs}` };
}
