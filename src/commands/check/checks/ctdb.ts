import { paste } from '../../../base/diagnostic.ts';
import { describeContender } from '../../contender.ts';
import { isFromPacemaker } from '../../../ctdb/files/conf.ts';
import { nodeOfHolder } from '../../../ctdb/holder-node.ts';
import type { CtdbFacts } from '../../../inspect/ctdb.ts';
import type { Facts } from '../../../inspect/facts.ts';
import type { HolderRecord } from '../../../lock/holder-record.ts';
import { nodeName } from '../../node-name.ts';
import { FOLLOW_SPLIT_BRAIN, ONCE_ETCD_WORKS, UNLESS_SPLIT } from '../../nodes-down.ts';
import { type Finding, type Findings, note, ok, problem, warning } from '../finding.ts';
import { isFree } from './holder.ts';
import { addressesInUse, IF_REFUSED, isAlone } from './nodes.ts';

// CTDB's wait for its own check of the lock (samba, ctdb/server/ctdb_recover.c). The helper answers within 4 s.
const LEAST_LEADER_TIMEOUT_S = 5;
// An election takes some seconds, in which the new holder is known to etcd before it is known to CTDB.
const ELECTION_MS = 30_000;
// Time enough to set up all nodes.
const JUST_SET_UP_MS = 3_600_000;

export function* checkLeaderTimeout({ ctdb }: Facts): Findings {
  if (ctdb?.lockString.kind !== 'helper') return;
  const { path, leaderTimeoutS = Infinity } = ctdb.conf;
  if (leaderTimeoutS < LEAST_LEADER_TIMEOUT_S)
    yield warning(
      'ctdb-timeout',
      `"${path}": leader timeout is ${leaderTimeoutS} s, and an answer may take 4 s`,
      ['remove it, or set', paste(`leader timeout = ${LEAST_LEADER_TIMEOUT_S}`)],
    );
}

/** ctdbd reads the lock string only when it starts. */
export function* checkDaemon(facts: Facts): Findings {
  const { ctdb, overriddenBase } = facts;
  if (overriddenBase !== undefined)
    yield warning(
      'ctdb-base',
      `ctdbd runs with CTDB_BASE=${overriddenBase}, so its helper does not read the files that were checked`,
      'unset CTDB_BASE in this shell',
    );
  if (ctdb?.daemon === undefined) return;
  const { conf, daemon } = ctdb;
  if (ctdb.areTunablesUnknown === true && daemon.state !== 'unknown')
    yield warning(
      'ctdb-unknown',
      "cannot find out CTDB's tunables",
      'check that ctdb.tunables and tunables.d can be read',
    );
  if (daemon.state === 'hung')
    yield warning('ctdb-hung', 'ctdbd on this node does not answer within 3 s', "see CTDB's log");
  else if (daemon.state === 'unknown')
    yield warning(
      'ctdb-unknown',
      `cannot find out whether CTDB runs: ${daemon.reason}`,
      'run ctdb status as root, and fix what it says',
    );
  else if (daemon.state !== 'running') {
    if (conf.lock !== '') yield notRunning(ctdb, isFree(facts));
  } else if (daemon.lock === conf.lock) {
    if (conf.lock !== '') yield ok('ctdb-running', 'CTDB is running with this cluster lock');
  } else if (conf.unread !== undefined || conf.refused !== undefined)
    yield warning(
      'ctdb-restart',
      `CTDB is running with ${daemon.lock}, and would not start again with that lock`,
      `repair "${conf.path}" before CTDB is restarted`,
    );
  else
    yield warning(
      'ctdb-restart',
      `CTDB is running with ${daemon.lock || 'no cluster lock'}, which is not the ${conf.option} in "${conf.path}"`,
      `${UNLESS_SPLIT} set the same cluster lock on all nodes, and restart CTDB on all together${ctdb.lockString.kind === 'helper' ? `, ${ONCE_ETCD_WORKS}` : ''}`,
    );
}

/** A node that has just been set up is checked before CTDB is started. Any other one serves no files. */
function notRunning({ conf, service, lockString }: CtdbFacts, isLockFree: boolean): Finding {
  const state = `not running on this node${isLockFree ? ', and nobody holds the lock that it names' : ''}`;
  if (lockString.kind === 'helper' && isFromPacemaker(conf))
    return (isLockFree ? problem : warning)('ctdb-dead', `CTDB is managed by Pacemaker and ${state}`, [
      `${UNLESS_SPLIT} see`,
      paste('crm_mon -1rf'),
      "if a start has failed, repair what CTDB's log names, then run with the name of CTDB's resource:",
      paste('crm_resource --cleanup --resource NAME'),
    ]);
  if (service === undefined || lockString.kind !== 'helper' || service.untriedForMs < JUST_SET_UP_MS)
    return note('ctdb-stopped', 'CTDB is not running on this node');
  const condition = isLockFree
    ? `after a split brain, or if ctdb getreclock on another node shows another lock string, ${FOLLOW_SPLIT_BRAIN} (only a node that has never served with its own string can just take the other one); otherwise`
    : UNLESS_SPLIT;
  return (service.isWanted && isLockFree ? problem : warning)(
    'ctdb-dead',
    `CTDB is ${service.isWanted ? 'enabled and ' : ''}${state}`,
    [
      `${condition} start it, and if it fails or waits, see its log, whether the storage is mounted, and`,
      paste('systemctl status ctdb; systemctl list-jobs'),
    ],
  );
}

/** True when the running ctdbd takes the inspected lock. */
function takesThisLock({ ctdb, name, directory }: Facts): boolean {
  if (ctdb?.daemon?.state !== 'running' || ctdb.lockString.kind !== 'helper') return false;
  const { given } = ctdb.lockString.choice;
  if (given.directory !== undefined && `${given.directory}/` !== directory) return false;
  return (
    ctdb.daemon.lock === ctdb.conf.lock && ctdb.otherConfig === undefined && (given.name ?? name) === name
  );
}

/** CTDB should have a leader exactly while the lock is held. */
export function* checkLeader(facts: Facts): Findings {
  const { ctdb, view, leaderWhileFree, wallNowMs, knownNodes } = facts;
  if (!takesThisLock(facts)) return;
  if (leaderWhileFree?.kind === 'leader')
    yield problem(
      'ctdb-rival',
      `CTDB's leader is ${nodeName({ pnn: leaderWhileFree.pnn }, knownNodes)}, but the lock that this node is set up for is free: the leader uses a different lock (split brain)`,
      `if the nodes disagree in ctdb leader, ${FOLLOW_SPLIT_BRAIN}; otherwise set hosts, netbios_name, lock_prefix and locks_dir to the same on all nodes; if only the leader had wrong ones, restart CTDB there; if all nodes have new ones, undo that, or restart CTDB on all together`,
    );
  if (leaderWhileFree?.kind === 'none')
    yield problem(
      'ctdb-leaderless',
      `CTDB has no leader${isFree(facts) ? ', and nobody holds the lock' : ''}`,
      ['run', paste('ctdb nodestatus all')],
    );
  const holder = view?.contenders[0];
  if (!holder?.record || ctdb?.leader?.kind !== 'none') return;
  // After a clock was set back, the lock seems to be taken in the future.
  if (Math.abs(wallNowMs - Date.parse(holder.record.since)) < ELECTION_MS) return;
  const [cause, remedy] = rivalOf(holder.record, facts);
  const message = `CTDB here has no leader, and the lock is held by ${describeContender(holder, knownNodes)}`;
  yield problem(
    'ctdb-rival',
    `${message}: somebody has started that helper by hand, or ${cause}`,
    `if process ${holder.record.process.pid} there was started by hand, kill it; otherwise ${remedy}`,
  );
}

function rivalOf({ addresses, host }: HolderRecord, facts: Facts): [cause: string, remedy: string] {
  const otherCluster =
    'if the holder belongs to another cluster, give that cluster its own --directory, with CTDB stopped on all its nodes';
  const inUse = addressesInUse(facts);
  if (inUse.length > 0 && addresses?.some((address) => inUse.includes(address)) === false)
    return [
      'ctdbd here does not know that node, which is retired, new, or of another cluster with the same name',
      `stop CTDB there; ${otherCluster}`,
    ];
  // Two nodes can have one host name.
  if (nodeOfHolder({ addresses }, facts.ctdb?.roles ?? [])?.isThisNode ?? host === facts.hostName)
    return [
      'the recovery daemon hangs here, as after the clock was set back',
      `check the clock; if this lasts for a minute, restart CTDB here, ${ONCE_ETCD_WORKS}`,
    ];
  if (isAlone(facts)) return ['that node does not let this one in', IF_REFUSED];
  return [
    'ctdbd hangs there, the nodes do not reach each other, or another cluster uses the same name',
    `run check there, and test the network between the nodes; ${otherCluster}`,
  ];
}
