/** The wait of `lone-start.ts`. Each attempt is a process of its own, so its end is kept in a file beside ctdbd's socket. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { besideSocket } from '../ctdb/caller.ts';

const FILE = 'etcd_lock_wait.json';

/** The same in all processes of a machine. */
const monotonicMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);

/** One attempt of a helper. It ends the wait of the attempts before it, unless it finds the lock free too. */
export class LoneWait {
  readonly #ctdbdPid: number;
  #untilMs: number | undefined;

  constructor(ctdbdPid: number) {
    this.#ctdbdPid = ctdbdPid;
    try {
      const { path, ctdbd } = besideSocket(ctdbdPid, FILE);
      const text = readFileSync(path, 'utf8');
      rmSync(path);
      const noted = JSON.parse(text) as { ctdbd: string; untilMs: number };
      if (noted.ctdbd === ctdbd) this.#untilMs = noted.untilMs;
    } catch {
      // Mostly there is no file. Else the wait begins anew, or `onFree` finds the same fault.
    }
  }

  /**
   * For how much longer the lock has to stay free.
   * @param waitMs the whole wait; undefined if ctdbd has not told, and then only a wait that has begun goes on
   * @param wasHeld this attempt has seen a holder
   * @throws when the file cannot be written
   */
  onFree(waitMs: number | undefined, wasHeld: boolean): number {
    if (waitMs === 0) return 0;
    const nowMs = monotonicMs();
    if (waitMs !== undefined && (wasHeld || this.#untilMs === undefined)) this.#untilMs = nowMs + waitMs;
    const untilMs = this.#untilMs ?? nowMs;
    if (untilMs <= nowMs) return 0;
    const { path, ctdbd } = besideSocket(this.#ctdbdPid, FILE);
    writeFileSync(path, JSON.stringify({ ctdbd, untilMs }));
    return untilMs - nowMs;
  }
}
