/** Pings the nodes, keeps what ctdbd and etcd have said and when, and makes the facts for the rule from it. */
import type { Daemon, DaemonState, Standing } from '../ctdb/control-port.ts';
import { nodeOfHolder } from '../ctdb/holder-node.ts';
import type { LockView } from './lock-watch.ts';
import type { Facts, Holder, Peer } from './rule.ts';
import { limitsOf, NEWS_MS, QUIET_MS } from './timing.ts';

// A fence that has just started does not know for how long a node has been silent, so its first ping gets only this long.
const FIRST_PING_MS = 1_250;

// After ctdbd has exited, its holder can renew and its notes can be under way for this long.
const EXIT_MS = 1_000;

interface Link {
  /**
   * When the pings without an answer were sent. Silence counts from the first of them. A fence that stalls sends none, so
   * it does not take its own stall for the silence of others.
   */
  unanswered: number[];
  /** Set while CTDB has the node as disconnected. `afterMs`: only what happens later shows that the node lives. */
  givenUp?: { readonly silentMs: number; readonly afterMs: number } | undefined;
  note?: { readonly standing: Standing; readonly atMs: number };
}

export class Observer {
  readonly #daemon: Daemon;
  readonly #now: () => number;
  #links = new Map<number, Link>();
  #state: DaemonState | undefined;
  /** Since when the local ctdbd owes its state. */
  #askedAtMs: number | undefined;
  #lock: LockView | undefined;
  #readingSinceMs = 0;
  #broadcast: { readonly pnn: number; readonly atMs: number } | undefined;
  #lastLeader: number | undefined;
  #claimsLead = false;

  constructor(daemon: Daemon, now: () => number) {
    this.#daemon = daemon;
    this.#now = now;
  }

  /** Undefined until ctdbd has answered once. */
  get state(): DaemonState | undefined {
    return this.#state;
  }

  /** For how long the local ctdbd has owed an answer. */
  silentMs(nowMs: number): number {
    return nowMs - (this.#askedAtMs ?? nowMs);
  }

  /** Asks ctdbd for its state and pings the other nodes, unless it still owes the last state. */
  ask(onState: (state: DaemonState) => void): void {
    if (this.#askedAtMs !== undefined) return;
    this.#daemon.readState((state) => {
      const isFirst = this.#state === undefined;
      this.#askedAtMs = undefined;
      this.#update(state);
      if (isFirst) this.#ping(this.#now() - Math.max(0, limitsOf(state.deadMs).patienceMs - FIRST_PING_MS));
      onState(state);
    });
    this.#askedAtMs = this.#now();
    this.#ping(this.#askedAtMs);
  }

  #ping(sentAtMs: number): void {
    for (const [pnn, link] of this.#links) {
      if (link.givenUp !== undefined) continue;
      link.unanswered.push(sentAtMs);
      this.#daemon.ping(pnn, () => {
        link.unanswered = link.unanswered.filter((atMs) => atMs > sentAtMs);
      });
    }
  }

  #update(state: DaemonState): void {
    const nowMs = this.#now();
    const links = new Map<number, Link>();
    for (const { pnn, isDisconnected } of state.nodes) {
      if (pnn === state.pnn) continue;
      const link = this.#links.get(pnn) ?? { unanswered: [] };
      links.set(pnn, link);
      if (!isDisconnected) link.givenUp = undefined;
      else if (link.givenUp === undefined) {
        const [sinceMs = nowMs] = link.unanswered.splice(0);
        const wasSilent = nowMs - sinceMs >= limitsOf(state.deadMs).marginMs;
        link.givenUp = wasSilent
          ? { silentMs: nowMs - sinceMs, afterMs: sinceMs }
          : { silentMs: 0, afterMs: nowMs + EXIT_MS };
      }
    }
    if (!state.mayLead) this.#claimsLead = false;
    this.#links = links;
    this.#state = state;
  }

  /** The nodes that are given up or owe an answer. */
  quietNodes(nowMs: number): number[] {
    const quiet = [];
    for (const [pnn, { givenUp, unanswered }] of this.#links)
      if (givenUp !== undefined || nowMs - (unanswered[0] ?? nowMs) >= QUIET_MS) quiet.push(pnn);
    return quiet;
  }

  /** @param pnn undefined in an election */
  onBroadcast(pnn: number | undefined): void {
    this.#claimsLead = pnn !== undefined && pnn === this.#state?.pnn;
    if (pnn === undefined) return;
    this.#broadcast = { pnn, atMs: this.#now() };
    this.#lastLeader = pnn;
  }

  onStanding(pnn: number, standing: Standing): void {
    const link = this.#links.get(pnn);
    if (link !== undefined) link.note = { standing, atMs: this.#now() };
  }

  /** Forgets the lock, because the fence starts to read it anew. */
  resetLock(): void {
    this.#lock = undefined;
    this.#readingSinceMs = this.#now();
  }

  onLock(view: LockView): void {
    this.#lock = view;
    // CTDB before 4.16 has no broadcasts.
    this.#lastLeader = nodeOfHolder(view.holder?.record, this.#state?.nodes ?? [])?.pnn ?? this.#lastLeader;
  }

  facts(state: DaemonState, nowMs: number): Facts {
    const limits = limitsOf(state.deadMs);
    const peers = [...this.#links].map(([pnn, { unanswered, givenUp, note }]): Peer => {
      const isNews = note !== undefined && note.atMs > Math.max(nowMs - NEWS_MS, givenUp?.afterMs ?? 0);
      return {
        pnn,
        silentMs: givenUp?.silentMs ?? nowMs - (unanswered[0] ?? nowMs),
        isGivenUp: givenUp !== undefined,
        hasVote: state.vnnMap.includes(pnn),
        standing: isNews ? note.standing : undefined,
      };
    });
    const broadcast = this.#broadcast;
    const sender = broadcast !== undefined && nowMs - broadcast.atMs < NEWS_MS ? broadcast.pnn : undefined;
    return {
      limits,
      self: {
        pnn: state.pnn,
        silentMs: this.silentMs(nowMs),
        hasVote: state.vnnMap.includes(state.pnn),
        mayLead: state.mayLead,
        claimsLead: this.#claimsLead,
        isServing: state.isRecovered && state.runState === 'running',
      },
      peers,
      holder: this.#holder(state, sender, nowMs),
      lockAgeMs: nowMs - (this.#lock?.sentAtMs ?? this.#readingSinceMs),
      leader: state.isRecovering ? undefined : sender,
      lastLeader: this.#lastLeader,
    };
  }

  #holder({ nodes }: DaemonState, sender: number | undefined, nowMs: number): Holder | undefined {
    if (this.#lock === undefined) return { pnn: undefined, isRenewing: undefined };
    const { holder } = this.#lock;
    if (holder === undefined) return undefined;
    // Helpers before 1.2.0 record no addresses, and nodes on one host share theirs. The leader's broadcast names them.
    const pnn = nodeOfHolder(holder.record, nodes)?.pnn ?? sender;
    if (holder.isIdle) return { pnn, isRenewing: false };
    // A renewal from before its node fell silent does not tell a partition from a death.
    const links = pnn === undefined ? [...this.#links.values()] : [this.#links.get(pnn)];
    const silentSinceMs = links
      .map((link) => link?.givenUp?.afterMs ?? link?.unanswered[0] ?? Infinity)
      .filter((atMs, nth) => links[nth]?.givenUp !== undefined || nowMs - atMs >= QUIET_MS);
    const hasRenewed = (holder.renewedAfterMs ?? -Infinity) > Math.max(-Infinity, ...silentSinceMs);
    return { pnn, isRenewing: hasRenewed || undefined };
  }
}
