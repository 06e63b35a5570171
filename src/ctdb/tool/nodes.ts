/** The nodes of the cluster. CTDB leaves out entries that were deleted from the nodes file, so PNNs can have gaps. */
import { isIP } from 'node:net';
import type { RunCommand } from '../../base/command.ts';
import { readFileInTime } from '../../base/read-file.ts';
import { ctdbFile, type Environment } from '../files/paths.ts';
import { rowsOf, runCtdb } from './run.ts';

// Half of the 4 s in which CTDB gets its answer.
const ADDRESSES_TIMEOUT_MS = 2_000;
const LARGEST_NODES_FILE_BYTES = 65_536;

export interface CtdbNode {
  readonly pnn: number;
  readonly address: string;
}

/** As much as is known of a node. CTDB has no names: they come from `init`, or from the host. */
export interface KnownNode {
  readonly name?: string | undefined;
  readonly pnn?: number | undefined;
  readonly address?: string | undefined;
}

/**
 * The configured nodes, from the nodes file or from `nodes list` (Samba 4.21). Needs no ctdbd.
 * @returns undefined when the tool gave no answer; empty when it cannot be started or finds no list
 */
export async function listNodes(run: RunCommand, timeoutMs?: number): Promise<CtdbNode[] | undefined> {
  const outcome = await runCtdb(run, ['-X', 'listnodes'], timeoutMs);
  if (outcome.kind === 'timeout' || outcome.kind === 'killed') return undefined;
  return rowsOf(outcome).map(([pnn, address = '']) => ({ pnn: Number(pnn), address }));
}

/** The addresses of `listNodes`. Where the tool is not found or lists none, those in the nodes file. */
export async function nodeAddresses(run: RunCommand, env: Environment): Promise<string[] | undefined> {
  const nodes = await listNodes(run, ADDRESSES_TIMEOUT_MS);
  if (nodes?.length !== 0) return nodes?.map(({ address }) => address);
  const file = await readFileInTime(ctdbFile(env, 'nodes'), LARGEST_NODES_FILE_BYTES).catch(() => undefined);
  const lines = (file?.bytes.toString() ?? '').split('\n').map((line) => line.trim());
  return lines.filter((line) => isIP(line) !== 0); // a deleted node has a # in front
}
