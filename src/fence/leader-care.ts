/** Sees to it that the cluster can get a leader. It stops no node, so `fence = no` does not turn it off. */
import type { Log } from '../base/log.ts';
import type { Daemon, Handover } from '../ctdb/control-port.ts';
import type { Machine } from './machine.ts';
import { type Limits, QUIET_MS } from './timing.ts';

// The lock has to be free when the other nodes find this one lost. They would take its renewals for the far side of a
// partition, and stop.
const RELEASE_AHEAD_MS = 1_500;

// Between taking the lock and its first broadcast, a leader can wait 30 s for a silent node (RecoverTimeout).
const LEADERLESS_MS = 40_000;
const LOOK_MS = 5_000;

interface Tools {
  readonly daemon: Pick<Daemon, 'turnLeaderRoleOn'>;
  readonly machine: Pick<Machine, 'helpers' | 'endHelper'>;
  readonly now: () => number;
  readonly log: Pick<Log, 'error' | 'warning' | 'notice'>;
}

export class LeaderCare {
  readonly #tools: Tools;
  /** When a leader was last heard, or the helpers were last listed without one. Undefined before CTDB 4.16. */
  #lookedAtMs: number | undefined;
  /** Since when each helper has been seen without a leader. */
  #helpers = new Map<number, number>();
  #hasReleased = false;
  #roleOnAtMs = Infinity;

  constructor(tools: Tools) {
    this.#tools = tools;
  }

  get hasBroadcasts(): boolean {
    return this.#lookedAtMs !== undefined;
  }

  /** @param pnn undefined in an election */
  onBroadcast(pnn: number | undefined): void {
    if (pnn === undefined && this.hasBroadcasts) return;
    this.#lookedAtMs = this.#tools.now();
    this.#helpers.clear();
  }

  onHandover({ from, to, off, timeoutMs }: Handover, ownPnn: number | undefined): void {
    const { now, log } = this.#tools;
    this.#roleOnAtMs = ownPnn !== undefined && off.includes(ownPnn) ? now() + timeoutMs : Infinity;
    if (off.length > 0)
      log.notice(
        'info-handover',
        `ctdb_etcd_lock handover moves the lead from node ${from} to node ${to.join(' or ')}`,
      );
  }

  /** @param silentMs for how long the local ctdbd has owed an answer */
  step(silentMs: number, { patienceMs }: Limits): void {
    const { daemon, machine, now, log } = this.#tools;
    if (now() >= this.#roleOnAtMs) {
      this.#roleOnAtMs = Infinity;
      daemon.turnLeaderRoleOn();
      log.warning(
        'handover-role',
        'A handover has not finished, so the leader role of this node is turned on again',
      );
    }
    if (silentMs < QUIET_MS) {
      this.#hasReleased = false;
      this.#endHolderThatDoesNotLead();
    } else if (silentMs >= Math.max(patienceMs - RELEASE_AHEAD_MS, patienceMs / 2) && !this.#hasReleased) {
      this.#hasReleased = true;
      for (const pid of machine.helpers()) {
        machine.endHelper(pid);
        log.error(
          'lost-ctdbd',
          `Lock lost - ctdbd on this node has not answered for ${Math.round(silentMs / 1_000)} s, so the lock is released for the other nodes`,
        );
      }
    }
  }

  /**
   * A former leader that wakes from a hang or a pause sends one more broadcast. The new leader believes it and stops leading,
   * but keeps the lock, and no election changes that (samba, `leader_handler` in ctdb/server/ctdb_recoverd.c).
   */
  #endHolderThatDoesNotLead(): void {
    const { machine, now, log } = this.#tools;
    const nowMs = now();
    if (nowMs - (this.#lookedAtMs ?? nowMs) < LOOK_MS) return;
    this.#lookedAtMs = nowMs;
    this.#helpers = new Map(machine.helpers().map((pid) => [pid, this.#helpers.get(pid) ?? nowMs]));
    for (const [pid, sinceMs] of this.#helpers) {
      if (nowMs - sinceMs < LEADERLESS_MS) continue;
      this.#helpers.delete(pid);
      machine.endHelper(pid);
      log.error(
        'lost-leaderless',
        'Lock lost - this node has the lock but does not lead, so it is released for a new election',
      );
    }
  }
}
