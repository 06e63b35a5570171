/** Plans the set-up of CTDB on this node: what is refused, and in which order the files change. */
import { outputOf, type RunCommand } from '../../base/command.ts';
import { paste } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import type { Cluster } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { type Args, PROGRAM } from '../../cli/table.ts';
import type { ConfigFile } from '../../config/file.ts';
import { defaultRefreshMs } from '../../config/timing.ts';
import { isFromPacemaker } from '../../ctdb/files/conf.ts';
import { askCtdbConfig } from '../../ctdb/files/ctdb-config.ts';
import { lockStringOf } from '../../ctdb/files/lock-string.ts';
import { ctdbFile } from '../../ctdb/files/paths.ts';
import { PROFILES } from '../../ctdb/profiles.ts';
import { nodeTimeoutOf } from '../../ctdb/tool/tunables.ts';
import { longestVisibleRefreshMs } from '../../fence/timing.ts';
import { dropInsOf } from '../../setup/drift/node-files.ts';
import { EDITED_FILES, type EditedFile, HELPER, namesCluster } from '../../setup/journal/ctdb-files.ts';
import type { Journal } from '../../setup/journal/journal.ts';
import { planOldHandoverUnit } from '../../setup/journal/whole-files.ts';
import { insisting, mustReadCtdbConf, readRunningLock } from '../../setup/node/ask-ctdb.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { readUnit } from '../../setup/node/systemd.ts';
import type { CommandContext } from '../context.ts';
import { ONCE_ETCD_WORKS } from '../nodes-down.ts';
import { ctdbConfOf, fenceConfigOf, helperConfigOf, type Situation, tunablesOf } from './ctdb-contents.ts';
import { planFiles } from './files.ts';
import { adviseLateNode, planNodesFile } from './nodes-file.ts';
import { readAsCtdbConf, readAsTunables } from './preview.ts';
import { refuseWriteBehind } from './storage.ts';

const COMMAND_TIMEOUT_MS = 10_000;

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
  // Before the refusal that has CTDB stopped, after which testparm cannot read Samba's registry.
  await refuseWriteBehind(plan, journal, context);
  const oldConf = await plan.read(ctdbFile(env, 'ctdb.conf'));
  const old = await mustReadCtdbConf(run, env);
  // A string for this etcd stays as the administrator has it: CTDB compares it between the nodes.
  const lock = namesCluster(old.lock, cluster.id) ? old.lock : lockStringOf(cluster);
  const isRunning = await isRunningWith(lock, plan, options, context.run);
  const isPacemaker = isFromPacemaker(old);
  if (old.lock !== lock && (isPacemaker || (old.lock !== '' && !options.prepare))) {
    const [message, remedy] = isPacemaker
      ? [
          'Pacemaker writes ctdb.conf',
          [
            'if Pacemaker is gone, delete the line "# CTDB-RA:" there, as in "Under Pacemaker" in the manual; otherwise stop its CTDB resource on all nodes, run join without --prepare on each, and only then set ctdb_recovery_lock to',
            paste(lock),
          ],
        ]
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

  const dropIns = await planFiles(plan, journal, dropInsOf(bundle), bundle);
  await planOldHandoverUnit(plan, journal, run);
  // Last, because Debian enables ctdb.service, and only the lack of this file keeps it from starting without a lock.
  await planNodesFile(plan, journal, bundle, installed, { run, env });
  if (installed === undefined && !isRunning) await adviseLateNode(plan, bundle, options.replace, env);

  const [start, restart] = isPacemaker
    ? ["start Pacemaker's CTDB resource", "restart Pacemaker's CTDB resource"]
    : [
        ['run', paste('systemctl enable --now ctdb')],
        ['run', paste('systemctl restart ctdb')],
      ];
  // A start that is under way goes on with the old drop-ins, and may be waiting for another node's address.
  if (!isRunning && installed !== undefined && dropIns.length > 0 && (await readUnit(run, 'ctdb')).isRunning)
    plan.next.push(['CTDB is still starting with the old drop-ins, so', restart]);
  else if (!isRunning)
    plan.next.push([
      'once all nodes have joined (if this machine replaces a node, only once a node that has kept its disk is OK),',
      start,
    ]);
  else
    plan.next.push(
      changes.includes(true)
        ? [`${ONCE_ETCD_WORKS}, one node at a time,`, restart]
        : ['run', paste(`${PROGRAM} check`)],
    );
}

async function requirePrograms(run: RunCommand): Promise<void> {
  if ((await askCtdbConfig(run, 'validate')) === undefined) {
    const remedy = 'install ctdb, or give this node to init as NAME=ADDRESS,etcd-only';
    throw new SetupError('join-system', 'CTDB is not installed', remedy);
  }
  // Samba's Python helper has the same path, and refuses the lock string.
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
