/** What the fence knows of the connection to one other node. Instants are on the scale of `Clock.now()`. */
import type { Standing } from '../ctdb/control-port.ts';
import type { Peer } from './facts.ts';
import { type Limits, NEWS_MS, QUIET_MS } from './timing.ts';

// After ctdbd has exited, its holder can renew and its notes can be under way for this long.
const EXIT_MS = 1_000;

/** `afterMs`: only what happens later shows that the node lives. */
type Connection =
  /** `unanswered`: when the pings without an answer were sent. */
  | { readonly kind: 'answering'; unanswered: number[] }
  | { readonly kind: 'given-up'; readonly afterMs: number; readonly silentMs: number }
  | { readonly kind: 'closed'; readonly afterMs: number };

export class Link {
  #connection: Connection = { kind: 'answering', unanswered: [] };
  #note: { readonly standing: Standing; readonly atMs: number } | undefined;

  /** Returns what to call with the answer; undefined if CTDB has no connection to send the ping on. */
  onPing(sentAtMs: number): (() => void) | undefined {
    const connection = this.#connection;
    if (connection.kind !== 'answering') return undefined;
    connection.unanswered.push(sentAtMs);
    return () => {
      connection.unanswered = connection.unanswered.filter((atMs) => atMs > sentAtMs);
    };
  }

  /** With each state of ctdbd. */
  onState(isDisconnected: boolean, { marginMs }: Limits, nowMs: number): void {
    const wasDisconnected = this.#connection.kind !== 'answering';
    if (isDisconnected === wasDisconnected) return;
    const silentMs = this.#silentMs(nowMs);
    if (!isDisconnected) this.#connection = { kind: 'answering', unanswered: [] };
    else if (silentMs >= marginMs)
      this.#connection = { kind: 'given-up', afterMs: nowMs - silentMs, silentMs };
    else this.#connection = { kind: 'closed', afterMs: nowMs + EXIT_MS };
  }

  onStanding(standing: Standing, nowMs: number): void {
    this.#note = { standing, atMs: nowMs };
  }

  /** Since when the node has given no sign of life. Undefined while it answers. */
  quietSinceMs(nowMs: number): number | undefined {
    if (this.#connection.kind !== 'answering') return this.#connection.afterMs;
    const silentMs = this.#silentMs(nowMs);
    return silentMs >= QUIET_MS ? nowMs - silentMs : undefined;
  }

  facts(nowMs: number): Omit<Peer, 'pnn' | 'hasVote'> {
    const [connection, note] = [this.#connection, this.#note];
    const afterMs = connection.kind === 'answering' ? 0 : connection.afterMs;
    const isNews = note !== undefined && note.atMs > Math.max(nowMs - NEWS_MS, afterMs);
    return {
      link: connection.kind,
      silentMs: this.#silentMs(nowMs),
      standing: isNews ? note.standing : undefined,
    };
  }

  /**
   * Silence counts from the first ping without an answer. A fence that stalls sends none, so it does not take its own stall
   * for the silence of others.
   */
  #silentMs(nowMs: number): number {
    const connection = this.#connection;
    if (connection.kind === 'answering') return nowMs - (connection.unanswered[0] ?? nowMs);
    return connection.kind === 'given-up' ? connection.silentMs : 0;
  }
}
