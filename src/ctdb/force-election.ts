import type { ElectionPort } from './socket/control-port.ts';

/**
 * Does what CTDB does at its `leader timeout` (samba, `force_election` in ctdb/server/ctdb_recoverd.c). Recovery mode makes
 * the next leader recover. Without it, that leader recovers only if an lmaster has left, and requests for the records of the
 * former leader can hang for good.
 *
 * CTDB waits until each node has confirmed the mode, which takes until it gives a silent node up. Here the order is enough:
 * each node gets both packets over one connection.
 */
export function forceElection(
  daemon: Pick<ElectionPort, 'setRecoveryMode' | 'callElection'>,
  to: 'this' | 'all',
): void {
  daemon.setRecoveryMode();
  daemon.callElection(to);
}
