/**
 * The rule of self-fencing: a node without a leader may serve files only while nobody can have recovered without it.
 * CTDB does not enforce this: a node that loses the lock starts an election and goes on serving. See docs/safety.md.
 */

/** The result of a ping. `silent`: no answer, but CTDB has not given the node up yet. */
export type Reach = 'answers' | 'silent' | 'disconnected';

/** What etcd shows of the lock. */
export type LockFacts =
  /** `pending`: etcd still has time to answer. `free`: no key, or only the one that this node's holder left. */
  | { readonly kind: 'pending' | 'unreachable' | 'free' }
  | {
      readonly kind: 'held';
      /** The holder's node. */
      readonly reach: Reach;
      /** The holder has taken or renewed the lock since its node went out of reach. */
      readonly hasRenewed: boolean;
    };

export interface FenceFacts {
  /** This node held the lock, and has not been seen together with all nodes or with a new holder since. */
  readonly isFormerLeader: boolean;
  /** An election sets CTDB's recovery mode, and only a leader clears it. */
  readonly isRecovering: boolean;
  /** All nodes, including this one. */
  readonly nodes: readonly Reach[];
  readonly lock: LockFacts;
}

export type FenceVerdict =
  /** A leader has recovered this node. Nothing is left to watch. */
  | 'has-leader'
  /** Nobody has recovered without this node. */
  | 'safe'
  /** A node is missing, but nothing shows that it leads. */
  | 'undecided'
  /** A node is missing, and may hold the lock. */
  | 'fence-no-etcd'
  /** A missing node holds the lock. */
  | 'fence-other-side';

export function decideFence({ isFormerLeader, isRecovering, nodes, lock }: FenceFacts): FenceVerdict {
  // A former leader can still be in normal mode from its own last recovery.
  if (!isRecovering && !isFormerLeader) return 'has-leader';
  if (nodes.every((reach) => reach === 'answers')) return 'safe';
  // A former leader has only the margin of its lease. Any other node can wait until CTDB gives a node up, so that a
  // busy peer does not fence it.
  const isLost = (reach: Reach): boolean =>
    reach === 'disconnected' || (reach === 'silent' && isFormerLeader);
  switch (lock.kind) {
    case 'pending':
    case 'free':
      return 'undecided';
    case 'unreachable':
      // A majority is no excuse: CTDB lets a single node hold the lock.
      return nodes.some(isLost) ? 'fence-no-etcd' : 'undecided';
    case 'held':
      if (lock.reach === 'answers') return 'safe';
      return isLost(lock.reach) && lock.hasRenewed ? 'fence-other-side' : 'undecided';
  }
}

// Long enough to freeze the databases. If they are not frozen when a ban expires, CTDB bans the node again for
// RecoveryBanPeriod, 300 s (samba, ctdb/server/ctdb_banning.c).
const SHORTEST_BAN_S = 5;

// A fenced node has to be back within 30 s of the network.
const LONGEST_BAN_S = 25;

/**
 * The length of the ban, in seconds. A leader's recovery daemon is blocked until CTDB has given the silent nodes up. If it
 * is not banned at that moment, it finds itself leader without the lock and bans the node for 300 s (samba, `do_recovery`
 * in ctdb/server/ctdb_recoverd.c).
 * @param nodeTimeoutMs the longest time in which CTDB gives a node up
 */
export function banSecondsOf({ isFormerLeader, nodes }: FenceFacts, nodeTimeoutMs: number): number {
  if (!isFormerLeader || !nodes.includes('silent')) return SHORTEST_BAN_S;
  return Math.min(Math.max(nodeTimeoutMs / 1_000, SHORTEST_BAN_S), LONGEST_BAN_S);
}
