/** What `join` puts into the files of CTDB and of the helper. What a site has tuned stays, unless `init` was given a profile. */
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import type { Cluster } from '../../bundle/cluster.ts';
import { ConfigFile } from '../../config/file.ts';
import { KEYS } from '../../config/keys.ts';
import { parseLine } from '../../config/line.ts';
import { helperConfigPath, parseLockString } from '../../ctdb/files/lock-string.ts';
import { ctdbFile, type Environment } from '../../ctdb/files/paths.ts';
import { type Profile, PROFILES } from '../../ctdb/profiles.ts';
import { readTunables } from '../../ctdb/tool/tunables.ts';
import {
  ACCEPTED_WARNINGS,
  connectionOf,
  EDITED_FILES,
  hostsOf,
  LEGACY_TUNABLES,
} from '../../setup/journal/ctdb-files.ts';
import { edit, type Journal, undo } from '../../setup/journal/journal.ts';
import { linesSetting } from '../../setup/journal/settings.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { readIfPresent } from '../../setup/node/read.ts';
import { WRITE_BEHIND_ID } from '../write-behind.ts';
import { readAsCtdbConf, readAsTunables, unreadableTunables } from './preview.ts';

/** What the content of each file depends on. */
export interface Situation {
  readonly plan: Plan;
  readonly run: RunCommand;
  readonly env: Environment;
  readonly journal: Journal;
  readonly cluster: Cluster;
  /** The cluster as the last `join` knew it. Only what has changed since is set, so local edits stay. */
  readonly installed: Cluster | undefined;
  /** Set if the administrator has chosen it since the last `join`. */
  readonly profile: Profile | undefined;
  readonly lock: string;
  /** CTDB up to 4.15. */
  readonly isLegacy: boolean;
}

/** The value of `accept_warnings`. Other lines of the file can be wrong, until `join` has replaced them. */
export function acceptedIn(config: Buffer | undefined): readonly string[] {
  const line = parseLine(linesSetting(config, 'accept_warnings', EDITED_FILES.etcd).at(-1) ?? '');
  return line === undefined || 'id' in line ? [] : KEYS.accept_warnings.read(line.value);
}

/** A site's own list stays as it is, unless it was written to lift the refusal of `join`. */
function withOurs(accepted: readonly string[]): typeof ACCEPTED_WARNINGS | false {
  const ours = ACCEPTED_WARNINGS.accept_warnings;
  const isDue = accepted.includes(WRITE_BEHIND_ID) && !accepted.includes(ours);
  return isDue && { accept_warnings: [ours, ...accepted].join(', ') };
}

export async function helperConfigOf({
  plan,
  env,
  journal,
  cluster,
  installed,
  profile,
}: Situation): Promise<Buffer> {
  const present = await plan.read(ctdbFile(env, 'etcd'));
  const hosts = hostsOf(cluster);
  const has = (key: string): boolean => linesSetting(present, key, EDITED_FILES.etcd).length > 0;
  // Also after the file was lost, or the package was purged and has brought its sample again.
  const isNew = installed === undefined || (!has('hosts') && !has('cert'));
  const settings = isNew
    ? {
        ...connectionOf(cluster),
        ...(has('accept_warnings') ? withOurs(acceptedIn(present)) : ACCEPTED_WARNINGS),
      }
    : { ...(hosts !== hostsOf(installed) && { hosts }) };
  const timing = isNew && cluster.profileCount > 0 ? PROFILES[cluster.profile] : profile;
  return edit(journal, 'etcd', present, { ...settings, ...timing?.config });
}

/**
 * The helper's configuration, if the node can fence.
 * @throws {ConfigError} when the helper would refuse a line of `config`
 */
export async function fenceConfigOf(
  config: Buffer,
  isRunning: boolean,
  { plan, run, env, lock }: Situation,
): Promise<ConfigFile | undefined> {
  const parsed = parseLockString(lock);
  const ownPath = ctdbFile(env, 'etcd');
  const path = parsed.kind === 'helper' ? helperConfigPath(parsed.choice, env) : ownPath;
  const content = path === ownPath ? config : await readIfPresent(path);
  const file = content && new ConfigFile(path, content);
  if (file?.get('fence') !== true) return undefined;
  // The fence is a ban.
  const present = (await plan.read(ctdbFile(env, 'ctdb.tunables'))) ?? Buffer.alloc(0);
  const readings = [await readAsTunables(present, run, env), ...(isRunning ? [await readTunables(run)] : [])];
  if (readings.includes(undefined)) throw unreadableTunables(env);
  return readings.every((tunables) => tunables?.EnableBans !== 0) ? file : undefined;
}

export async function tunablesOf(hasFence: boolean, situation: Situation): Promise<Buffer> {
  const { plan, env, journal, cluster, installed, profile, isLegacy } = situation;
  const present = await plan.read(ctdbFile(env, 'ctdb.tunables'));
  // A line that `join` has set before and that is gone now was removed on purpose.
  const isUnset = (key: string): boolean =>
    linesSetting(present, key, EDITED_FILES['ctdb.tunables']).length === 0 &&
    (installed === undefined || journal.files['ctdb.tunables']?.keys[key] === undefined);
  const maySet = (key: string): boolean => profile !== undefined || isUnset(key);
  const { RecoveryDropAllIPs, RerecoveryTimeout, ...keepalive } = PROFILES[cluster.profile].tunables;
  const content = edit(journal, 'ctdb.tunables', present, {
    ...(profile && keepalive),
    ...(hasFence && maySet('RecoveryDropAllIPs') && { RecoveryDropAllIPs }),
    ...(isUnset('RerecoveryTimeout') && { RerecoveryTimeout }),
    ...(isLegacy && maySet('RecoveryBanPeriod') && LEGACY_TUNABLES),
  });
  // Without the fence, only CTDB's own limit takes the addresses from a node that is cut off.
  return hasFence ? content : undo(journal, 'ctdb.tunables', content, 'RecoveryDropAllIPs');
}

export async function ctdbConfOf(present: Buffer | undefined, situation: Situation): Promise<Buffer> {
  const { run, env, journal, profile, lock, isLegacy } = situation;
  const timeout = profile && { 'leader timeout': profile.leaderTimeoutS };
  const options = isLegacy
    ? { 'recovery lock': lock }
    : { 'cluster lock': lock, 'recovery lock': undefined, ...timeout };
  const content = edit(journal, 'ctdb.conf', present, options);
  const reading = await readAsCtdbConf(content, run, env);
  if (reading.lock === lock) return content;
  const reason = reading.refused ?? 'it stops reading at a malformed line';
  const message = `CTDB would not find the lock in ${quote(ctdbFile(env, 'ctdb.conf'))}: ${reason}`;
  throw new SetupError('join-ctdb-conf', message, 'correct that file');
}
