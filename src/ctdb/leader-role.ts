/** The leader role: whether a node may lead. It starts as `leader capability` in ctdb.conf, and ctdbd keeps it in memory. */
import { spawn } from 'node:child_process';
import type { Disposer } from '../base/clock.ts';
import type { RunCommand } from '../base/command.ts';
import { commandEnvOf } from '../process/run-command.ts';
import { type NodeStatus, readNodeStatus } from './nodes.ts';
import type { Environment } from './paths.ts';
import { outputOf, rowsOf, runCtdb } from './tool.ts';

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

/** False when the node did not confirm the change, which it may have made all the same. Needs CTDB 4.16. */
export async function setLeaderRole(run: RunCommand, pnn: number, role: 'on' | 'off'): Promise<boolean> {
  return outputOf(await runCtdb(run, ['-n', String(pnn), 'setleaderrole', role])) !== undefined;
}

// `read` returns when this process is gone. The pause lets a `setleaderrole off` that is still under way finish first.
const RESTORE_SCRIPT = 'read -r _; sleep 1; for pnn; do ctdb -T 10 -n "$pnn" setleaderrole on & done; wait';

/** Turns the roles on if this process dies before it calls the result: by a hangup, a second Ctrl-C or SIGKILL. */
export function restoreRolesOnDeath(pnns: readonly number[], env: Environment): Disposer {
  const shell = spawn('/bin/sh', ['-c', RESTORE_SCRIPT, 'restore-leader-roles', ...pnns.map(String)], {
    cwd: '/',
    env: commandEnvOf(env),
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  shell.on('error', () => undefined); // a handover that is not killed restores the roles itself
  return () => void shell.kill('SIGKILL');
}
