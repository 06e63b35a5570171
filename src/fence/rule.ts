/**
 * The folder `fence` guarantees that before one node gives another up, one of the two has stopped serving files, under the
 * assumptions of docs/safety.md. It cannot stop writes that are already inside the storage. This file is the rule: two
 * nodes that have lost each other never both get a permission from it. test/fence checks that in a model.
 */
import type { Standing } from '../ctdb/control-port.ts';
import { ETCD_TIMEOUT_MS, type Limits } from './timing.ts';

/** Another node, as this one sees it. */
export interface Peer {
  readonly pnn: number;
  /** For how long it has owed an answer. 0 if its connection was closed, as when its ctdbd exits. */
  readonly silentMs: number;
  readonly isGivenUp: boolean;
  /** It took part in this node's last recovery. */
  readonly hasVote: boolean;
  /** What a third node passes on from it. */
  readonly standing: Standing | undefined;
}

export interface Holder {
  /** Undefined when its record names no node. */
  readonly pnn: number | undefined;
  /** Undefined until etcd has shown a renewal, since the holder's node fell silent if it did, or that there are none. */
  readonly isRenewing: boolean | undefined;
}

export interface Facts {
  readonly limits: Limits;
  readonly self: Pick<Peer, 'pnn' | 'silentMs' | 'hasVote'> & {
    readonly isServing: boolean;
    readonly mayLead: boolean;
    /** Its recovery daemon has led, and has neither resigned nor heard of an election since. */
    readonly claimsLead: boolean;
  };
  readonly peers: readonly Peer[];
  /** Undefined when the lock is free, or has not been read yet. */
  readonly holder: Holder | undefined;
  /** The age of what is known of the lock. */
  readonly lockAgeMs: number;
  /** The node whose broadcasts arrive now, while this node is not in recovery mode. */
  readonly leader: number | undefined;
  readonly lastLeader: number | undefined;
}

/** The identifiers in docs/failure-guide.md. */
export type Cause = 'fence-ctdbd' | 'fence-no-etcd' | 'fence-other-side' | 'fence-half-cut' | 'fence-no-lock';

/** `no-holder`: the node may serve, but if it has been stopped, it must not come back at once by taking the lock. */
export type Verdict = Cause | 'serve' | 'no-holder';

export const isLost = ({ silentMs, isGivenUp }: Peer, { patienceMs }: Limits): boolean =>
  isGivenUp || silentMs >= patienceMs;

export function decide(facts: Facts): Verdict {
  const { limits, self, peers } = facts;
  if (peers.length > 0 && self.silentMs >= limits.patienceMs) return 'fence-ctdbd';
  const lost = peers.filter((peer) => isLost(peer, limits));
  if (lost.length === 0) return 'serve';

  // CTDB is about to give these up. Until it has, only answers count that are younger than the margin.
  const due = lost.filter(({ isGivenUp }) => !isGivenUp);
  const isDue = due.length > 0;
  const away = isDue ? peers.filter((peer) => peer.isGivenUp || peer.silentMs >= limits.marginMs) : lost;
  const isNear = (pnn: number | undefined): boolean =>
    pnn !== undefined && !away.some((peer) => peer.pnn === pnn);

  let { holder } = facts;
  if (facts.lockAgeMs > (isDue ? limits.marginMs : ETCD_TIMEOUT_MS)) {
    // A lost node may hold the lock. A majority is no excuse, because CTDB lets a single node lead.
    if (isDue || !isNear(facts.leader)) return 'fence-no-etcd';
    holder = { pnn: facts.leader, isRenewing: true };
  }

  const yields = lost.some((peer) => outranks(peer, self)) ? 'fence-half-cut' : undefined;
  const ifNoHolder = isDue && !winsVote(facts, away) ? 'fence-no-lock' : undefined;
  if (holder === undefined || holder.isRenewing === false) {
    // A stopped node that cannot take the lock must not outrank the only one that can.
    const isInTheWay =
      !self.isServing && !self.mayLead && lost.some(({ standing }) => standing !== undefined);
    return isInTheWay ? 'fence-half-cut' : (yields ?? ifNoHolder ?? 'no-holder');
  }

  const isFar = !isNear(holder.pnn) && (holder.pnn !== undefined || isDue);
  const ifHolder = isFar ? 'fence-other-side' : undefined;
  const unlessOwn = holder.pnn === self.pnn ? undefined : yields;
  if (holder.isRenewing === true) return ifHolder ?? unlessOwn ?? 'serve';
  // Still unknown: at the last moment this node needs the permission for both cases.
  const isLate = due.some(({ silentMs }) => silentMs >= limits.lastMomentMs);
  return (isLate ? (ifHolder ?? yields ?? ifNoHolder) : unlessOwn) ?? 'no-holder';
}

/**
 * Decides between two nodes that have lost each other and both reach a third. smbd grants the files of a node that CTDB has
 * given up, also without a recovery. A node that serves goes on; between equals, the one with the lower number.
 */
function outranks({ pnn, standing }: Peer, self: Facts['self']): boolean {
  if (standing === undefined || standing === 'stopped') return false;
  return (standing === 'serving') === self.isServing ? pnn < self.pnn : standing === 'serving';
}

/**
 * Decides while nobody holds the lock. Two majorities have a node in common, so `outranks` decides between them. A node
 * whose connection was closed abstains: its ctdbd has exited, as in a shutdown.
 */
function winsVote({ self, peers, lastLeader }: Facts, away: readonly Peer[]): boolean {
  // CTDB bans a leader without the lock for 300 s when it gives a node up, unless it is banned at that moment (samba,
  // `do_recovery` in ctdb/server/ctdb_recoverd.c).
  if (self.claimsLead) return false;
  const near = peers.filter((peer) => peer.hasVote && !away.includes(peer)).length + Number(self.hasVote);
  const silent = away.filter(({ hasVote, silentMs }) => hasVote && silentMs > 0);
  // Of two halves, the one wins that would be left if the last leader had died.
  return near > silent.length || (near === silent.length && silent.some(({ pnn }) => pnn === lastLeader));
}
