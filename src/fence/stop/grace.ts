/**
 * For how long a session that caches writes may run on after its SIGTERM. It writes its cache back in that time. But it can
 * also finish a write that has waited in a cut, and so overwrite what the file's next owner has written.
 */
import type { Cache } from '../smbd.ts';
import { GRACE_MS } from '../timing.ts';

// A longer gap between two counts can be a pause of the machine, in which the session has not run either. A search on a busy
// node takes about this long.
const LONGEST_GAP_MS = 1_000;

export type SessionState = 'running' | 'suspended' | 'gone';

/** It only counts. The caller has the clock, and sends the signals. */
export class Grace<Session extends { readonly pid: number }> {
  /** By pid. */
  readonly #counts = new Map<number, { readonly session: Session; ranMs: number; countedAtMs: number }>();

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  /** Call it with each SIGTERM. Only the first one counts. */
  begin(session: Session, cache: Cache, nowMs: number): void {
    // Ceph fences a client before it grants its files to another. GlusterFS does not. `phases.ts` limits the other sessions.
    if (cache !== 'libgfapi' || this.#counts.has(session.pid)) return;
    this.#counts.set(session.pid, { session, ranMs: 0, countedAtMs: nowMs });
  }

  /** Call it every `STEP_MS`. Returns the sessions that have to be killed now, and forgets them. */
  takeOverdue(nowMs: number, stateOf: (session: Session) => SessionState): Session[] {
    const overdue: Session[] = [];
    for (const [pid, count] of this.#counts) {
      const state = stateOf(count.session);
      if (state === 'running') count.ranMs += Math.min(nowMs - count.countedAtMs, LONGEST_GAP_MS);
      count.countedAtMs = nowMs;
      const isOverdue = count.ranMs >= GRACE_MS;
      if (isOverdue) overdue.push(count.session);
      if (isOverdue || state === 'gone') this.#counts.delete(pid);
    }
    return overdue;
  }
}
