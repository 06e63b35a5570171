/** Who leads and who holds the lock, as far as CTDB's broadcasts and etcd have shown it. */
import type { DaemonState } from '../ctdb/socket/control-port.ts';
import { nodeOfHolder } from '../ctdb/holder-node.ts';
import type { Observation } from './facts.ts';
import type { LockView } from './lock-watch.ts';
import { NEWS_MS, PING_MS, QUIET_MS } from './timing.ts';

interface Lead extends Pick<Observation, 'lockAgeMs' | 'leader' | 'lastLeader' | 'hasBroadcasts'> {
  readonly claimsLead: boolean;
  /** Undefined until the lock has been read. */
  readonly lock: LockView | undefined;
  /** The record may name no node (`nodeOfHolder`). Then the leader's broadcast does. */
  readonly holderPnn: number | undefined;
}

/** The last broadcast that has named a leader. */
export interface Broadcast {
  readonly pnn: number;
  readonly atMs: number;
  /** An election has begun since; or it names this node, whose leader role has been turned off since. */
  readonly isOver: boolean;
  /** The last time that a broadcast has named another node than the last leader. */
  readonly change: { readonly from: number | undefined; readonly atMs: number } | undefined;
}

export class Leadership {
  readonly #now: () => number;
  #state: DaemonState | undefined;
  #broadcast: Broadcast | undefined;
  /** The node of the last broadcast, or a holder that etcd has shown since. */
  #lastLeader: number | undefined;
  #hasBroadcasts = false;
  /**
   * `view` is the last reading of the lock, and `pnn` the node of its holder. `sinceMs` is when the fence first saw the holder on
   * that node. While there is no reading yet, `sinceMs` is when the fence began to read.
   */
  #lock: { readonly view?: LockView; readonly pnn?: number | undefined; readonly sinceMs: number } = {
    sinceMs: 0,
  };

  constructor(now: () => number) {
    this.#now = now;
  }

  /** The broadcast of the node that CTDB takes for its leader. Undefined during an election. */
  get current(): Broadcast | undefined {
    return this.#broadcast?.isOver === false ? this.#broadcast : undefined;
  }

  get lastLeader(): number | undefined {
    return this.#lastLeader;
  }

  get hasBroadcasts(): boolean {
    return this.#hasBroadcasts;
  }

  onState(state: DaemonState): void {
    this.#state = state;
    if (!state.mayLead && this.current?.pnn === state.pnn) this.#endLead();
  }

  /** @param pnn undefined in an election */
  onBroadcast(pnn: number | undefined): void {
    this.#hasBroadcasts = true;
    if (pnn === undefined) {
      this.#endLead();
      return;
    }
    const atMs = this.#now();
    const change = pnn === this.#lastLeader ? this.#broadcast?.change : { from: this.#lastLeader, atMs };
    this.#broadcast = { pnn, atMs, isOver: false, change };
    this.#lastLeader = pnn;
  }

  /** Forgets the lock, because the fence starts to read it anew. */
  resetLock(): void {
    this.#lock = { sinceMs: this.#now() };
  }

  onLock(view: LockView): void {
    const pnn = nodeOfHolder(view.holder?.record, this.#state?.nodes ?? [])?.pnn;
    const sinceMs = pnn === this.#lock.pnn ? this.#lock.sinceMs : view.sentAtMs;
    this.#lock = { view, pnn, sinceMs };
    // Across a cut, only etcd shows a new leader. Another node counts as such only when its own fence has had time to see that
    // too. Otherwise each of the two could take the other for the last leader, and both would win a tied vote.
    const isKnownThere = pnn === this.#state?.pnn || view.sentAtMs - sinceMs >= PING_MS + QUIET_MS;
    if (pnn !== undefined && isKnownThere) this.#lastLeader = pnn;
  }

  observe(nowMs: number): Lead {
    const [broadcast, { view: lock, pnn: holderPnn, sinceMs }] = [this.#broadcast, this.#lock];
    const sender = broadcast !== undefined && nowMs - broadcast.atMs < NEWS_MS ? broadcast.pnn : undefined;
    // A node can take the lock and broadcast after the fence has read the lock as free. Until the next reading, the fence ignores
    // that change of the leader, or it would take the new one for a leader that has lost its lock.
    const freeAtMs = lock !== undefined && lock.holder === undefined ? lock.sentAtMs : Infinity;
    const change = (broadcast?.change?.atMs ?? -Infinity) >= freeAtMs ? broadcast?.change : undefined;
    const namesThisNode = this.current !== undefined && this.current.pnn === this.#state?.pnn;
    return {
      lock,
      holderPnn: holderPnn ?? sender,
      claimsLead: namesThisNode && change === undefined,
      lockAgeMs: nowMs - (lock?.sentAtMs ?? sinceMs),
      leader: this.#state?.isRecovering === false ? sender : undefined,
      lastLeader: change?.from ?? this.#lastLeader,
      hasBroadcasts: this.#hasBroadcasts,
    };
  }

  #endLead(): void {
    if (this.#broadcast !== undefined) this.#broadcast = { ...this.#broadcast, isOver: true };
  }
}
