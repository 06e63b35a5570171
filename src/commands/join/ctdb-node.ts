/** The configuration of CTDB and of the helper. What a site has tuned stays, unless `init` was given a profile. */
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import type { Cluster, Node } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { type Args, PROGRAM } from '../../cli/table.ts';
import { ConfigFile } from '../../config/file.ts';
import { defaultRefreshMs } from '../../config/timing.ts';
import { askCtdbConfig } from '../../ctdb/files/ctdb-config.ts';
import { DROP_IN_FILES } from '../../ctdb/files/drop-in.ts';
import { helperConfigPath, lockStringOf, parseLockString } from '../../ctdb/files/lock-string.ts';
import { ctdbFile, type Environment } from '../../ctdb/files/paths.ts';
import { type Profile, PROFILES } from '../../ctdb/profiles.ts';
import { outputOf } from '../../ctdb/tool/run.ts';
import { nodeTimeoutOf, readTunables } from '../../ctdb/tool/tunables.ts';
import { longestVisibleRefreshMs } from '../../fence/timing.ts';
import { insisting, mustReadCtdbConf, readRunningLock } from '../../setup/ask-ctdb.ts';
import {
  ACCEPTED_WARNINGS,
  connectionOf,
  EDITED_FILES,
  type EditedFile,
  HELPER,
  hostsOf,
  LEGACY_TUNABLES,
  namesCluster,
} from '../../setup/ctdb-files.ts';
import { edit, type Journal, undo } from '../../setup/journal.ts';
import { ADDRESS_DROP_IN, HEADER, SYSTEMD_DIRECTORY } from '../../setup/layout.ts';
import { type Plan, readIfPresent } from '../../setup/plan.ts';
import { linesSetting } from '../../setup/settings.ts';
import { planOldHandoverUnit, planWholeFile } from '../../setup/whole-files.ts';
import type { CommandContext } from '../context.ts';
import { adviseLateNode, planNodesFile } from './nodes-file.ts';
import { readAsCtdbConf, readAsTunables, unreadableTunables } from './preview.ts';

const COMMAND_TIMEOUT_MS = 10_000;

const addressDropIn = ({ address }: Node): string => `${HEADER}
# ctdbd exits if the address of the node is not there yet, and network-online.target does not wait for every address.
[Service]
ExecStartPre=/bin/sh -c 'until ip -o address show to ${address} -tentative | grep -q .; do sleep 1; done'
TimeoutStartSec=10min
`;

/** What the content of each file depends on. */
interface Situation {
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

export async function planCtdbNode(
  plan: Plan,
  journal: Journal,
  bundle: Bundle,
  installed: Cluster | undefined,
  options: Args<'join'>['options'],
  context: CommandContext,
): Promise<void> {
  const { cluster, node } = bundle;
  if (!node.runsCtdb) return;
  const [run, env] = [insisting(context.run), context.env];
  await requirePrograms(run);
  const oldConf = await plan.read(ctdbFile(env, 'ctdb.conf'));
  const old = await mustReadCtdbConf(run, env);
  // A string for this etcd stays as the administrator has it: CTDB compares it between the nodes.
  const lock = namesCluster(old.lock, cluster.id) ? old.lock : lockStringOf(cluster);
  const isRunning = await isRunningWith(lock, plan, options, context.run);
  const isPacemaker = /^# CTDB-RA:/m.test(old.text);
  if (old.lock !== lock && (isPacemaker || (old.lock !== '' && !options.prepare))) {
    const [message, remedy] = isPacemaker
      ? ['Pacemaker writes ctdb.conf', `set ctdb_recovery_lock of its CTDB resource to ${lock}`]
      : [`the lock was ${quote(old.lock)}`, 'stop CTDB and run join on all nodes before you start it on any'];
    plan.warnings.push({ id: 'join-migration', message, remedy });
  }

  const isChosen =
    cluster.profileCount > (installed?.profileCount ?? 0) ||
    cluster.profile !== (installed ?? cluster).profile;
  const profile = isChosen ? PROFILES[cluster.profile] : undefined;
  const isLegacy = (await readAsCtdbConf(Buffer.alloc(0), run, env)).option === 'recovery lock';
  const situation = { plan, run, env, journal, cluster, installed, profile, lock, isLegacy };
  const addFile = async (name: EditedFile, content: Buffer): Promise<boolean> => {
    const path = ctdbFile(env, name);
    if (content.length === 0 && (await plan.read(path)) === undefined) return false;
    return plan.addFile(path, content, { show: EDITED_FILES[name].show });
  };

  const config = await helperConfigOf(situation);
  const getsLock = !isPacemaker || old.lock === lock;
  const fenceConfig = await fenceConfigOf(config, isRunning, situation);
  const tunables = await tunablesOf(fenceConfig !== undefined && getsLock, situation);
  if (fenceConfig !== undefined) await warnOfKeepalive(fenceConfig, tunables, situation);
  // The tunables come after the lock: with the old one, nothing fences.
  const changes = [
    !isPacemaker && (await addFile('ctdb.conf', await ctdbConfOf(oldConf, situation))),
    await addFile('ctdb.tunables', tunables),
  ];
  await addFile('etcd', config);

  const units = { ...DROP_IN_FILES, [ADDRESS_DROP_IN]: addressDropIn(node) };
  for (const [name, text] of Object.entries(units))
    await planWholeFile(plan, journal, `${SYSTEMD_DIRECTORY}/${name}`, text);
  await planOldHandoverUnit(plan, journal, run);
  // Last, because Debian enables ctdb.service, and only the lack of this file keeps it from starting without a lock.
  await planNodesFile(plan, journal, bundle, installed, { run, env });
  if (installed === undefined && !isRunning) await adviseLateNode(plan, bundle, options.replace, env);

  const [start, restart] = isPacemaker
    ? ["start Pacemaker's CTDB resource", "restart Pacemaker's CTDB resource"]
    : ['systemctl enable --now ctdb', 'systemctl restart ctdb'];
  if (!isRunning) plan.next.push(`${start}, once all nodes have joined`);
  else plan.next.push(changes.includes(true) ? `${restart}, one node at a time` : `${PROGRAM} check`);
}

async function requirePrograms(run: RunCommand): Promise<void> {
  if ((await askCtdbConfig(run, 'validate')) === undefined) {
    const remedy = 'install ctdb, or give this node to init as NAME=ADDRESS,etcd-only';
    throw new SetupError('join-system', 'CTDB is not installed', remedy);
  }
  // Samba's Python helper has the same path, and it and our releases before 1.2 refuse the lock string.
  if (outputOf(await run(HELPER, ['join', '--help'], COMMAND_TIMEOUT_MS))?.includes('--dry-run') !== true)
    throw new SetupError(
      'join-system',
      `${HELPER} is missing, or is not this program`,
      'install the package ctdb-etcd-lock',
    );
}

/** @throws {SetupError} when CTDB runs with another lock, unless its files are left alone */
async function isRunningWith(
  lock: string,
  plan: Plan,
  options: Args<'join'>['options'],
  run: RunCommand,
): Promise<boolean> {
  const running = await readRunningLock(run);
  if (running === 'down' || running.lock === lock) return running !== 'down';
  const message =
    running.lock === undefined
      ? running.doubt
      : `CTDB is running with ${running.lock === '' ? 'no lock' : quote(running.lock)}`;
  const refusal = new SetupError(
    'join-running',
    message,
    'stop CTDB on all nodes first, because two locks allow a split brain; join --prepare works while it runs',
  );
  if (!options['dry-run'] && !options.prepare) throw refusal;
  if (!options.prepare) plan.warnings.push(refusal);
  return false;
}

async function helperConfigOf({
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
    ? { ...connectionOf(cluster), ...(!has('accept_warnings') && ACCEPTED_WARNINGS) }
    : { ...(hosts !== hostsOf(installed) && { hosts }) };
  const timing = isNew && cluster.profileCount > 0 ? PROFILES[cluster.profile] : profile;
  return edit(journal, 'etcd', present, { ...settings, ...timing?.config });
}

/**
 * The helper's configuration, if the node can fence.
 * @throws {ConfigError} when the helper would refuse a line of `config`
 */
async function fenceConfigOf(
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

async function tunablesOf(hasFence: boolean, situation: Situation): Promise<Buffer> {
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

/** With too short a keepalive, the fence has no time to tell a dead leader from a partition, and stops the node in both cases. */
async function warnOfKeepalive(
  config: ConfigFile,
  content: Buffer,
  { plan, run, env }: Situation,
): Promise<void> {
  const tunables = await readAsTunables(content, run, env);
  const refreshMs = config.get('refresh') ?? defaultRefreshMs(config.get('lock_ttl'));
  if (refreshMs <= longestVisibleRefreshMs(nodeTimeoutOf(tunables).earliestMs)) return;
  plan.warnings.push({
    id: 'join-keepalive',
    message: `this site's KeepaliveInterval=${tunables.KeepaliveInterval} and KeepaliveLimit=${tunables.KeepaliveLimit} leave the fence too little time with refresh = ${refreshMs / 1_000}, so the loss of one node would stop healthy ones`,
    remedy:
      'run init again with --profile fast, which sets both, and join with the new bundles; or raise KeepaliveLimit on all nodes',
  });
}

async function ctdbConfOf(present: Buffer | undefined, situation: Situation): Promise<Buffer> {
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
