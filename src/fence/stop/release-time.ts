/** For how long CTDB may release this node's addresses in a stop: until the other nodes can take them over. */
import { type Facts, isLost } from '../facts.ts';
import type { Cause } from '../rule.ts';
import { PING_MS } from '../timing.ts';

// From the give-up of a node until another has its addresses: a recovery, its check of the lock, and a takeover run.
const TAKEOVER_MS = 500;

// CTDB gets this long even if another node has the addresses already. It does less harm to have an address on two nodes for a
// second than to skip its `releaseip` event.
const LEAST_MS = 1_000;

/** @param awakeMs for how long this fence has run without a stall */
export function releaseTimeMs(cause: Cause, { peers, limits, lockAgeMs }: Facts, awakeMs: number): number {
  // The leader still reaches an inactive node, and moves no address before that node has released it.
  if (cause === 'fence-inactive') return Infinity;
  const leftAfter = (silentMs: number): number =>
    Math.max(limits.giveUpMs - PING_MS - silentMs + TAKEOVER_MS, LEAST_MS);
  const lost = peers.filter((peer) => isLost(peer, limits));
  const connected = lost.filter(({ link }) => link === 'connected');
  if (connected.length > 0) return leftAfter(Math.max(...connected.map(({ silentMs }) => silentMs)));
  // CTDB has given all lost nodes up. Those that the last recovery has left out still need the lock and a deferred recovery
  // before they can take an address, which leaves CTDB the usual time. After a reset or a pause, they may be serving already.
  const isOutage = cause === 'fence-no-etcd' && awakeMs >= lockAgeMs;
  return isOutage && lost.every(({ hasVote }) => !hasVote) ? leftAfter(limits.patienceMs) : LEAST_MS;
}
