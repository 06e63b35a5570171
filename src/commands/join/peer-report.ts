/** Tells which peers the member on this node does not reach. */
import { membersOf, PEER_PORT } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { failuresText } from '../../setup/member/reach.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { probePeers } from './live-cluster.ts';

/** A member that waits for its peers does not answer its clients, so every other message would name their port. */
export async function reportPeers(plan: Plan, bundle: Bundle, command: string): Promise<void> {
  const failures = (await probePeers(bundle)).filter((one) => 'reason' in one);
  if (failures.length === 0) return;
  const count = membersOf(bundle.cluster).length;
  const waits = count - failures.length <= count / 2;
  const message = `this member ${waits ? 'waits for its peers' : 'does not reach all its peers'} at ${failuresText(failures)}`;
  const remedy = `run ${command} there; if that is done, open port ${PEER_PORT} between the members`;
  // Until all nodes have joined, that is as it should be.
  if (failures.every(({ kind }) => kind === 'refused')) plan.next.unshift(`${message}: ${remedy}`);
  else plan.warnings.push({ id: 'join-peers', message, remedy });
}
