/** Tells which peers the member on this node does not reach. */
import { membersOf, PEER_PORT } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { failuresText, separateStalled } from '../../setup/member/reach.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { probePeers } from './live-cluster.ts';

/** A member that waits for its peers does not answer its clients, so every other message would name their port. */
export async function reportPeers(plan: Plan, bundle: Bundle, command: string): Promise<void> {
  const failures = (await probePeers(bundle)).filter((one) => 'reason' in one);
  const { stalls, unreached } = await separateStalled(failures);
  plan.warnings.push(...stalls.map((stall) => ({ ...stall, id: 'join-peers' })));
  if (unreached.length === 0) return;
  const count = membersOf(bundle.cluster).length;
  const waits = count - failures.length <= count / 2;
  const message = `this member ${waits ? 'waits for its peers' : 'does not reach all its peers'} at ${failuresText(unreached)}`;
  const remedy = `run ${command} there; if that is done, open port ${PEER_PORT} between the members`;
  // Until all nodes have joined, that is as it should be.
  if (unreached.every(({ kind }) => kind === 'refused')) plan.next.unshift(`${message}: ${remedy}`);
  else plan.warnings.push({ id: 'join-peers', message, remedy });
}
