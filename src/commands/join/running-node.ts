/** A retirement is for good, so `,retired` on the wrong node must not pass. A node whose CTDB runs is the wrong one. */
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { canonicalAddress, CTDB_PORT, type Node } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { readNodeStatus } from '../../ctdb/tool/node-status.ts';
import type { GatewayMember } from '../../etcd/gateway.ts';
import { probePort } from '../../setup/member/reach.ts';
import { insisting } from '../../setup/node/ask-ctdb.ts';
import { FILES } from '../../setup/node/layout.ts';
import { knownNodesOf, nodeName } from '../node-name.ts';
import { DISABLE_CTDB } from '../nodes-down.ts';
import { survey } from './live-cluster.ts';

/** Undefined if this node's ctdbd does not run, or does not know the node. */
async function isConnected(node: Node, { cluster }: Bundle, run: RunCommand): Promise<boolean | undefined> {
  const nodes = (await readNodeStatus(insisting(run))) ?? [];
  const known = knownNodesOf(cluster);
  const at = (address?: string): (typeof nodes)[number] | undefined =>
    nodes.find((one) => canonicalAddress(one.address) === address);
  // A site's own list may use another network than etcd. Then only the numbers are common.
  const status = known.some(({ address }) => at(address) !== undefined)
    ? at(node.address)
    : nodes.find(({ pnn }) => pnn === known.find(({ name }) => name === node.name)?.pnn);
  return status && !status.isDisconnected;
}

/**
 * @param member that of the node, if etcd still has it
 * @throws {SetupError}
 */
export async function refuseRunningNode(
  node: Node,
  member: GatewayMember | undefined,
  bundle: Bundle,
  run: RunCommand,
): Promise<void> {
  const name = nodeName(node, knownNodesOf(bundle.cluster));
  const connected = await isConnected(node, bundle, run);
  if (connected === false) return;
  const port = connected === true ? 'open' : await probePort(node.address, CTDB_PORT);
  if (port === 'open')
    throw new SetupError('join-retired', `the bundle retires ${name} for good, and CTDB is running there`, [
      `if it is the wrong node, copy ${FILES.installed} into the directory of init, and run init again; otherwise first run on that node:`,
      DISABLE_CTDB,
    ]);
  // A silent machine is dead, unless its member answers: then a firewall hides the port.
  if (port === 'silent' && (await survey(member?.clientURLs ?? [], bundle)).views.length > 0)
    throw new SetupError(
      'join-retired',
      `cannot find out whether CTDB still runs on ${name}: the machine is up, and its port ${CTDB_PORT} does not answer`,
      'first run join on a node whose CTDB is running',
    );
}
