/** Whether this ctdbd, its list of nodes and the other nodes agree on who belongs to the cluster. */
import { paste } from '../../../base/diagnostic.ts';
import { PROGRAM } from '../../../cli/table.ts';
import type { CtdbNode } from '../../../ctdb/tool/nodes.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { nodeName } from '../../node-name.ts';
import { DISABLE_CTDB, ONCE_ETCD_WORKS } from '../../nodes-down.ts';
import { detail, type Findings, warning } from '../finding.ts';
import { addressesInUse } from './nodes.ts';

const lackedBy = (list: readonly CtdbNode[], nodes: readonly CtdbNode[]): CtdbNode[] =>
  nodes.filter((node) => !list.some(({ pnn, address }) => pnn === node.pnn && address === node.address));

const isReordered = (a: readonly CtdbNode[], b: readonly CtdbNode[]): boolean =>
  a.length === b.length &&
  lackedBy(a, b).length > 0 &&
  a.every(({ address }) => b.some((node) => node.address === address));

/** `has fs4 and lacks fs1`; empty when the lists agree. */
function difference(list: readonly CtdbNode[], base: readonly CtdbNode[], { knownNodes }: Facts): string {
  if (isReordered(list, base)) return 'has the nodes in another order';
  const part = (verb: string, nodes: readonly CtdbNode[]): string[] =>
    nodes.length === 0 ? [] : [`${verb} ${nodes.map((node) => nodeName(node, knownNodes)).join(' and ')}`];
  return [...part('has', lackedBy(base, list)), ...part('lacks', lackedBy(list, base))].join(', and ');
}

// `ctdb reloadnodes` refuses another order. A node finds its persistent databases by its number.
const REORDER = `all nodes need the same order, and if the cluster has served, the one of that time, or Samba's passwords can be lost: correct the list where it differs, and restart CTDB on a node that runs with another order, ${ONCE_ETCD_WORKS}`;
const UNDO = "undo the change, because a restart with it can lose Samba's passwords";

/** ctdbd reads its list when it starts, and at `ctdb reloadnodes`. */
export function* checkNodeList(facts: Facts): Findings {
  const { ctdb, joined, knownNodes } = facts;
  const { roles: running, listedNodes: listed, peers = [] } = ctdb ?? {};
  if (running === undefined || listed === undefined) return;
  if (listed === 'unknown') {
    yield warning(
      'ctdb-unknown',
      "cannot read CTDB's list of nodes",
      'run ctdb listnodes, and fix what it says',
    );
    return;
  }
  const unloaded = difference(running, listed, facts);
  if (unloaded !== '') {
    const isRenumbered = lackedBy(running, listed).some(({ pnn }) =>
      running.some((node) => node.pnn === pnn),
    );
    yield warning(
      'ctdb-reload',
      `ctdbd has not read its changed list of nodes: it ${unloaded}`,
      isReordered(running, listed)
        ? `${UNDO}; only if the change puts back the order with which they were set, or there are none yet, keep it, and restart CTDB here, ${ONCE_ETCD_WORKS}`
        : isRenumbered
          ? `a running ctdbd cannot change the address of a number: ${UNDO}; for a new address, retire the node and add the machine`
          : 'run ctdb reloadnodes here, once all nodes have the new list',
    );
    return;
  }
  for (const { pnn, nodes } of peers) {
    if (nodes === 'unknown') continue;
    const differs = difference(nodes, running, facts);
    if (differs === '') continue;
    // The lists do not show which is the newer one: a node that one lacks can be new or retired.
    yield warning(
      'ctdb-nodes-differ',
      `ctdbd on ${nodeName({ pnn }, knownNodes)} ${differs}, unlike this one`,
      isReordered(nodes, running)
        ? REORDER
        : joined?.state === 'joined'
          ? `run ${PROGRAM} join with the latest bundles on both, then ctdb reloadnodes`
          : 'give all nodes the same list, then run ctdb reloadnodes',
    );
  }
}

export function* checkCallers(facts: Facts): Findings {
  const { ctdb, joined, knownNodes } = facts;
  if (ctdb?.roles === undefined || ctdb.refusedCallers === undefined) return;
  if (ctdb.refusedCallers === 'unknown') {
    yield detail('ctdb-callers', 'the program ss fails, so a node that ctdbd refuses goes unnoticed');
    return;
  }
  // The connections stay visible for a minute after the node was let in.
  for (const address of ctdb.refusedCallers.filter((one) => !addressesInUse(facts).includes(one))) {
    const [what, remedy] =
      joined?.state === 'joined' && joined.retired.includes(address)
        ? ['is retired', ['run there:', DISABLE_CTDB, 'then', paste(`${PROGRAM} leave`)]]
        : ['is not among its nodes', 'stop CTDB there; start a new node only after ctdb reloadnodes'];
    yield warning(
      'ctdb-stranger',
      `within the last minute, ctdbd has refused ${nodeName({ address }, knownNodes)}, which ${what}: CTDB there can take the lock from the cluster`,
      remedy,
    );
  }
}
