/** What a helper in an election has to do with its ctdbd, beside the answer on stdout. */
import { hearLeader, tellCtdbd } from './announce.ts';
import type { Caller } from './caller.ts';

// A working ctdbd answers within a few milliseconds. The lock is free by then, so only this process waits.
const TELL_MS = 300;

export class Candidate {
  readonly #caller: Caller;
  #hasLed = false;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  onHeld(): void {
    void hearLeader(this.#caller.ctdbdPid).then((isHeard) => (this.#hasLed = isHeard ?? false));
  }

  /**
   * Calls the election, for which the other nodes would wait for `leader timeout`. The call is a broadcast, so it is made only
   * where CTDB has sent one: before CTDB 4.16, a fence that hears one would take the silence after it for a lost leader.
   */
  async onReleased(leftMs: number): Promise<void> {
    if (!this.#hasLed) return;
    await tellCtdbd(this.#caller.ctdbdPid, Math.min(leftMs, TELL_MS), (daemon) => {
      daemon.callElection('all');
    });
  }
}
