/** The configuration of CTDB and of the helper. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { clusterIdText } from '../../base/ids.ts';
import { quote } from '../../base/quote.ts';
import { canonicalAddress, clientUrl, type Cluster, membersOf, type Node } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { onPath } from '../../bundle/system.ts';
import { PROGRAM } from '../../cli/table.ts';
import { KEYS } from '../../config/keys.ts';
import { askCtdbConfig, type CtdbConf, readCtdbConf } from '../../ctdb/conf.ts';
import { DROP_IN_FILES } from '../../ctdb/drop-in.ts';
import { formatLockString } from '../../ctdb/lock-string.ts';
import { listNodes } from '../../ctdb/nodes.ts';
import { ctdbFile } from '../../ctdb/paths.ts';
import { PROFILES } from '../../ctdb/profiles.ts';
import { outputOf, runCtdb } from '../../ctdb/tool.ts';
import { lockDirectory } from '../../lock/lock-key.ts';
import type { CommandContext } from '../context.ts';
import { FILES, HEADER, SYSTEMD_DIRECTORY } from './layout.ts';
import { type Plan, readIfPresent } from './plan.ts';
import { withSettings } from './settings.ts';

const HELPER = `/usr/libexec/ctdb/${PROGRAM}`;
const COMMAND_TIMEOUT_MS = 10_000;

/** A comment in the helper's file that tells the next `join` what is installed. */
const MARK = '# joined';

const addressDropIn = ({ address }: Node): string => `${HEADER}
# ctdbd exits if the address of the node is not there yet, and network-online.target does not wait for every address.
[Service]
ExecStartPre=/bin/sh -c 'until ip -o address show to ${address} -tentative | grep -q .; do sleep 1; done'
TimeoutStartSec=10min
`;

export async function planCtdbNode(
  plan: Plan,
  { cluster, node }: Bundle,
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
  const config = await readIfPresent(configPath);
  const identity = `cluster ${clusterIdText(cluster.id)},`;
  const mark = `${identity} profile ${cluster.profile}`;
  // A renewal leaves the timing alone, because the administrator may have tuned it since.
  const profile = config?.includes(mark) === true ? undefined : PROFILES[cluster.profile];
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
  const tunables = { ...profile?.tunables, ...(isLegacy && profile && { RecoveryBanPeriod: 5 }) };
  const changes = [
    await plan.addFile(old.path, conf, { showsLines: true }),
    // The shell script that reads this file in older releases allows no spaces.
    await plan.addFile(
      tunablesPath,
      withSettings(await readIfPresent(tunablesPath), tunables, { separator: '=' }),
      { showsLines: true },
    ),
  ];

  // A file about another etcd is not carried over.
  const kept = config?.includes(identity) === true || isRunning ? config : undefined;
  const settings = {
    [MARK]: mark, // written after the timing, so that the next run completes an interrupted one
    hosts: membersOf(cluster).map(clientUrl).join(', '),
    ca_cert: FILES.ca,
    cert: FILES.client,
    netbios_name: cluster.name,
    // No distribution has the latest etcd. With this, `check` names its bugs in a note, and monitoring starts green.
    ...(kept === undefined && { accept_warnings: 'version-bug' }),
    ...profile?.config,
  };
  await plan.addFile(configPath, withSettings(kept, settings, { separator: ' = ' }));

  const units = { ...DROP_IN_FILES, 'ctdb.service.d/wait-for-address.conf': addressDropIn(node) };
  for (const [name, text] of Object.entries(units)) await plan.addFile(`${SYSTEMD_DIRECTORY}/${name}`, text);
  // Last, because Debian enables ctdb.service, and only the lack of this file keeps it from starting without a lock.
  await planNodesFile(plan, cluster, ctdbFile(env, 'nodes'), run);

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

/** Options that the administrator has appended to the present string stay: CTDB compares it between the nodes. */
function lockStringOf({ name, id }: Cluster, present: string): string {
  const directory = lockDirectory(KEYS.lock_prefix.standard, KEYS.locks_dir.standard, name).slice(0, -1);
  const given = { name: undefined, directory, clusterId: id };
  const lock = formatLockString({ given, configFile: undefined, verbosity: 0 }, HELPER);
  return present.startsWith(`${lock} `) ? present : lock;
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

/** An existing list stays as it is: its lines number the nodes, and CTDB may use another network than etcd. */
async function planNodesFile(plan: Plan, { nodes }: Cluster, path: string, run: RunCommand): Promise<void> {
  const wanted = nodes.filter(({ runsCtdb }) => runsCtdb).map(({ address }) => address);
  const listed = (await listNodes(run))?.map(({ address }) => canonicalAddress(address));
  if (listed?.length === 0) await plan.addFile(path, `${wanted.join('\n')}\n`);
  else if (listed?.join() !== wanted.join())
    plan.warnings.push({
      id: 'join-nodes',
      message: `CTDB's list of nodes stays as it is, and differs from the bundle's: ${wanted.join(', ')}`,
      remedy: 'make sure that ctdb listnodes prints the same on all nodes',
    });
}
