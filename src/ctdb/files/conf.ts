import type { RunCommand } from '../../base/command.ts';
import { FileError, readFileInTime } from '../../base/read-file.ts';
import { ctdbFile, type Environment } from './paths.ts';

/** What CTDB on this node reads from its configuration file. */
export interface CtdbConf {
  readonly path: string;
  /** Empty when the file is missing or cannot be read. */
  readonly text: string;
  /** Why the file cannot be read. */
  readonly unread: FileError | undefined;
  /** Why CTDB refuses the file, in its own words. It does not start then. */
  readonly refused: string | undefined;
  /** The option that sets the lock in this release of CTDB. */
  readonly option: 'cluster lock' | 'recovery lock';
  /** The value of that option; empty when CTDB runs without a lock. */
  readonly lock: string;
  /** In seconds; undefined when CTDB's program does not tell. */
  readonly leaderTimeoutS: number | undefined;
}

const LARGEST_FILE_BYTES = 65_536;
const TIMEOUT_MS = 3_000;

// CTDB has the program since 4.9, in a directory that depends on the distribution. Only in its test mode does CTDB read
// its files in another directory than its own (samba, ctdb/common/path.c).
const CTDB_CONFIG = `[ -n "$CTDB_ETCDIR" ] || [ "\${CTDB_BASE:-/etc/ctdb}" = /etc/ctdb ] || export CTDB_TEST_MODE=yes
PATH=$PATH$(printf ':%s' /usr/libexec/ctdb /usr/lib/*/ctdb /usr/lib*/ctdb /usr/local/libexec/ctdb)
exec ctdb-config "$@"`;

// The exit status for an option that this release does not have: ENOENT.
const NO_SUCH_OPTION = 2;

/** Runs `ctdb-config`, which reads ctdb.conf as this release of CTDB does. Undefined where it is not installed. */
export async function askCtdbConfig(
  run: RunCommand,
  ...args: readonly string[]
): Promise<{ readonly code: number; readonly value: string; readonly complaints: string[] } | undefined> {
  const outcome = await run('sh', ['-c', CTDB_CONFIG, 'ctdb-config', ...args], TIMEOUT_MS);
  if (outcome.kind !== 'exited') return undefined;
  const complaints = [...outcome.stderr.matchAll(/^conf: (.+)$/gm)].map(([, text = '']) => text);
  return { code: outcome.code, value: outcome.stdout.trimEnd(), complaints };
}

/** Reads CTDB's configuration on this node. */
export async function readCtdbConf(run: RunCommand, env: Environment): Promise<CtdbConf> {
  const path = ctdbFile(env, 'ctdb.conf');
  const conf = {
    path,
    text: '',
    unread: undefined,
    refused: undefined,
    option: 'cluster lock',
    lock: '',
  } as const;
  let text: string;
  try {
    text = (await readFileInTime(path, LARGEST_FILE_BYTES)).bytes.toString();
  } catch (error) {
    if (error instanceof FileError) return { ...conf, unread: error, leaderTimeoutS: undefined };
    throw error;
  }
  const [current, former, timeout] = await Promise.all(
    ['cluster lock', 'recovery lock', 'leader timeout'].map((option) =>
      askCtdbConfig(run, 'get', 'cluster', option),
    ),
  );
  if (current === undefined || former === undefined) {
    const [, lock = ''] = /^[ \t]*(?:cluster|recovery) lock[ \t]*=(.*)$/m.exec(text) ?? [];
    return { ...conf, text, lock: lock.trim(), leaderTimeoutS: undefined };
  }
  return {
    ...conf,
    text,
    refused: [current, former].find(({ code }) => code !== 0 && code !== NO_SUCH_OPTION)?.complaints.at(-1),
    option: current.code === NO_SUCH_OPTION ? 'recovery lock' : 'cluster lock',
    lock: current.value === '' ? former.value : current.value,
    leaderTimeoutS: timeout?.code === 0 ? Number(timeout.value) : undefined,
  };
}
