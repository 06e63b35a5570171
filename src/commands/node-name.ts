/** How all commands name a node: `fs2 (node 1, 10.0.0.2)`, or `node 1 (10.0.0.2)` where `join` has recorded no name. */
import type { RunCommand } from '../base/command.ts';
import { asDiagnostic, DiagnosticError } from '../base/errors.ts';
import { type Cluster, numberedNodesOf } from '../bundle/cluster.ts';
import { printable } from '../cli/output.ts';
import { type KnownNode, listNodes } from '../ctdb/tool/nodes.ts';
import { joinedCluster } from './joined.ts';

/** @param known what `node` lacks is taken from here, by its address or else by its number */
export function nodeName(node: KnownNode, known: readonly KnownNode[] = []): string {
  const key = node.address === undefined ? 'pnn' : 'address';
  const listed = node[key] === undefined ? undefined : known.find((one) => one[key] === node[key]);
  const pnn = node.pnn ?? listed?.pnn;
  const [first = 'an unknown node', ...rest] = [
    listed?.name ?? node.name,
    pnn === undefined ? undefined : `node ${pnn}`,
    node.address ?? listed?.address,
  ].filter((part) => part !== undefined && part !== '');
  return printable(rest.length === 0 ? first : `${first} (${rest.join(', ')})`);
}

/** The nodes that `init` was given, with the numbers that they get in CTDB. */
export function knownNodesOf(cluster: Pick<Cluster, 'nodes'>): KnownNode[] {
  const numbered = numberedNodesOf(cluster);
  return cluster.nodes.map((node) => ({
    name: node.name,
    address: node.address,
    pnn: node.hasPnn ? numbered.indexOf(node) : undefined,
  }));
}

/** CTDB's list of nodes, with the names that `join` has recorded. What cannot be read only makes a name shorter. */
export async function readKnownNodes(run: RunCommand): Promise<KnownNode[]> {
  const [listed = [], cluster] = await Promise.all([listNodes(run), joinedCluster().catch(asDiagnostic)]);
  const joined = cluster === undefined || cluster instanceof DiagnosticError ? [] : knownNodesOf(cluster);
  const named = listed.map((node) => ({
    ...joined.find(({ address }) => address === node.address),
    ...node,
  }));
  return [...named, ...joined];
}
