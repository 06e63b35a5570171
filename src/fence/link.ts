/** What the fence knows of the connection to one other node. Instants are on the scale of `Clock.now()`. */
import type { Standing } from '../ctdb/socket/control-port.ts';
import type { Peer } from './facts.ts';
import { type Limits, NEWS_MS, PING_MS, QUIET_MS } from './timing.ts';

// After ctdbd has exited, its holder can renew and its notes can be under way for this long.
const EXIT_MS = 1_000;

/** A round of pings was written between these instants. They differ when the fence has stalled meanwhile. */
export interface Ping {
  readonly beganAtMs: number;
  sentAtMs: number;
}

/** `afterMs`: only what happens later shows that the node lives. */
type Connection =
  | {
      readonly kind: 'answering';
      unanswered: Ping[];
      /** When the last ping with an answer was sent. */
      provenAtMs: number;
      /** The silence after which that node stops counting this one. */
      giveUpMs: number;
    }
  | {
      readonly kind: 'given-up';
      readonly afterMs: number;
      readonly silentMs: number;
      readonly stallMs: number;
    }
  | { readonly kind: 'closed'; readonly afterMs: number };

const connected = (nowMs: number): Connection => ({
  kind: 'answering',
  unanswered: [],
  provenAtMs: nowMs,
  giveUpMs: Infinity,
});

export class Link {
  #connection: Connection;
  #note: { readonly standing: Standing; readonly atMs: number } | undefined;

  constructor(nowMs: number) {
    this.#connection = connected(nowMs);
  }

  get kind(): Peer['link'] {
    return this.#connection.kind;
  }

  get giveUpMs(): number {
    return this.#connection.kind === 'answering' ? this.#connection.giveUpMs : Infinity;
  }

  /** Returns what to call with the answer; undefined if CTDB has no connection to send the ping on. */
  onPing(ping: Ping): ((giveUpMs: number) => void) | undefined {
    const connection = this.#connection;
    if (connection.kind !== 'answering') return undefined;
    connection.unanswered.push(ping);
    return (giveUpMs) => {
      connection.unanswered = connection.unanswered.filter(({ beganAtMs }) => beganAtMs > ping.beganAtMs);
      connection.provenAtMs = Math.max(connection.provenAtMs, ping.beganAtMs);
      connection.giveUpMs = giveUpMs;
    };
  }

  /** With each state of ctdbd. */
  onState(isDisconnected: boolean, { marginMs }: Limits, nowMs: number): void {
    const wasDisconnected = this.#connection.kind !== 'answering';
    if (isDisconnected === wasDisconnected) return;
    const [owedMs, stallMs] = [this.#owedMs(nowMs), this.gapMs(nowMs)];
    const silentMs = owedMs + stallMs;
    const afterMs = owedMs >= marginMs ? nowMs - owedMs : nowMs + EXIT_MS;
    if (!isDisconnected) this.#connection = connected(nowMs);
    else if (silentMs >= marginMs) this.#connection = { kind: 'given-up', afterMs, silentMs, stallMs };
    else this.#connection = { kind: 'closed', afterMs };
  }

  onStanding(standing: Standing, nowMs: number): void {
    this.#note = { standing, atMs: nowMs };
  }

  /** Since when the node has given no sign of life. Undefined while it answers. */
  quietSinceMs(nowMs: number): number | undefined {
    if (this.#connection.kind !== 'answering') return this.#connection.afterMs;
    const owedMs = this.#owedMs(nowMs);
    return owedMs >= QUIET_MS ? nowMs - owedMs : undefined;
  }

  /**
   * For how long this fence has sent no ping before the node fell quiet, as in a pause of the machine. The node may have heard
   * nothing then, so it counts as silence. A node that answers at once is not blamed for it.
   */
  stallMs(nowMs: number): number {
    const connection = this.#connection;
    if (connection.kind === 'given-up') return connection.stallMs;
    return this.#owedMs(nowMs) < QUIET_MS ? 0 : this.gapMs(nowMs);
  }

  peer(pnn: number, hasVote: boolean, nowMs: number): Peer {
    const connection = this.#connection;
    const note = this.#note;
    const afterMs = connection.kind === 'answering' ? 0 : connection.afterMs;
    const isNews = note !== undefined && note.atMs > Math.max(nowMs - NEWS_MS, afterMs);
    const silentMs =
      connection.kind === 'given-up' ? connection.silentMs : this.#owedMs(nowMs) + this.stallMs(nowMs);
    return { pnn, hasVote, link: connection.kind, silentMs, standing: isNews ? note.standing : undefined };
  }

  /** By how much the first ping without an answer was late. */
  gapMs(nowMs: number): number {
    const connection = this.#connection;
    if (connection.kind !== 'answering') return 0;
    return Math.max(0, (connection.unanswered[0]?.sentAtMs ?? nowMs) - connection.provenAtMs - PING_MS);
  }

  /** Since the first ping without an answer. */
  #owedMs(nowMs: number): number {
    return this.#connection.kind === 'answering'
      ? nowMs - (this.#connection.unanswered[0]?.sentAtMs ?? nowMs)
      : 0;
  }
}
