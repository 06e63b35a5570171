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
  /** The record of an earlier release may name no node. Then the leader's broadcast does. */
  readonly holderPnn: number | undefined;
}

export class Leadership {
  readonly #now: () => number;
  #state: DaemonState | undefined;
  #lock: LockView | undefined;
  /** The holder's node, and since when each reading has shown it; before the first, since when the lock is read. */
  #read: { readonly pnn?: number | undefined; readonly sinceMs: number } = { sinceMs: 0 };
  #broadcast: { readonly pnn: number; readonly atMs: number } | undefined;
  #lastLeader: number | undefined;
  /** The last change of the leader that a broadcast has shown. */
  #change: { readonly from: number | undefined; readonly atMs: number } | undefined;
  #claimsLead = false;
  #hasBroadcasts = false;

  constructor(now: () => number) {
    this.#now = now;
  }

  get lastLeader(): number | undefined {
    return this.#lastLeader;
  }

  get hasBroadcasts(): boolean {
    return this.#hasBroadcasts;
  }

  onState(state: DaemonState): void {
    this.#state = state;
    if (!state.mayLead) this.#claimsLead = false;
  }

  /** @param pnn undefined in an election */
  onBroadcast(pnn: number | undefined): void {
    this.#claimsLead = pnn !== undefined && pnn === this.#state?.pnn;
    this.#hasBroadcasts = true;
    if (pnn === undefined) return;
    this.#broadcast = { pnn, atMs: this.#now() };
    if (pnn !== this.#lastLeader) this.#change = { from: this.#lastLeader, atMs: this.#broadcast.atMs };
    this.#lastLeader = pnn;
  }

  /** Forgets the lock, because the fence starts to read it anew. */
  resetLock(): void {
    this.#lock = undefined;
    this.#read = { sinceMs: this.#now() };
  }

  onLock(view: LockView): void {
    this.#lock = view;
    const pnn = nodeOfHolder(view.holder?.record, this.#state?.nodes ?? [])?.pnn;
    if (pnn !== this.#read.pnn) this.#read = { pnn, sinceMs: view.sentAtMs };
    // No broadcast crosses a cut. Another holder counts only when its own fence has had time to see it, or both would take the
    // other for the last leader, and win a tie.
    const isKnownThere = pnn === this.#state?.pnn || view.sentAtMs - this.#read.sinceMs >= PING_MS + QUIET_MS;
    if (pnn !== undefined && isKnownThere) this.#lastLeader = pnn;
  }

  observe(nowMs: number): Lead {
    const [broadcast, lock] = [this.#broadcast, this.#lock];
    const sender = broadcast !== undefined && nowMs - broadcast.atMs < NEWS_MS ? broadcast.pnn : undefined;
    // A leader that is younger than the reading of a free lock is not one without the lock.
    const freeAtMs = lock !== undefined && lock.holder === undefined ? lock.sentAtMs : Infinity;
    const change = (this.#change?.atMs ?? -Infinity) >= freeAtMs ? this.#change : undefined;
    return {
      lock,
      holderPnn: this.#read.pnn ?? sender,
      claimsLead: this.#claimsLead && change === undefined,
      lockAgeMs: nowMs - (lock?.sentAtMs ?? this.#read.sinceMs),
      leader: this.#state?.isRecovering === false ? sender : undefined,
      lastLeader: change?.from ?? this.#lastLeader,
      hasBroadcasts: this.#hasBroadcasts,
    };
  }
}
