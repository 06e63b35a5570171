/** Keeps CTDB's lead where the lock is: on this node while the helper claims the lock, and soon on another after its release. */
import type { Disposer } from '../base/clock.ts';
import { forceElection } from '../ctdb/force-election.ts';
import type { DaemonListener, DaemonState, ElectionPort, Note } from '../ctdb/socket/control-port.ts';

// From the note of a `handover` until the lock is free. That takes far less, unless the node is busy.
const HANDOVER_MS = 3_000;

type Port = Omit<ElectionPort, 'readState'>;

export class LeadKeeper implements DaemonListener {
  readonly #daemon: Port;
  readonly #now: () => number;
  /** The sender of the last broadcast. CTDB before 4.16 has none. */
  #leader: number | undefined;
  #claim: { readonly pnn: number; readonly isClaiming: () => boolean } | undefined;
  #handoverAtMs = -Infinity;

  /** Let it listen before the helper answers, so that it misses no broadcast. */
  constructor(daemon: Port, now: () => number) {
    this.#daemon = daemon;
    this.#now = now;
  }

  /** Call the result when the claim ends. */
  onHeld(pnn: number, isClaiming: () => boolean): Disposer {
    this.#claim = { pnn, isClaiming };
    this.#contradict();
    return () => (this.#claim = undefined);
  }

  onLeader(pnn: number | undefined): void {
    if (pnn === undefined) return;
    this.#leader = pnn;
    this.#contradict();
  }

  onNote(note: Note): void {
    if (note.kind === 'handover') this.#handoverAtMs = this.#now();
  }

  /**
   * Calls the election, for which the other nodes would wait for `leader timeout`. A `handover` calls its successor itself, and
   * needs no recovery, because no node leaves. CTDB before 4.16 gets no call: a fence that heard one would take the silence
   * after it for a lost leader.
   */
  onReleased(runState: DaemonState['runState']): void {
    // In recovery mode the event `shutdown` cannot open a database, and the recovery would wait for that event to time out.
    // The other nodes' fences call the election when this ctdbd has exited.
    if (runState === 'shutdown') return;
    const isHandover = this.#now() - this.#handoverAtMs < HANDOVER_MS;
    if (this.#leader !== undefined && !isHandover) forceElection(this.#daemon, 'all');
  }

  /**
   * A former leader broadcasts until it hears of an election, and TCP can deliver that much later. The recovery daemon
   * believes it and stops leading, but keeps the lock (samba bug 15892, fixed in 4.21.8 and 4.22.4).
   */
  #contradict(): void {
    const claim = this.#claim;
    if (claim === undefined || (this.#leader ?? claim.pnn) === claim.pnn) return;
    if (claim.isClaiming()) this.#daemon.nameLeader(claim.pnn);
  }
}
