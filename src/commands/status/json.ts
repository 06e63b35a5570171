import { clusterIdText } from '../../base/ids.ts';
import { isDown } from '../../ctdb/tool/daemon.ts';
import type { CtdbLeader } from '../../ctdb/tool/leader.ts';
import { type Contender, isHolderDead, leaseText, type LockView } from '../../inspect/lock-view.ts';
import type { CommandContext } from '../context.ts';
import { agrees } from './text.ts';

function contenderJson(contender: Contender): object {
  const { record, lease, key, createRevision, modRevision } = contender;
  return {
    key,
    helper: record !== null,
    ...(record !== null && {
      node: record.node,
      host: record.host,
      pnn: record.pnn ?? null,
      pid: record.process.pid,
      since: record.since,
      version: record.version,
      ttl: record.ttlMs / 1000,
      refresh: record.refreshMs / 1000,
    }),
    lease: leaseText(contender) || null,
    lease_left: lease === null ? null : lease.remainingMs / 1000,
    lease_ttl: lease === null ? null : lease.grantedTtlMs / 1000,
    create_revision: Number(createRevision),
    mod_revision: Number(modRevision),
  };
}

/**
 * The lock as JSON.
 * @param leader undefined when CTDB was not asked
 */
export function statusJson(view: LockView, leader: CtdbLeader | undefined, context: CommandContext): object {
  const [holder, ...others] = view.contenders;
  return {
    lock: view.directory.slice(0, -1),
    state: holder === undefined ? 'free' : 'held',
    holder: holder === undefined ? null : contenderJson(holder),
    holder_is_dead: isHolderDead(view, context.host),
    waiting: others.map(contenderJson),
    ...(leader !== undefined && {
      ctdb: {
        leader: leader.kind === 'leader' ? leader.pnn : null,
        runs: leader.kind !== 'silent' || (isDown(leader) ? false : null),
        agrees: agrees(leader, view) ?? null,
      },
    }),
    cluster_id: view.clusterId,
    cluster_id_hex: clusterIdText(view.clusterId),
    revision: Number(view.revision),
  };
}
