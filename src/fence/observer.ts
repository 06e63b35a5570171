/** Pings the nodes, keeps what ctdbd and etcd have said and when, and makes the observation for the rule from it. */
import type { Daemon, DaemonState, Standing } from '../ctdb/control-port.ts';
import { giveUpMs } from '../ctdb/give-up.ts';
import { nodeOfHolder } from '../ctdb/holder-node.ts';
import type { Holder, Observation, Self } from './facts.ts';
import { Link } from './link.ts';
import type { LockView } from './lock-watch.ts';
import type { Machine } from './machine.ts';
import { type Limits, limitsOf, NEWS_MS, PING_MS, QUIET_MS, SETTINGS_MS, STEP_MS } from './timing.ts';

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

export const isInactive = ({ isStopped, banS, isRecovered, hasEverRecovered }: DaemonState): boolean =>
  isStopped || banS > 0 || (hasEverRecovered && !isRecovered);

interface Tools {
  readonly daemon: Pick<Daemon, 'readState' | 'checkState' | 'ping'>;
  readonly machine: Pick<Machine, 'tcpRetries'>;
  readonly now: () => number;
}

export class Observer {
  readonly #tools: Tools;
  #links = new Map<number, Link>();
  #state: DaemonState | undefined;
  #limits = ASSUMED_LIMITS;
  #tcpRetries: number | undefined;
  /** Since when the local ctdbd owes an answer. */
  #askedAtMs: number | undefined;
  #needsState = false;
  #pingedAtMs = -Infinity;
  #settingsAtMs = -Infinity;
  #lock: LockView | undefined;
  #readingSinceMs = 0;
  /** The holder's node, and since when each reading has shown it. */
  #read: { readonly pnn?: number | undefined; readonly sinceMs: number } = { sinceMs: 0 };
  #broadcast: { readonly pnn: number; readonly atMs: number } | undefined;
  #lastLeader: number | undefined;
  /** The last change of the leader that a broadcast has shown. */
  #change: { readonly from: number | undefined; readonly atMs: number } | undefined;
  #claimsLead = false;
  #hasBroadcasts = false;

  constructor(tools: Tools) {
    this.#tools = tools;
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

  get lastLeader(): number | undefined {
    return this.#lastLeader;
  }

  get hasBroadcasts(): boolean {
    return this.#hasBroadcasts;
  }

  /** By the number of the other node. */
  get links(): ReadonlyMap<number, Link> {
    return this.#links;
  }

  /** For how long the local ctdbd has owed an answer. */
  silentMs(nowMs: number): number {
    return nowMs - (this.#askedAtMs ?? nowMs);
  }

  /** Asks ctdbd for its state and pings the other nodes. If ctdbd owes an answer, that one brings the state. */
  ask(onState: (state: DaemonState) => void): void {
    this.#needsState = this.#askedAtMs !== undefined;
    if (this.#needsState) return;
    const nowMs = (this.#askedAtMs = this.#tools.now());
    const keepsSettings = !this.#needsSettings(nowMs);
    if (!keepsSettings) this.#settingsAtMs = nowMs;
    this.#tools.daemon.readState((state) => {
      const isFirst = this.#state === undefined;
      this.#askedAtMs = undefined;
      this.#update(state);
      if (isFirst) this.#ping(this.#tools.now() - Math.max(0, this.#limits.patienceMs - FIRST_PING_MS));
      onState(state);
    }, keepsSettings);
    this.#pingedAtMs = nowMs;
    this.#ping(nowMs);
  }

  /**
   * Like `ask`, but it reads the state only if that has changed, and pings only when due. It is for each step: a recovery can
   * leave a stopped node out before the next ping.
   * @param isAtRest the state is not needed with each ping
   */
  check(onState: (state: DaemonState) => void, isAtRest: boolean): void {
    const nowMs = this.#tools.now();
    const needsPing = nowMs - this.#pingedAtMs >= PING_MS - STEP_MS / 2;
    if (this.#askedAtMs !== undefined) {
      // A ctdbd that hangs gets one round of pings, so that the other nodes count as silent too.
      if (needsPing && this.#pingedAtMs < this.#askedAtMs) this.#ping((this.#pingedAtMs = nowMs));
      return;
    }
    if (needsPing && (!isAtRest || this.#needsSettings(nowMs))) {
      this.ask(onState);
      return;
    }
    [this.#askedAtMs, this.#needsState] = [nowMs, false];
    this.#tools.daemon.checkState((hasChanged) => {
      this.#askedAtMs = undefined;
      if (hasChanged || this.#needsState) this.ask(onState);
    });
    if (needsPing) this.#ping((this.#pingedAtMs = nowMs));
  }

  #needsSettings(nowMs: number): boolean {
    return nowMs - this.#settingsAtMs >= SETTINGS_MS - STEP_MS / 2;
  }

  #ping(sentAtMs: number): void {
    for (const [pnn, link] of this.#links) {
      const onAnswer = link.onPing(sentAtMs);
      if (onAnswer !== undefined) this.#tools.daemon.ping(pnn, onAnswer);
    }
  }

  #update(state: DaemonState): void {
    const nowMs = this.#tools.now();
    const links = new Map<number, Link>();
    let shortestMs = Infinity;
    for (const { pnn, isDisconnected } of state.nodes) {
      if (pnn === state.pnn) continue;
      const link = this.#links.get(pnn) ?? new Link(nowMs);
      links.set(pnn, link);
      link.onState(isDisconnected, this.#limits, nowMs);
      shortestMs = Math.min(shortestMs, link.giveUpMs);
    }
    if (!state.mayLead) this.#claimsLead = false;
    const isFirst = this.#state === undefined;
    [this.#links, this.#state] = [links, state];
    // No limit matters while all nodes answer, so the kernel's is not read again and again.
    if (isFirst || this.quietNodes(nowMs).length > 0) this.#tcpRetries = this.#tools.machine.tcpRetries();
    const { deadMs: keepaliveMs, controlTimeoutMs } = state;
    this.#limits = limitsOf(
      Math.min(shortestMs, giveUpMs({ keepaliveMs, controlTimeoutMs, tcpRetries: this.#tcpRetries })),
    );
  }

  /** ctdbd and all nodes answer, and have done so since the last stall of this fence. */
  isCalm(nowMs: number): boolean {
    for (const link of this.#links.values())
      if (link.quietSinceMs(nowMs) !== undefined || link.gapMs(nowMs) >= this.#limits.marginMs) return false;
    return this.silentMs(nowMs) < QUIET_MS;
  }

  /** It misses a node since its own stall. So it is the likely cause, and ranks below the nodes that serve. */
  hasOverslept(nowMs: number): boolean {
    for (const link of this.#links.values()) if (link.stallMs(nowMs) >= this.#limits.marginMs) return true;
    return false;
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
    this.#hasBroadcasts = true;
    if (pnn === undefined) return;
    this.#broadcast = { pnn, atMs: this.#tools.now() };
    if (pnn !== this.#lastLeader) this.#change = { from: this.#lastLeader, atMs: this.#broadcast.atMs };
    this.#lastLeader = pnn;
  }

  onStanding(pnn: number, standing: Standing): void {
    this.#links.get(pnn)?.onStanding(standing, this.#tools.now());
  }

  /** Forgets the lock, because the fence starts to read it anew. */
  resetLock(): void {
    this.#lock = undefined;
    this.#read = { sinceMs: 0 };
    this.#readingSinceMs = this.#tools.now();
  }

  onLock(view: LockView): void {
    this.#lock = view;
    const pnn = nodeOfHolder(view.holder?.record, this.#state?.nodes ?? [])?.pnn;
    if (pnn !== this.#read.pnn) this.#read = { pnn, sinceMs: view.sentAtMs };
    // No broadcast crosses a cut. Another holder counts only when its own fence has had time to see it, or both would take the
    // other for the last leader, and win a tie.
    const isKnownThere = pnn === this.#state?.pnn || view.sentAtMs - this.#read.sinceMs >= PING_MS + QUIET_MS;
    if (pnn !== undefined && isKnownThere) this.#lastLeader = pnn;
  }

  observe(nowMs: number, isServing: boolean): Observation {
    const [state, broadcast, lock] = [this.#state, this.#broadcast, this.#lock];
    const { pnn = -1, vnnMap = [], mayLead = true } = state ?? {};
    const sender = broadcast !== undefined && nowMs - broadcast.atMs < NEWS_MS ? broadcast.pnn : undefined;
    // A leader that is younger than the reading of a free lock is not one without the lock.
    const freeAtMs = lock !== undefined && lock.holder === undefined ? lock.sentAtMs : Infinity;
    const change = (this.#change?.atMs ?? -Infinity) >= freeAtMs ? this.#change : undefined;
    const peers = [];
    for (const [other, link] of this.#links) peers.push(link.peer(other, vnnMap.includes(other), nowMs));
    return {
      limits: this.#limits,
      self: {
        pnn,
        stage: this.stage,
        silentMs: this.silentMs(nowMs),
        hasVote: vnnMap.includes(pnn),
        mayLead,
        claimsLead: this.#claimsLead && change === undefined,
        isInactive: state !== undefined && isInactive(state),
        isStopped: state?.isStopped === true,
        isServing,
      },
      peers,
      holder: this.#holder(sender, nowMs),
      lockAgeMs: nowMs - (lock?.sentAtMs ?? this.#readingSinceMs),
      leader: state?.isRecovering === false ? sender : undefined,
      lastLeader: change?.from ?? this.#lastLeader,
      hasBroadcasts: this.#hasBroadcasts,
    };
  }

  #holder(sender: number | undefined, nowMs: number): Holder | undefined {
    if (this.#lock === undefined) return { pnn: undefined, isRenewing: undefined };
    const { holder } = this.#lock;
    if (holder === undefined) return undefined;
    // The record of an earlier release may name no node. Then the leader's broadcast does.
    const pnn = nodeOfHolder(holder.record, this.#state?.nodes ?? [])?.pnn ?? sender;
    if (holder.hasMissedRenewal) return { pnn, isRenewing: false };
    // After a stall there is no time to see a renewal. The other nodes see the same young lease, and stop for it.
    if (pnn === this.#state?.pnn && holder.isFresh && this.hasOverslept(nowMs))
      return { pnn, isRenewing: true };
    // A renewal from before its node fell silent does not tell a partition from a death.
    const links = pnn === undefined ? [...this.#links.values()] : [this.#links.get(pnn)];
    const quietSinceMs = links.flatMap((link) => link?.quietSinceMs(nowMs) ?? []);
    const hasRenewed = (holder.renewedAfterMs ?? -Infinity) > Math.max(-Infinity, ...quietSinceMs);
    return { pnn, isRenewing: hasRenewed || undefined };
  }
}
