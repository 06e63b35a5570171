/** Names the situation of this node, in the words of the rule's table. It gives no verdict. */
import { type Facts, isLost, type Peer, type Self } from './facts.ts';
import { ETCD_TIMEOUT_MS, QUIET_MS } from './timing.ts';

/** `due`: CTDB is about to give a lost node up. `last-moment`: no time is left to wait. `given-up`: it has done so with all. */
type Moment = 'due' | 'last-moment' | 'given-up';

interface Lock {
  /** `free`: or nobody renews it. `unproven`: there is a key, and etcd has not shown yet whether its holder renews. */
  readonly lock: 'unreadable' | 'free' | 'unproven' | 'held';
  readonly holder?: 'self' | 'reachable' | 'unreachable' | undefined;
}

export interface Situation extends Lock {
  /** It has had no recovery yet, so it has served nothing. */
  readonly isNew: boolean;
  /** Its ctdbd shuts down, and no node is silent. */
  readonly isShuttingDown: boolean;
  readonly isCtdbdLost: boolean;
  /** Others have stopped or banned it, or an earlier fence has, and this fence has not ended its sessions yet. */
  readonly isNewlyInactive: boolean;
  /** A lost node is connected again. Both have served meanwhile, and the other has the higher rank (`resets.ts`). */
  readonly yieldsAfterReset: boolean;
  /** It holds the lock, is unhealthy, and has lost all other nodes. */
  readonly stepsDown: boolean;
  readonly isNodeLost: boolean;
  /** At the last moment an unproven key counts as both, so the node needs the permission for both cases. */
  readonly countsAsHeld: boolean;
  readonly countsAsFree: boolean;
  /** A lost node reaches a third node, and ranks above this one. */
  readonly isOutranked: boolean;
  /**
   * This node is out of service and may not lead, and a lost node is alive. By coming back, this node could stop the lost one,
   * which may be the only node that can take the lock.
   */
  readonly blocksCandidate: boolean;
  readonly losesVote: boolean;
}

export function situationOf(facts: Facts): Situation {
  const { limits, self, peers } = facts;
  const lost = peers.filter((peer) => isLost(peer, limits));
  const moment = momentOf(lost, facts);
  // Until CTDB has given the lost nodes up, only answers count that are younger than the margin.
  const unreachable =
    moment === 'given-up'
      ? lost
      : peers.filter((peer) => peer.link !== 'connected' || peer.silentMs >= limits.marginMs);
  const { lock, holder } = lockOf(facts, moment, unreachable);
  const isBoth = lock === 'unproven' && moment === 'last-moment';
  const hasOthers = peers.length > 0 || self.stage === 'unknown';
  // A hung ctdbd silences the other nodes, and after a late ping they are lost a moment before it is.
  const leewayMs = moment === 'given-up' ? 0 : Math.min(QUIET_MS, limits.marginMs / 2);
  return {
    lock,
    holder,
    isNew: self.stage === 'new',
    isShuttingDown: self.stage === 'shutdown' && peers.every((peer) => peer.silentMs < limits.patienceMs),
    isCtdbdLost: hasOthers && self.silentMs >= limits.patienceMs - leewayMs,
    isNewlyInactive: hasOthers && self.isInactive && !facts.isFenced,
    yieldsAfterReset: facts.outrankedBy !== undefined,
    stepsDown: facts.stepsDown,
    isNodeLost: lost.length > 0,
    countsAsHeld: lock === 'held' || isBoth,
    countsAsFree: lock === 'free' || isBoth,
    isOutranked: lost.some((peer) => outranks(peer, self)),
    blocksCandidate: !self.isServing && !self.mayLead && lost.some(({ standing }) => standing !== undefined),
    losesVote: moment !== 'given-up' && !winsVote(facts, unreachable),
  };
}

function momentOf(lost: readonly Peer[], { limits }: Facts): Moment {
  const due = lost.filter(({ link }) => link === 'connected');
  if (due.length === 0) return 'given-up';
  return due.some(({ silentMs }) => silentMs >= limits.lastMomentMs) ? 'last-moment' : 'due';
}

function lockOf(facts: Facts, moment: Moment, unreachable: readonly Peer[]): Lock {
  const { limits, self, holder, leader, lockAgeMs } = facts;
  const isGivenUp = moment === 'given-up';
  const sideOf = (pnn: number | undefined): Lock['holder'] => {
    // The record names no node, and no broadcast does. So the holder is on the other side, unless this CTDB has no broadcasts.
    if (pnn === undefined) return isGivenUp && !facts.hasBroadcasts ? 'reachable' : 'unreachable';
    if (pnn === self.pnn) return 'self';
    return unreachable.some((peer) => peer.pnn === pnn) ? 'unreachable' : 'reachable';
  };
  if (lockAgeMs > (isGivenUp ? ETCD_TIMEOUT_MS : limits.marginMs)) {
    // A leader that still leads after the give-up has the lock, whatever etcd does.
    const leads = isGivenUp && leader !== undefined && sideOf(leader) !== 'unreachable';
    return leads ? { lock: 'held', holder: sideOf(leader) } : { lock: 'unreadable' };
  }
  if (holder === undefined || holder.isRenewing === false) return { lock: 'free' };
  return { lock: holder.isRenewing === true ? 'held' : 'unproven', holder: sideOf(holder.pnn) };
}

/**
 * Decides between two nodes that have lost each other and both reach a third. smbd grants the files of a node that CTDB has
 * given up, also without a recovery. A node that serves goes on; between equals, the one with the lower number.
 */
function outranks({ pnn, standing }: Peer, self: Self): boolean {
  if (standing === undefined) return false;
  // A stopped node yields, and is banned: it has told the other that it stays inactive, and `ctdb continue` can come at once.
  if (standing === 'inactive' || self.isStopped) return self.isStopped;
  return (standing === 'serving') === self.isServing ? pnn < self.pnn : standing === 'serving';
}

/**
 * Decides while nobody holds the lock. Two majorities have a node in common, so `outranks` decides between them. A node
 * whose connection was closed abstains: its ctdbd has exited, as in a shutdown.
 */
function winsVote({ self, peers, lastLeader }: Facts, unreachable: readonly Peer[]): boolean {
  // CTDB bans a leader without the lock for 300 s when it gives a node up, unless it is banned at that moment (samba,
  // `do_recovery` in ctdb/server/ctdb_recoverd.c).
  if (self.claimsLead) return false;
  const near =
    peers.filter((peer) => peer.hasVote && !unreachable.includes(peer)).length + Number(self.hasVote);
  const silent = unreachable.filter(({ hasVote, link }) => hasVote && link !== 'closed');
  // In a tie, the half without the last leader wins. That is the half that is left if the leader has died.
  return near > silent.length || (near === silent.length && silent.some(({ pnn }) => pnn === lastLeader));
}
