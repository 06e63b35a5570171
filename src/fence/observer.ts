/** Pings the nodes, keeps what ctdbd and etcd have said and when, and makes the facts for the rule from it. */
import type { Daemon, DaemonState, Standing } from '../ctdb/control-port.ts';
import { nodeOfHolder } from '../ctdb/holder-node.ts';
import type { Facts, Holder, Self } from './facts.ts';
import { Link } from './link.ts';
import type { LockView } from './lock-watch.ts';
import { type Limits, limitsOf, NEWS_MS } from './timing.ts';

// A fence that has just started does not know for how long a node has been silent, so its first ping gets only this long.
const FIRST_PING_MS = 1_250;

// The tunables of a ctdbd that has never answered are unknown. This is the keepalive of the fast profile.
const ASSUMED_LIMITS = limitsOf(6_000);

/** A banned node has no recovery either, but may have served before its ban. */
function stageOf(state: DaemonState | undefined): Self['stage'] {
  if (state === undefined) return 'unknown';
  if (state.runState !== 'starting') return state.runState;
  return state.isRecovered || state.banS > 0 ? 'running' : 'new';
}

export class Observer {
  readonly #daemon: Daemon;
  readonly #now: () => number;
  #links = new Map<number, Link>();
  #state: DaemonState | undefined;
  #limits = ASSUMED_LIMITS;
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

  get stage(): Self['stage'] {
    return stageOf(this.#state);
  }

  get limits(): Limits {
    return this.#limits;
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
      if (isFirst) this.#ping(this.#now() - Math.max(0, this.#limits.patienceMs - FIRST_PING_MS));
      onState(state);
    });
    this.#askedAtMs = this.#now();
    this.#ping(this.#askedAtMs);
  }

  #ping(sentAtMs: number): void {
    for (const [pnn, link] of this.#links) {
      const onAnswer = link.onPing(sentAtMs);
      if (onAnswer !== undefined) this.#daemon.ping(pnn, onAnswer);
    }
  }

  #update(state: DaemonState): void {
    const links = new Map<number, Link>();
    this.#limits = limitsOf(state.deadMs);
    for (const { pnn, isDisconnected } of state.nodes) {
      if (pnn === state.pnn) continue;
      const link = this.#links.get(pnn) ?? new Link();
      links.set(pnn, link);
      link.onState(isDisconnected, this.#limits, this.#now());
    }
    if (!state.mayLead) this.#claimsLead = false;
    this.#links = links;
    this.#state = state;
  }

  /** The nodes that CTDB has as disconnected, or that owe an answer. */
  quietNodes(nowMs: number): number[] {
    const quiet = [];
    for (const [pnn, link] of this.#links) if (link.quietSinceMs(nowMs) !== undefined) quiet.push(pnn);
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
    this.#links.get(pnn)?.onStanding(standing, this.#now());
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

  facts(nowMs: number): Facts {
    const state = this.#state;
    const { pnn = -1, vnnMap = [], mayLead = true } = state ?? {};
    const broadcast = this.#broadcast;
    const sender = broadcast !== undefined && nowMs - broadcast.atMs < NEWS_MS ? broadcast.pnn : undefined;
    return {
      limits: this.#limits,
      self: {
        pnn,
        stage: this.stage,
        silentMs: this.silentMs(nowMs),
        hasVote: vnnMap.includes(pnn),
        mayLead,
        claimsLead: this.#claimsLead,
        isServing: state?.isRecovered === true && state.runState === 'running',
      },
      peers: [...this.#links].map(([pnn, link]) => ({
        pnn,
        hasVote: vnnMap.includes(pnn),
        ...link.facts(nowMs),
      })),
      holder: this.#holder(sender, nowMs),
      lockAgeMs: nowMs - (this.#lock?.sentAtMs ?? this.#readingSinceMs),
      leader: state?.isRecovering === false ? sender : undefined,
      lastLeader: this.#lastLeader,
    };
  }

  #holder(sender: number | undefined, nowMs: number): Holder | undefined {
    if (this.#lock === undefined) return { pnn: undefined, isRenewing: undefined };
    const { holder } = this.#lock;
    if (holder === undefined) return undefined;
    // Helpers before 1.2.0 record no addresses, and nodes on one host share theirs. The leader's broadcast names them.
    const pnn = nodeOfHolder(holder.record, this.#state?.nodes ?? [])?.pnn ?? sender;
    if (holder.hasMissedRenewal) return { pnn, isRenewing: false };
    // A renewal from before its node fell silent does not tell a partition from a death.
    const links = pnn === undefined ? [...this.#links.values()] : [this.#links.get(pnn)];
    const quietSinceMs = links.flatMap((link) => link?.quietSinceMs(nowMs) ?? []);
    const hasRenewed = (holder.renewedAfterMs ?? -Infinity) > Math.max(-Infinity, ...quietSinceMs);
    return { pnn, isRenewing: hasRenewed || undefined };
  }
}
