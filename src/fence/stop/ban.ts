/** Keeps this node out of CTDB's recoveries. A ban freezes its databases, and makes CTDB release its addresses. */
import type { Daemon, DaemonState } from '../../ctdb/socket/control-port.ts';
import { BAN_S, ETCD_TIMEOUT_MS, RENEW_MS, STEP_MS } from '../timing.ts';

// A fence on the other side needs up to ETCD_TIMEOUT_MS and three steps to see that this node has taken the lock. The deferral
// has to last that long from any moment until it is renewed.
const DEFER_S = Math.ceil((ETCD_TIMEOUT_MS + RENEW_MS + 3 * STEP_MS) / 1_000);

export type BanPort = Pick<Daemon, 'ban' | 'deferRecovery' | 'flush'>;

/**
 * A ban that the next state of ctdbd will not show yet.
 * - `owed`: a stop has begun, and its ban waits for that state.
 * - `queued`: the ban was sent to a hung ctdbd, which first answers an earlier request for its state.
 */
type Pending = 'none' | 'owed' | 'queued';

export class Ban {
  readonly #daemon: BanPort;
  readonly #now: () => number;
  #pending: Pending = 'none';
  #bannedAtMs = -Infinity;
  #deferredAtMs = -Infinity;

  constructor(daemon: BanPort, now: () => number) {
    this.#daemon = daemon;
    this.#now = now;
  }

  get pending(): Pending {
    return this.#pending;
  }

  /**
   * Bans the node at the next state, also if the cause has ended by then. Without a ban CTDB would not release the addresses,
   * and would put back those that the fence removes.
   */
  owe(): void {
    if (this.#pending === 'none') this.#pending = 'owed';
  }

  /** Call it with each state of ctdbd, at once: a ban replaces any other, so it has to be based on the present one. */
  onState(state: DaemonState, isNeeded: boolean): void {
    const { pnn, banS, isFrozen } = state;
    const nowMs = this.#now();
    const isDue = isNeeded || this.#pending === 'owed';
    this.#pending = 'none';
    // If a ban expires before the databases are frozen, CTDB bans the node for 300 s (samba, ctdb/server/ctdb_banning.c).
    // A stopped node is banned too, because `ctdb continue` can come at any moment.
    const isWanted = (isDue && state.runState !== 'shutdown') || (banS === BAN_S && !isFrozen);
    const isForeign = banS > BAN_S;
    // A recovery that began before the ban still thaws the node, and only a new ban freezes it again.
    const isThawed = banS === BAN_S && state.isRecovered;
    const needsRenewal = banS === 0 || isThawed || nowMs - this.#bannedAtMs >= RENEW_MS - STEP_MS / 2;
    if (!isWanted || !state.mayBan || isForeign || !needsRenewal) return;
    if (isThawed) this.#daemon.ban(pnn, 0);
    this.#bannedAtMs = nowMs;
    this.#daemon.ban(pnn, BAN_S);
    this.#daemon.flush(); // a search for sessions may follow in this turn
  }

  /** For a ctdbd that hangs, with its last state. It finds the ban when it wakes. */
  queue(state: DaemonState): void {
    this.#bannedAtMs = -Infinity; // a running ban can expire during the hang
    this.onState(state, true);
    this.#pending = 'queued';
  }

  /**
   * A fenced node has to be able to take a free lock, because the lost nodes may be dead. If they are not, their fences need
   * time to see the new holder before this node serves.
   */
  deferRecovery(): void {
    if (this.#now() - this.#deferredAtMs < RENEW_MS) return;
    this.#deferredAtMs = this.#now();
    this.#daemon.deferRecovery(DEFER_S);
  }
}
