/** The leader role: whether a node may lead. It starts as `leader capability` in ctdb.conf, and ctdbd keeps it in memory. */
import type { RunCommand } from '../../base/command.ts';
import { type NodeStatus, readNodeStatus } from './node-status.ts';
import { rowsOf, runCtdb } from './run.ts';

export interface NodeRole extends NodeStatus {
  /** Undefined when the node does not answer. */
  readonly mayLead: boolean | undefined;
}

/** All nodes with their roles. Undefined when ctdbd does not answer, or waits for a silent node. */
export async function readLeaderRoles(run: RunCommand): Promise<NodeRole[] | undefined> {
  const withRole = async (node: NodeStatus): Promise<NodeRole> => {
    const [, row] = rowsOf(await runCtdb(run, ['-X', '-n', String(node.pnn), 'getcapabilities']));
    return { ...node, mayLead: row && row[0] === '1' };
  };
  const nodes = await readNodeStatus(run);
  return nodes && Promise.all(nodes.map(withRole));
}
