/** Makes up for what CTDB can miss when it gives a node its public addresses back. */
import type { Daemon, DaemonState } from '../ctdb/socket/control-port.ts';

/** Call it once after each recovery, unless the node is fenced. */
export function careForAddresses(
  daemon: Pick<Daemon, 'announceAddresses' | 'readAddressHosts' | 'askForTakeoverRun'>,
  { pnn, runState, isUnhealthy, isRecovering }: DaemonState,
): void {
  // A paused node keeps its addresses while another node takes them. If it gets them back, CTDB sends no gratuitous ARP.
  daemon.announceAddresses(pnn);
  // Such a node gets no address now, and CTDB starts a takeover run itself when that changes.
  if (runState !== 'running' || isUnhealthy || isRecovering) return;
  // If a ban ends just as a recovery begins, the node takes part in the recovery, but the takeover run still has it as banned.
  daemon.readAddressHosts((hosts) => {
    const hasAnyNodeTwo = new Set(hosts).size < hosts.length;
    if (!hosts.includes(pnn) && hasAnyNodeTwo) daemon.askForTakeoverRun(pnn);
  });
}
