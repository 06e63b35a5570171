import type { RunCommand } from '../../base/command.ts';
import type { CtdbNode } from './nodes.ts';
import { rowsOf, runCtdb } from './run.ts';

/** A node as the local ctdbd sees it. */
export interface NodeStatus extends CtdbNode {
  readonly isThisNode: boolean;
  /** CTDB has given the node up, or has not reached it yet. */
  readonly isDisconnected: boolean;
  readonly isBanned: boolean;
  readonly isStopped: boolean;
  readonly isDisabled: boolean;
  readonly isUnhealthy: boolean;
  /** Disconnected, banned or stopped: the node takes no part in a recovery. */
  readonly isInactive: boolean;
}

/** The nodes of the running ctdbd, with their flags. Needs no leader. Undefined when ctdbd does not answer. */
export async function readNodeStatus(run: RunCommand, timeoutMs?: number): Promise<NodeStatus[] | undefined> {
  const [header = [], ...rows] = rowsOf(await runCtdb(run, ['-X', 'nodestatus', 'all'], timeoutMs));
  if (rows.length === 0) return undefined;
  return rows.map((row) => {
    // The columns differ between releases of CTDB.
    const cell = (column: string): string => row[header.indexOf(column)] ?? '';
    return {
      pnn: Number(cell('Node')),
      address: cell('IP'),
      isThisNode: cell('ThisNode') === 'Y',
      isDisconnected: cell('Disconnected') === '1',
      isBanned: cell('Banned') === '1',
      isStopped: cell('Stopped') === '1',
      isDisabled: cell('Disabled') === '1',
      isUnhealthy: cell('Unhealthy') === '1',
      isInactive: cell('Inactive') === '1',
    };
  });
}
