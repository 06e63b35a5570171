/** What a later run of `init` may change about a cluster, and what the administrator has to do then. */
import { type Advice, paste } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import {
  type Cluster,
  hasFirstMembers,
  membersOf,
  type Node,
  nodeText,
  numberedNodesOf,
} from '../../bundle/cluster.ts';
import { PROGRAM } from '../../cli/table.ts';
import { DISABLE_CTDB } from '../nodes-down.ts';

type Outline = Pick<Cluster, 'name' | 'nodes'>;

const namesOf = (nodes: readonly Node[]): string[] => nodes.map(({ name }) => name);
const nodeIn = ({ nodes }: Pick<Cluster, 'nodes'>, { name }: Node): Node | undefined =>
  nodes.find((node) => node.name === name);

const movedNodes = (before: Outline, after: Outline): Node[] =>
  after.nodes.filter((node) => (nodeIn(before, node) ?? node).address !== node.address);

/** The nodes whose member is added, removed or moved. */
const changedMembers = (before: Outline, after: Outline): Node[] =>
  after.nodes.filter((node) => {
    const old = nodeIn(before, node);
    return node.runsEtcd ? old?.runsEtcd !== true || old.address !== node.address : old?.runsEtcd === true;
  });

/** `,retired` is enough for any node: whether it has a number in CTDB is known from the earlier run. */
export const withEarlierNumbers = (nodes: readonly Node[], before: Outline): Node[] =>
  nodes.map((node) => (node.isRetired ? { ...node, hasPnn: (nodeIn(before, node) ?? node).hasPnn } : node));

function forbiddenChange(before: Outline, after: Outline): string | undefined {
  if (after.name !== before.name) return `the cluster's name is ${before.name}`;
  for (const old of before.nodes) {
    const node = nodeIn(after, old);
    if (node === undefined)
      return `${old.name} is missing: a node that goes stays in the list, with ,retired`;
    if (old.isRetired && !node.isRetired)
      return `${old.name} is retired for good: add it with another name and address, or, if no node has joined since, restore cluster.json from an earlier bundle`;
    if (node.isRetired && node.address !== old.address)
      return `${old.name} has to be retired with its address ${old.address}`;
    if (old.runsEtcd && !node.runsEtcd && !node.isRetired)
      return `${old.name} can lose its member only by being retired`;
    if (old.hasPnn && !node.hasPnn) return `${old.name} has a number in CTDB, so it cannot become etcd-only`;
  }
  const numbered = namesOf(numberedNodesOf(after));
  if (numberedNodesOf(before).some(({ name }, pnn) => numbered[pnn] !== name))
    return 'CTDB numbers its nodes by their order, so none can move, and new ones come last';
  const changed = namesOf(changedMembers(before, after));
  if (changed.length > 1)
    return `etcd changes one member a step, and this list changes ${changed.join(' and ')}: run init and join for each`;
  return movedNodes(before, after).length > 1 ? 'only one address can change at a time' : undefined;
}

/** @throws {SetupError} */
export function checkChange(before: Outline, after: Outline): void {
  const message = forbiddenChange(before, after);
  const remedy = [
    'unless you want a new cluster in a new directory, start from this list of nodes:',
    paste(before.nodes.map(nodeText).join(' ')),
  ];
  if (message !== undefined) throw new SetupError('init-changed', message, remedy);
}

function stepsFor(node: Node, old: Node | undefined): Advice[] {
  const { name } = node;
  if (node.isRetired)
    return old === undefined || old.isRetired
      ? []
      : [
          ...(old.runsCtdb ? [[`if ${name} still runs, first stop CTDB there:`, DISABLE_CTDB]] : []),
          `run join on all remaining nodes${old.runsEtcd ? `: the first removes the member of ${name}` : ''}`,
          [
            `the certificates of ${name} stay valid, so after that erase its disk, or run there:`,
            paste(`${PROGRAM} leave`),
          ],
        ];
  if (old !== undefined && old.address !== node.address)
    return [
      old.runsCtdb
        ? `${name} has a new address: if CTDB has run with the old one, these bundles can cost Samba's passwords, so follow "Undo a wrong list" in the manual, retire ${name}, and add the machine under another name; otherwise join it first`
        : `${name} has a new address: join it first, then the other nodes`,
      ...(node.runsEtcd ? [`only if ${name} has joined with ${old.address} before: add --replace`] : []),
      ...(node.runsCtdb
        ? [`only if CTDB's nodes file has ${old.address}: correct it on each node, with CTDB stopped on all`]
        : []),
    ];
  if (!node.runsEtcd || old?.runsEtcd === true) return [];
  return [
    `${name} is a new member: join it first, then the other nodes`,
    [
      'once all have joined, the holder of the lock uses the new member only after',
      paste(`${PROGRAM} handover`),
    ],
  ];
}

/** What the administrator has to do about the changes, in this order. */
export function stepsAfter(before: Outline, after: Omit<Cluster, 'caFingerprint'>): Advice[] {
  const steps = after.nodes.flatMap((node) => stepsFor(node, nodeIn(before, node)));
  // An earlier run may have added one, and `init` cannot know whether it has joined.
  if (changedMembers(before, after).length === 0)
    return hasFirstMembers(after) ? steps : ['if a new member has not joined yet, join it first', ...steps];
  return [
    ...steps,
    'one member a step: finish this on all nodes before you change the list again',
    'these bundles are for a running cluster; to correct the list before the first start, run init with a new directory',
  ];
}

/** What is weak about the number of members. */
export function quorumWeakness(cluster: Outline): string | undefined {
  const count = membersOf(cluster).length;
  if (count === 1) return 'with one etcd member, its loss stops the lock';
  if (count === 2) return 'with an even number of etcd members, 2, the loss of either stops the lock';
  if (count % 2 === 0)
    return `an even number of etcd members, ${count}, survives no more failures than ${count - 1}`;
  return undefined;
}
