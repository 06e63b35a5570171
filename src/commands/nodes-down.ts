import { paste } from '../base/diagnostic.ts';
import type { NodeStatus } from '../ctdb/tool/node-status.ts';
import type { KnownNode } from '../ctdb/tool/nodes.ts';
import { nodeName } from './node-name.ts';

/** Why a node takes no part in the cluster; undefined when it does. */
export function downStateOf(node: NodeStatus): 'disconnected' | 'banned' | 'stopped' | undefined {
  if (node.isDisconnected) return 'disconnected';
  if (node.isBanned) return 'banned';
  return node.isStopped ? 'stopped' : undefined;
}

/** `fs3 (node 2, 10.0.0.3) is disconnected`, for each such node; empty without one. */
export function describeNodesDown(nodes: readonly NodeStatus[], known?: readonly KnownNode[]): string {
  return nodes
    .flatMap((node) => {
      const state = downStateOf(node);
      return state === undefined ? [] : `${nodeName(node, known)} is ${state}`;
    })
    .join(', ');
}

/**
 * The condition of each advice to restart CTDB. A cluster serves on while no node can connect to etcd. But the fences then stop
 * all other nodes when one is down, and none comes back.
 */
export const ONCE_ETCD_WORKS = 'once check can read the lock on all nodes';
export const WITH_ALL_STOPPED = `${ONCE_ETCD_WORKS}, and with CTDB stopped on all`;

/**
 * Leads each advice that could bring the sides of a split brain together. CTDB then keeps the passwords of the side that has
 * written more often, so they need a backup first.
 */
export const FOLLOW_SPLIT_BRAIN = 'follow "Split brain" in the manual';
export const UNLESS_SPLIT = `after a split brain, ${FOLLOW_SPLIT_BRAIN}; otherwise`;

export const DISABLE_CTDB = paste('systemctl disable --now ctdb');
