/** A firewall that drops only new connections leaves those between the members open. So it shows only after their next start. */
import { CLIENT_PORT, type Node, PEER_PORT, peerUrl } from '../../bundle/cluster.ts';
import { gatewayAt } from '../../etcd/gateway.ts';
import { type Failure, failuresText, probePort, separateStalled } from '../member/reach.ts';
import { type Version, versionAt } from '../member/versions.ts';
import { FILES } from '../node/layout.ts';
import { textOf } from '../node/read.ts';
import { doubt, type Risk } from './risk.ts';

const ABOUT = 'whether the member reaches its peers';

export const findPeerRisks = (own: Node, peers: readonly Node[]): Promise<Risk[]> =>
  peers.length === 0 ? Promise.resolve([]) : probe(own, peers).catch(doubt(ABOUT));

async function probe(own: Node, peers: readonly Node[]): Promise<Risk[]> {
  // With the member's key, because etcd logs each other connection as rejected. `drift.ts` reports a file that is lost.
  const [ca, member] = await Promise.all([textOf(FILES.ca), textOf(FILES.member)]);
  if (ca === '' || member === '') return [];
  const ask = (node: Node): Promise<Version | Failure> => versionAt(gatewayAt(peerUrl(node), ca, member));
  const failuresAt = async (node: Node): Promise<Failure[]> => {
    const answer = await ask(node);
    // A failure of TLS shows an open port. And the member can have stopped since its answer.
    if (!('reason' in answer) || answer.kind === 'foreign') return [];
    return (await probePort(node.address, CLIENT_PORT)) === 'open' ? [answer] : [];
  };
  const { stalls, unreached } = await separateStalled((await Promise.all(peers.map(failuresAt))).flat());
  if (unreached.length === 0) return stalls;
  // SELinux gives EACCES for any address. A firewall that rejects IPv6 gives it too, but only for another machine.
  const isDenied = (answer: Version | Failure): boolean => 'reason' in answer && answer.reason === 'EACCES';
  if (unreached.every(isDenied) && isDenied(await ask(own)))
    return [
      { message: `cannot tell ${ABOUT}: this process may not connect to port ${PEER_PORT}`, isNote: true },
    ];
  return [
    ...stalls,
    {
      message: `the member cannot connect anew to ${failuresText(unreached)}, so etcd can be without a quorum after a restart`,
      remedy: `open port ${PEER_PORT} between the members, and restart none of them until then`,
    },
  ];
}
