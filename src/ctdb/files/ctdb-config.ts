import type { RunCommand } from '../../base/command.ts';

const TIMEOUT_MS = 3_000;

// CTDB has the program since 4.9, in a directory that depends on the distribution. Only in its test mode does CTDB read
// its files in another directory than its own (samba, ctdb/common/path.c).
const CTDB_CONFIG = `[ -n "$CTDB_ETCDIR" ] || [ "\${CTDB_BASE:-/etc/ctdb}" = /etc/ctdb ] || export CTDB_TEST_MODE=yes
PATH=$PATH$(printf ':%s' /usr/libexec/ctdb /usr/lib/*/ctdb /usr/lib*/ctdb /usr/local/libexec/ctdb)
exec ctdb-config "$@"`;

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
