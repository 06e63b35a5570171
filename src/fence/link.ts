/**
 * What the fence knows of the connection to one other node. All times follow from two instants, on the scale of `Clock.now()`:
 *
 *     provenAtMs              the next ping is due        owedSinceMs                         now
 *     ────┼─────────────────────────┼──────────────────────────┼───────────────────────────────┼────▶
 *     the last ping that    PING_MS └────────── late ──────────┴───────────── owed ────────────┘
 *     has been answered               this fence stalled,        the first ping without an
 *                                     and sent no ping           answer waits for one
 *
 * The node is *quiet* when `owed` has reached QUIET_MS. Until then its silence is `owed`, so a node that answers at once is not
 * blamed for a stall of this fence. From then on `late` counts too, because the node may have heard nothing in that time.
 */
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

/** `quietSinceMs`: a note or a renewal from before then does not show that the node lives. */
type Connection =
  | {
      readonly kind: 'connected';
      /** Oldest first. The first gives `owedSinceMs`. */
      unanswered: Ping[];
      provenAtMs: number;
      /** The silence after which that node stops counting this one. */
      giveUpMs: number;
    }
  /** With the times at the moment of the give-up. */
  | { readonly kind: 'given-up'; readonly quietSinceMs: number; readonly times: Times }
  | { readonly kind: 'closed'; readonly quietSinceMs: number };

interface Times {
  readonly lateMs: number;
  readonly owedMs: number;
}

const NO_TIMES: Times = { lateMs: 0, owedMs: 0 };

const connected = (nowMs: number): Connection => ({
  kind: 'connected',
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
    return this.#connection.kind === 'connected' ? this.#connection.giveUpMs : Infinity;
  }

  /** Returns what to call with the answer; undefined if CTDB has no connection to send the ping on. */
  onPing(ping: Ping): ((giveUpMs: number) => void) | undefined {
    const connection = this.#connection;
    if (connection.kind !== 'connected') return undefined;
    connection.unanswered.push(ping);
    return (giveUpMs) => {
      connection.unanswered = connection.unanswered.filter(({ beganAtMs }) => beganAtMs > ping.beganAtMs);
      connection.provenAtMs = Math.max(connection.provenAtMs, ping.beganAtMs);
      connection.giveUpMs = giveUpMs;
    };
  }

  /** With each state of ctdbd. */
  onState(isDisconnected: boolean, { marginMs }: Limits, nowMs: number): void {
    const wasDisconnected = this.#connection.kind !== 'connected';
    if (isDisconnected === wasDisconnected) return;
    const times = this.#times(nowMs);
    const quietSinceMs = times.owedMs >= marginMs ? nowMs - times.owedMs : nowMs + EXIT_MS;
    if (!isDisconnected) this.#connection = connected(nowMs);
    else if (times.lateMs + times.owedMs >= marginMs)
      this.#connection = { kind: 'given-up', quietSinceMs, times };
    else this.#connection = { kind: 'closed', quietSinceMs };
  }

  onStanding(standing: Standing, nowMs: number): void {
    this.#note = { standing, atMs: nowMs };
  }

  /** Since when the node has given no sign of life. Undefined while it answers. */
  quietSinceMs(nowMs: number): number | undefined {
    if (this.#connection.kind !== 'connected') return this.#connection.quietSinceMs;
    const { owedMs } = this.#times(nowMs);
    return owedMs >= QUIET_MS ? nowMs - owedMs : undefined;
  }

  /** For how long this fence has stalled since the node's last answer. */
  lateMs(nowMs: number): number {
    return this.#times(nowMs).lateMs;
  }

  /** The same, but only if the node has been quiet since: the part of its silence for which this fence is to blame. */
  oversleptMs(nowMs: number): number {
    const { lateMs, owedMs } = this.#times(nowMs);
    return this.#connection.kind === 'given-up' || owedMs >= QUIET_MS ? lateMs : 0;
  }

  peer(pnn: number, hasVote: boolean, nowMs: number): Peer {
    const [connection, note] = [this.#connection, this.#note];
    const quietSinceMs = connection.kind === 'connected' ? 0 : connection.quietSinceMs;
    const isNews = note !== undefined && note.atMs > Math.max(nowMs - NEWS_MS, quietSinceMs);
    const silentMs = this.#times(nowMs).owedMs + this.oversleptMs(nowMs);
    return { pnn, hasVote, link: connection.kind, silentMs, standing: isNews ? note.standing : undefined };
  }

  #times(nowMs: number): Times {
    const connection = this.#connection;
    if (connection.kind !== 'connected') return connection.kind === 'given-up' ? connection.times : NO_TIMES;
    const owedSinceMs = connection.unanswered[0]?.sentAtMs ?? nowMs;
    return {
      lateMs: Math.max(0, owedSinceMs - connection.provenAtMs - PING_MS),
      owedMs: nowMs - owedSinceMs,
    };
  }
}
