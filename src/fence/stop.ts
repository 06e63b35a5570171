/** Stops this node, and keeps it stopped. After the ban it stays frozen until a leader's recovery takes it back. */
import type { Daemon, DaemonState } from '../ctdb/control-port.ts';
import type { Machine } from './machine.ts';
import { BAN_S, ETCD_TIMEOUT_MS, PING_MS, RENEW_MS, STEP_MS } from './timing.ts';

// Longer than a fence on the other side can overlook that this node has taken the lock, also just before the next renewal.
const DEFER_S = Math.ceil((ETCD_TIMEOUT_MS + RENEW_MS + 3 * STEP_MS) / 1_000);

interface Tools {
  readonly daemon: Pick<Daemon, 'ban' | 'deferRecovery'>;
  readonly machine: Pick<Machine, 'endSessions' | 'suspendSessions' | 'removeAddresses'>;
  readonly now: () => number;
}

/**
 * `freezing`: a new session can still open a file, so sessions are killed again and again. `frozen`: the databases are
 * locked, and the node waits for a recovery that takes it back.
 */
export type Phase = 'serving' | 'freezing' | 'frozen';

export class Stop {
  readonly #tools: Tools;
  #phase: Phase = 'serving';
  /** ctdbd has not answered since the addresses were removed, and the ban was sent. */
  #hasActedAlone = false;
  #endedAtMs = -Infinity;
  #bannedAtMs = -Infinity;
  #deferredAtMs = -Infinity;

  constructor(tools: Tools) {
    this.#tools = tools;
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** From `begin` until a recovery has taken the node back. */
  get isFenced(): boolean {
    return this.#phase !== 'serving';
  }

  /**
   * A ban alone is not enough: it leaves open files to clients of the node's own address.
   * @param hung the last state of ctdbd, if its silence is the cause
   */
  begin(hung?: DaemonState): void {
    this.#phase = 'freezing';
    if (hung === undefined) this.#endSessions();
    else {
      // The next step kills them, when the addresses are gone. A client that noticed earlier would connect again, and wait
      // for its own timeout: the node that takes the address over resets only connections that CTDB has learned of.
      this.#tools.machine.suspendSessions();
      this.#actAlone(hung);
    }
  }

  /** Call it with each state of ctdbd, at once: a ban replaces any other, so it has to be based on the present one. */
  onState(state: DaemonState, hasCause: boolean): void {
    const isBeforeBan = this.#hasActedAlone; // it was asked for before ctdbd hung
    this.#hasActedAlone = false;
    if (state.isRecovered && state.banS === 0 && !hasCause && !isBeforeBan) this.#phase = 'serving';
    const isBanned = this.#ban(state, hasCause);
    // Until a ban has frozen the databases, a new session can open a file.
    if (this.#phase === 'freezing' || (hasCause && !state.isFrozen)) this.#endSessions();
    if (this.isFenced)
      this.#phase = state.isFrozen && !(isBanned && state.banS === 0) ? 'frozen' : 'freezing';
  }

  /** For a cause while ctdbd hangs. It drops no addresses then, and finds the ban when it wakes. */
  withoutCtdbd(state: DaemonState): void {
    // A client that connects meanwhile waits for ctdbd, and would race with the ban.
    if (this.#tools.now() - this.#endedAtMs >= PING_MS) this.#endSessions();
    this.#actAlone(state);
  }

  /**
   * A fenced node has to be able to take a free lock, because the lost nodes may be dead. If they are not, their fences need
   * time to see the new holder before this node serves.
   */
  deferRecovery(): void {
    const { daemon, now } = this.#tools;
    if (!this.isFenced || now() - this.#deferredAtMs < RENEW_MS) return;
    this.#deferredAtMs = now();
    daemon.deferRecovery(DEFER_S);
  }

  #actAlone(state: DaemonState): void {
    if (this.#hasActedAlone) return;
    this.#hasActedAlone = true;
    this.#tools.machine.removeAddresses(state.publicAddresses);
    this.#ban(state, true);
  }

  #endSessions(): void {
    this.#endedAtMs = this.#tools.now();
    this.#tools.machine.endSessions();
  }

  #ban(state: DaemonState, hasCause: boolean): boolean {
    const { daemon, now } = this.#tools;
    const { pnn, banS, isFrozen } = state;
    const isInactive = state.isStopped || state.runState === 'shutdown';
    // If a ban expires before the databases are frozen, CTDB bans the node for 300 s (samba, ctdb/server/ctdb_banning.c).
    const isWanted = (hasCause && !isInactive) || (banS === BAN_S && !isFrozen);
    const isForeign = banS > BAN_S;
    // A recovery that began before the ban still thaws the node, and only a new ban freezes it again.
    const isThawed = banS === BAN_S && state.isRecovered;
    const needsRenewal = banS === 0 || isThawed || now() - this.#bannedAtMs >= RENEW_MS - STEP_MS / 2;
    if (!isWanted || !state.mayBan || isForeign || !needsRenewal) return false;
    if (isThawed) daemon.ban(pnn, 0);
    this.#bannedAtMs = now();
    daemon.ban(pnn, BAN_S);
    return true;
  }
}
