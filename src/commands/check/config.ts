import { stat } from 'node:fs/promises';
import { ConfigError, SetupError } from '../../base/errors.ts';
import type { Config } from '../../config/config.ts';
import { type ConfigChoice, loadConfig } from '../../config/loader.ts';
import { ctdbFile } from '../../ctdb/paths.ts';
import { findLockName, nameInSmbConf } from '../../config/lock-name.ts';
import { shellWord } from '../../base/shell-word.ts';
import { timingOf } from '../../config/timing.ts';
import { lockDirectory } from '../../lock/lock-key.ts';
import type { CommandContext } from '../context.ts';
import { explainRefusal } from './config-advice.ts';
import type { CheckReport } from './report.ts';

/** The configuration, and the lock that it names. */
export interface CheckedConfig {
  readonly config: Config;
  readonly name: string;
  readonly directory: string;
}

// In seconds. etcd looks for ended leases every 500 ms and revokes them through raft. Together this takes less than a
// second in a healthy cluster.
const EXPIRY_LAG_S = 1;

/**
 * Reads the configuration and finds the name of the lock. Returns undefined when that fails; the failure has then been
 * reported.
 */
export async function checkConfig(
  choice: Omit<ConfigChoice, 'verbosity'>,
  context: CommandContext,
  report: CheckReport,
): Promise<CheckedConfig | undefined> {
  const args = { ...choice, verbosity: 0 } as const;
  let loaded;
  try {
    loaded = await loadConfig(args, ctdbFile(context.env, 'etcd'));
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const [text, remedy] = explainRefusal(error);
    report.add({ verdict: 'problem', area: 'config', id: error.id, endpoint: '', text, remedy });
    return undefined;
  }
  const { config, warnings } = loaded;
  if (config.file === undefined)
    report.note(
      'config-none',
      `there is no "${ctdbFile(context.env, 'etcd')}": all keys have their defaults`,
    );
  else report.ok('config-read', `read "${config.file}"`);
  for (const { id, message: text, remedy } of warnings) {
    report.add({ verdict: 'warning', area: 'config', id, endpoint: '', text, remedy });
  }
  for (const { id, message: text } of loaded.notes)
    report.add({ verdict: 'note', area: 'config', id, endpoint: '', text, remedy: undefined });
  await checkWriters(config, report);
  checkTimes(config, report);

  try {
    const name = await findLockName(config, context.run);
    const directory = lockDirectory(config.lockPrefix, config.locksDir, name);
    report.ok('name-ok', `the lock is ${directory.slice(0, -1)}`);
    // CTDB compares a name in the lock string between the nodes.
    const [own = ''] = context.host.hostName.toUpperCase().split('.', 1);
    if (name === own && config.given.name === undefined) {
      const remedy = 'set netbios_name to one name for all nodes, and add --name to the line cluster lock';
      report.warning('name-own', `the lock has the name of this host, ${own}`, remedy);
    }
    await compareWithSamba(name, config, context, report);
    return { config, name, directory };
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    report.problem(error.id, error.message, error.remedy ?? 'set netbios_name');
    return undefined;
  }
}

/**
 * Warns about files that others can write. The helper runs as root and trusts them, so a writer could take the lock.
 */
async function checkWriters({ file, tls, login }: Config, report: CheckReport): Promise<void> {
  const paths = [file, tls.caFile, tls.certFile, tls.keyFile, tls.keyPasswordFile, login?.passwordFile];
  for (const path of new Set(paths.filter((one) => one !== undefined))) {
    const { mode, gid } = await stat(path);
    if ((mode & 0o002) !== 0 || ((mode & 0o020) !== 0 && gid !== 0))
      report.warning(
        'config-writable',
        `other users can write "${path}"`,
        `run chmod go-w ${shellWord(path)}`,
      );
  }
}

function checkTimes(config: Config, report: CheckReport): void {
  const timing = timingOf(config);
  const { ttlMs, refreshMs } = timing;
  const fencedMs = ttlMs - timing.marginMs(ttlMs);
  const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;
  report.ok(
    'times-ok',
    `lock_ttl ${seconds(ttlMs)}, refresh ${seconds(refreshMs)}: a holder cut off from etcd stops within ${seconds(fencedMs)} of its last renewal, ` +
      `a dead holder is replaced within ${seconds(ttlMs + EXPIRY_LAG_S * 1000)} plus CTDB's leader timeout`,
  );
  const sparesMs = fencedMs - refreshMs;
  if (sparesMs < 2_000) {
    report.warning(
      'times-short',
      `etcd may be silent for only ${seconds(sparesMs)} between two renewals, and its elections take 1 to 2 s`,
      'raise lock_ttl to 9 or lower refresh',
    );
  }
  if (!config.watchdog) {
    report.warning(
      'times-watchdog',
      'watchdog is off: a holder that is frozen past its lease is not killed',
      'remove watchdog = no',
    );
  }
}

/** Compares the name with testparm's, which the nodes use that set no other name. */
async function compareWithSamba(
  name: string,
  { netbiosName, given }: Config,
  context: CommandContext,
  report: CheckReport,
): Promise<void> {
  if (netbiosName === undefined && given.name === undefined) return;
  try {
    const samba = await nameInSmbConf(context.run);
    if (samba === name) return;
    if (given.name === undefined)
      report.note(
        'name-samba',
        `netbios_name is "${name}" and testparm prints "${samba}": set the same netbios_name on every node`,
      );
    else
      report.note('name-differs', `--name in the lock string is "${name}", and testparm prints "${samba}"`);
  } catch (error) {
    if (!(error instanceof SetupError)) throw error; // no Samba on this node: nothing to compare with
  }
}
