/** What a later run of `init` may change about a cluster. */
import { SetupError } from '../../base/errors.ts';
import { type Cluster, membersOf, type Node, nodeText } from '../../bundle/cluster.ts';

type Outline = Pick<Cluster, 'name' | 'nodes'>;

const memberNames = (cluster: Outline): string =>
  membersOf(cluster)
    .map(({ name }) => name)
    .sort()
    .join();
const ctdbNames = ({ nodes }: Outline): string[] =>
  nodes.filter(({ runsCtdb }) => runsCtdb).map(({ name }) => name);

/** The nodes that have a new address. */
export const movedNodes = (before: Outline, after: Outline): Node[] =>
  after.nodes.filter((node) =>
    before.nodes.some((old) => old.name === node.name && old.address !== node.address),
  );

function forbiddenChange(before: Outline, after: Outline): string | undefined {
  if (after.name !== before.name) return `the cluster's name is ${before.name}`;
  if (memberNames(after) !== memberNames(before)) return 'etcd members cannot be added or left out';
  if (ctdbNames(before).some((name, pnn) => ctdbNames(after)[pnn] !== name))
    return 'CTDB numbers its nodes by their order, so none can move or be left out';
  return movedNodes(before, after).length > 1 ? 'only one address can change at a time' : undefined;
}

/** @throws {SetupError} */
export function checkChange(before: Outline, after: Outline): void {
  const message = forbiddenChange(before, after);
  const remedy = `repeat the list ${before.nodes.map(nodeText).join(' ')}, with new ctdb-only nodes last, or use a new directory`;
  if (message !== undefined) throw new SetupError('init-changed', message, remedy);
}

/** What the administrator has to do about a new address. */
export const stepsAfterMove = ({ name, runsCtdb, runsEtcd }: Node): string[] => [
  ...(runsEtcd
    ? [
        `${name} has a new address: join it first, with --replace`,
        'if the cluster has never run, these bundles cannot start it: run init with a new directory',
      ]
    : []),
  ...(runsCtdb ? [`with CTDB stopped everywhere, correct the address of ${name} in each nodes file`] : []),
];
