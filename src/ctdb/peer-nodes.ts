import type { RunCommand } from '../base/command.ts';
import { findCtdbd } from './locate.ts';
import { withCtdbd } from './socket/talk.ts';
import type { CtdbNode } from './tool/nodes.ts';

const TIMEOUT_MS = 3_000;

/**
 * The list of nodes that the ctdbd of another node works with. The tool `ctdb` shows the local one, also with `-n`.
 * Undefined when that node does not answer.
 */
export async function readNodesOf(run: RunCommand, pnn: number): Promise<readonly CtdbNode[] | undefined> {
  return withCtdbd<readonly CtdbNode[] | undefined>(await findCtdbd(run), TIMEOUT_MS, (client, finish) => {
    client.readNodesOf(pnn, finish);
  });
}
