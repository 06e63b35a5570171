/** The configuration of CTDB and of the helper. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { canonicalAddress, type Cluster, type Node } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { onPath } from '../../bundle/system.ts';
import { PROGRAM } from '../../cli/table.ts';
import { ConfigFile } from '../../config/file.ts';
import { KEYS } from '../../config/keys.ts';
import { askCtdbConfig, type CtdbConf, readCtdbConf } from '../../ctdb/conf.ts';
import { DROP_IN_FILES } from '../../ctdb/drop-in.ts';
import { formatLockString, parseLockString } from '../../ctdb/lock-string.ts';
import { listNodes } from '../../ctdb/nodes.ts';
import { ctdbFile } from '../../ctdb/paths.ts';
import { PROFILES } from '../../ctdb/profiles.ts';
import { outputOf, runCtdb } from '../../ctdb/tool.ts';
import { lockDirectory } from '../../lock/lock-key.ts';
import type { CommandContext } from '../context.ts';
import { helperConfigOf, maskedLine } from './helper-config.ts';
import { HEADER, SYSTEMD_DIRECTORY } from '../../setup/layout.ts';
import { type Plan, readIfPresent } from '../../setup/plan.ts';
import { withSettings } from '../../setup/settings.ts';

const HELPER = `/usr/libexec/ctdb/${PROGRAM}`;
const COMMAND_TIMEOUT_MS = 10_000;

const addressDropIn = ({ address }: Node): string => `${HEADER}
# ctdbd exits if the address of the node is not there yet, and network-online.target does not wait for every address.
[Service]
ExecStartPre=/bin/sh -c 'until ip -o address show to ${address} -tentative | grep -q .; do sleep 1; done'
TimeoutStartSec=10min
`;

/** @param installed the cluster as the last `join` knew it. Only what has changed since is set, so local edits stay. */
export async function planCtdbNode(
  plan: Plan,
  { cluster, node }: Bundle,
  installed: Cluster | undefined,
  { run, env }: CommandContext,
): Promise<void> {
  if (!node.runsCtdb) return;
  await requirePrograms(run);
  const old = await readCtdbConf(run, env);
  const lock = lockStringOf(cluster, old.lock);
  const isRunning = await isRunningWith(lock, run);
  if (/^# CTDB-RA:/m.test(old.text)) {
    const remedy = `set the parameter ctdb_recovery_lock of its CTDB resource to ${lock}`;
    plan.warnings.push({ id: 'join-migration', message: 'Pacemaker overwrites ctdb.conf', remedy });
  } else if (old.lock !== '' && old.lock !== lock) {
    const remedy = 'stop CTDB and run join on all nodes before you start it on any';
    plan.warnings.push({ id: 'join-migration', message: `the lock was ${quote(old.lock)}`, remedy });
  }

  const configPath = ctdbFile(env, 'etcd');
  const config = helperConfigOf(configPath, await readIfPresent(configPath), cluster, installed);
  const profile = installed?.profile === cluster.profile ? undefined : PROFILES[cluster.profile];
  // Up to 4.15, CTDB has no leader timeout, and bans a node for 300 s when it does not get the lock at once.
  const isLegacy = (await readAsCtdbConf(Buffer.alloc(0), run)).option === 'recovery lock';

  const timeout = profile && { 'leader timeout': profile.leaderTimeoutS };
  const options = isLegacy
    ? { 'recovery lock': lock }
    : { 'cluster lock': lock, 'recovery lock': undefined, ...timeout };
  const conf = withSettings(await readIfPresent(old.path), options, { separator: ' = ', section: 'cluster' });
  const reading = await readAsCtdbConf(conf, run);
  if (reading.lock !== lock) {
    const reason = reading.refused ?? 'it stops reading at a malformed line';
    throw new SetupError(
      'join-ctdb-conf',
      `CTDB would not find the lock in ${quote(old.path)}: ${reason}`,
      'correct that file',
    );
  }
  const tunablesPath = ctdbFile(env, 'ctdb.tunables');
  const tunables: Record<string, number> = {
    ...profile?.tunables,
    ...(isLegacy && profile && { RecoveryBanPeriod: 5 }),
  };
  // Without the fence, only CTDB's own limit takes the addresses from a node that is cut off.
  if (!new ConfigFile(configPath, config).get('fence')) delete tunables['RecoveryDropAllIPs'];
  const changes = [
    await plan.addFile(old.path, conf, { show: String }),
    // The shell script that reads this file in older releases allows no spaces.
    await plan.addFile(
      tunablesPath,
      withSettings(await readIfPresent(tunablesPath), tunables, { separator: '=' }),
      { show: String },
    ),
  ];
  await plan.addFile(configPath, config, { show: maskedLine });

  const units = { ...DROP_IN_FILES, 'ctdb.service.d/wait-for-address.conf': addressDropIn(node) };
  for (const [name, text] of Object.entries(units)) await plan.addFile(`${SYSTEMD_DIRECTORY}/${name}`, text);
  // Last, because Debian enables ctdb.service, and only the lack of this file keeps it from starting without a lock.
  await planNodesFile(plan, { cluster, node }, installed, ctdbFile(env, 'nodes'), run);

  if (!isRunning) plan.next.push('systemctl enable --now ctdb, once all nodes have joined');
  else
    plan.next.push(
      changes.includes(true) ? 'systemctl restart ctdb, one node at a time' : `${PROGRAM} check`,
    );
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

/** A string for this etcd stays as the administrator has it: CTDB compares it between the nodes. */
function lockStringOf({ name, id }: Cluster, present: string): string {
  const parsed = parseLockString(present);
  if (parsed.kind === 'helper' && parsed.choice.given.clusterId === id) return present;
  const directory = lockDirectory(KEYS.lock_prefix.standard, KEYS.locks_dir.standard, name).slice(0, -1);
  const given = { name: undefined, directory, clusterId: id };
  return formatLockString({ given, configFile: undefined, verbosity: 0 }, HELPER);
}

/** @throws {SetupError} when CTDB runs with another lock */
async function isRunningWith(lock: string, run: RunCommand): Promise<boolean> {
  const outcome = await runCtdb(run, ['getreclock']);
  if (outcome.kind === 'exited' && outcome.stderr.includes('Failed to connect to CTDB daemon')) return false;
  const running = outputOf(outcome);
  if (running === lock) return true;
  const how =
    running === undefined
      ? 'does not say which lock it uses'
      : `is running with ${running === '' ? 'no lock' : quote(running)}`;
  throw new SetupError(
    'join-running',
    `CTDB ${how}`,
    'stop CTDB on all nodes first, because two locks allow a split brain',
  );
}

/** What the installed CTDB would read from a ctdb.conf with this content. */
function readAsCtdbConf(content: Buffer, run: RunCommand): Promise<CtdbConf> {
  return onPath(tmpdir(), async () => {
    const base = await mkdtemp(`${tmpdir()}/${PROGRAM}-`);
    try {
      await writeFile(`${base}/ctdb.conf`, content);
      const runThere: RunCommand = (program, args, timeoutMs) =>
        run('env', ['CTDB_ETCDIR=', `CTDB_BASE=${base}`, program, ...args], timeoutMs);
      return await readCtdbConf(runThere, { CTDB_BASE: base });
    } finally {
      await rm(base, { recursive: true });
    }
  });
}

const addressesOf = ({ nodes }: Cluster): string[] =>
  nodes.filter(({ runsCtdb }) => runsCtdb).map(({ address }) => address);

/** Only a list that `join` wrote is extended. Its lines number the nodes, and CTDB may use another network than etcd. */
async function planNodesFile(
  plan: Plan,
  { cluster, node }: Pick<Bundle, 'cluster' | 'node'>,
  installed: Cluster | undefined,
  path: string,
  run: RunCommand,
): Promise<void> {
  const textOf = (one: Cluster): string => `${addressesOf(one).join('\n')}\n`;
  const [wanted, text] = [addressesOf(cluster), textOf(cluster)];
  const listed = (await listNodes(run))?.map(({ address }) => canonicalAddress(address));
  const present = (await readIfPresent(path))?.toString();
  const extendsOwn = installed !== undefined && present === textOf(installed) && text.startsWith(present);
  const isWritten = extendsOwn || listed?.length === 0;
  if (isWritten) {
    if ((await plan.addFile(path, text, { show: String })) && extendsOwn)
      plan.next.push('ctdb reloadnodes on one running node, once all nodes have joined');
  } else if (listed?.join() !== wanted.join())
    plan.warnings.push({
      id: 'join-nodes',
      message: `CTDB's list of nodes stays as it is, and differs from the bundle's: ${wanted.join(', ')}`,
      remedy:
        'append new nodes and correct changed addresses, so that ctdb listnodes prints the same on all nodes',
    });
  const own = canonicalAddress((await askCtdbConfig(run, 'get', 'cluster', 'node address'))?.value ?? '');
  if (own !== undefined && own !== node.address && (isWritten || listed?.includes(node.address) === true)) {
    const message = `ctdb.conf has node address = ${own}, and the list of nodes has this node as ${node.address}`;
    plan.warnings.push({ id: 'join-nodes', message, remedy: 'correct or remove that line' });
  }
}
