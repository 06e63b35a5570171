/**
 * Finds the CTDB of this node for the commands. Its directories are compiled into its programs, so an administrator's shell
 * does not know them when Samba was built with another prefix. The helper needs none of this: ctdbd gives it CTDB_BASE.
 */
import { readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { outputOf, type RunCommand } from '../base/command.ts';
import { readFileInTime } from '../base/read-file.ts';
import { ctdbBase, type Environment } from './files/paths.ts';

export interface Installation {
  /** The environment in which the commands find the files and programs of CTDB. */
  readonly env: Environment;
  /** The CTDB_BASE of the running ctdbd, if the shell sets another one. */
  readonly overriddenBase?: string;
}

interface Daemon {
  readonly base: string;
  /** Where its `ctdb` and its `ctdb-path` are. */
  readonly path: string;
}

const TIMEOUT_MS = 3_000;
const LARGEST_ENVIRONMENT_BYTES = 262_144;

// Prints the directory of CTDB's internal programs, and the answer of its ctdb-path, for the first `ctdb` in PATH.
const LOCATE = `tool=$(command -v ctdb) && tool=$(readlink -f "$tool") || exit 1
prefix=\${tool%/*/*}
for program in "$(command -v ctdb-path)" "$prefix"/lib*/ctdb/ctdb-path "$prefix"/lib/*/ctdb/ctdb-path; do
  [ -x "$program" ] && echo "\${program%/*}" && exec "$program" "$@"
done`;

/** Asks for a path that is compiled into CTDB, such as `etcdir`. Both are undefined if CTDB has no ctdb-path, or that fails. */
export async function askCtdbPath(
  run: RunCommand,
  ...question: readonly string[]
): Promise<{ readonly programs: string | undefined; readonly answer: string | undefined }> {
  const outcome = await run('sh', ['-c', LOCATE, 'sh', ...question], TIMEOUT_MS);
  const [programs, answer] = outputOf(outcome)?.split('\n') ?? [];
  return { programs, answer };
}

/** A CTDB_BASE that the shell sets comes first, then that of the running ctdbd, then the default of the installed one. */
export async function findInstallation(
  shell: Environment,
  runIn: (env: Environment) => RunCommand,
): Promise<Installation> {
  const daemon = await findDaemon();
  if (shell['CTDB_BASE'] && ctdbBase(shell) !== daemon?.base)
    return daemon === undefined ? { env: shell } : { env: shell, overriddenBase: daemon.base };
  const env =
    daemon === undefined
      ? shell
      : { ...shell, CTDB_BASE: daemon.base, PATH: `${daemon.path}:${shell['PATH'] ?? ''}` };
  const { programs, answer: etcdir } = await askCtdbPath(runIn(env), 'etcdir');
  if (programs === undefined || etcdir === undefined) return { env };
  const path = `${env['PATH'] ?? '/usr/bin:/bin'}:${programs}`;
  return { env: { ...env, CTDB_BASE: daemon?.base ?? etcdir, CTDB_ETCDIR: etcdir, PATH: path } };
}

async function findDaemon(): Promise<Daemon | undefined> {
  for (const pid of unlessHidden(() => readdirSync('/proc')) ?? []) {
    const path = /^\d+$/.test(pid) ? unlessHidden(() => programsOfEventd(pid)) : undefined;
    if (path === undefined) continue;
    // /proc shows the environment with which a program was started. ctdbd sets CTDB_BASE later than that, and before it
    // starts ctdb-eventd (samba, ctdb/server/ctdbd.c).
    const file = await readFileInTime(`/proc/${pid}/environ`, LARGEST_ENVIRONMENT_BYTES).catch(
      () => undefined,
    );
    const variables = `\0${file?.bytes.toString() ?? ''}`;
    const base = /\0CTDB_BASE=([^\0]+)/.exec(variables)?.[1];
    // In test mode several daemons run side by side, and only the shell can say which one is meant.
    if (base !== undefined && !variables.includes('\0CTDB_TEST_MODE='))
      return { base: ctdbBase({ CTDB_BASE: base }), path };
  }
  return undefined;
}

/** The directories of CTDB's programs, if `pid` is the event daemon of this node's ctdbd. */
function programsOfEventd(pid: string): string | undefined {
  if (readFileSync(`/proc/${pid}/comm`, 'latin1') !== 'ctdb-eventd\n') return undefined;
  const parent = /^PPid:\s*(\d+)/m.exec(statusOf(pid))?.[1] ?? '0';
  const ctdbd = readlinkSync(`/proc/${parent}/exe`);
  if (!/\/ctdbd( \(deleted\))?$/.test(ctdbd) || ![pid, parent].every(isRootHere)) return undefined;
  return `${join(ctdbd, '../../bin')}:${dirname(readlinkSync(`/proc/${pid}/exe`))}`;
}

/** The name is not enough: any user can name a program ctdbd, and the paths of a container's ctdbd mean nothing here. */
function isRootHere(pid: string): boolean {
  const [ours, theirs] = [statSync('/'), statSync(`/proc/${pid}/root`)];
  return (
    /^Uid:\s*0\s+0\s/m.test(statusOf(pid)) &&
    ours.dev === theirs.dev &&
    ours.ino === theirs.ino &&
    readlinkSync(`/proc/${pid}/ns/pid`) === readlinkSync('/proc/self/ns/pid')
  );
}

function statusOf(pid: string): string {
  return readFileSync(`/proc/${pid}/status`, 'latin1');
}

/** A process can exit at any time, and only root may look into those of others. */
function unlessHidden<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
