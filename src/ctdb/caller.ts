import { readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';

/** CTDB's recovery daemon, as the parent of this process. */
export interface Recoverd {
  /** Its pid in /proc. */
  readonly pid: number;
  /**
   * The environment in which `ctdb` talks to this CTDB and to no other: the inherited one, with its CTDB_BASE and
   * CTDB_SOCKET, and with the programs of the same installation first in PATH. The default socket is compiled into them.
   */
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Finds out whether CTDB started this helper in an election. Undefined for any other parent, such as a shell, or ctdbd
 * itself, which checks the lock at the end of each recovery (samba, ctdb/server/ctdb_recover.c).
 */
export function findRecoverd(env: NodeJS.ProcessEnv): Recoverd | undefined {
  try {
    // Not `process.ppid`: /proc can belong to another pid namespace.
    const pid = Number(/^PPid:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1]);
    if (readFileSync(`/proc/${pid}/comm`, 'latin1') !== 'ctdb_recoverd\n') return undefined;
    return { pid, env: { ...env, PATH: `${toolDirectoryOf(pid)}:${env['PATH'] ?? '/usr/bin:/bin'}` } };
  } catch {
    return undefined;
  }
}

/** PREFIX/bin for a process that runs PREFIX/sbin/ctdbd. */
function toolDirectoryOf(pid: number): string {
  try {
    return join(readlinkSync(`/proc/${pid}/exe`), '../../bin');
  } catch {
    return '/usr/bin';
  }
}
