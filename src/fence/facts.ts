/** What the rule knows. */
import type { Standing } from '../ctdb/socket/control-port.ts';
import type { Limits } from './timing.ts';

/** Another node, as this one sees it. */
export interface Peer {
  readonly pnn: number;
  /**
   * `connected`: CTDB counts it, whether or not it answers. `given-up`: CTDB has dropped it after a silence. `closed`: its connection has
   * ended without one, as when its ctdbd exits, or was never made.
   */
  readonly link: 'connected' | 'given-up' | 'closed';
  /** For how long it has owed an answer; or had, when CTDB gave it up. A closed link owes none. */
  readonly silentMs: number;
  /** It took part in this node's last recovery. */
  readonly hasVote: boolean;
  /** What a third node passes on from it. */
  readonly standing: Standing | undefined;
}

export interface Self extends Pick<Peer, 'pnn' | 'silentMs' | 'hasVote'> {
  /** `unknown`: ctdbd has never answered. `new`: it has had no recovery yet, so it has served nothing. */
  readonly stage: 'unknown' | 'new' | 'running' | 'shutdown';
  /** By `ctdb stop` or a ban, whoever has asked for it, and until a recovery has taken it back. */
  readonly isInactive: boolean;
  /** By `ctdb stop`. */
  readonly isStopped: boolean;
  /** Its standing is `serving`. */
  readonly isServing: boolean;
  readonly mayLead: boolean;
  /** Its recovery daemon has led, and has neither resigned nor heard of an election since. */
  readonly claimsLead: boolean;
}

export interface Holder {
  /** Undefined when its record names no node. */
  readonly pnn: number | undefined;
  /** Undefined until etcd has shown a renewal, since the holder's node fell silent if it did, or that there are none. */
  readonly isRenewing: boolean | undefined;
}

/** From the answers of ctdbd, the other nodes and etcd. */
export interface Observation {
  readonly limits: Limits;
  readonly self: Self;
  readonly peers: readonly Peer[];
  /** Undefined when the lock is free. */
  readonly holder: Holder | undefined;
  /** The age of what is known of the lock. */
  readonly lockAgeMs: number;
  /** The node whose broadcasts arrive now, while this node is not in recovery mode. */
  readonly leader: number | undefined;
  readonly lastLeader: number | undefined;
  /** False before CTDB 4.16. */
  readonly hasBroadcasts: boolean;
}

export interface Facts extends Observation {
  /** The fence has stopped this node, and no recovery has taken it back yet. */
  readonly isFenced: boolean;
  /** From `resets.ts`. */
  readonly outrankedBy: number | undefined;
  /** From `step-down.ts`. */
  readonly stepsDown: boolean;
}

export const isLost = ({ link, silentMs }: Peer, { patienceMs }: Limits): boolean =>
  link !== 'connected' || silentMs >= patienceMs;
