/** Asks ctdbd, pings the other nodes, and makes the observation for the rule. */
import type { Daemon, DaemonState, Standing } from '../ctdb/socket/control-port.ts';
import { giveUpMs } from '../ctdb/give-up.ts';
import type { TcpSettings } from '../ctdb/tcp-settings.ts';
import type { Holder, Observation, Self } from './facts.ts';
import { Leadership } from './leadership.ts';
import { Link } from './link.ts';
import type { LockView } from './lock-watch.ts';
import type { Machine } from './machine.ts';
import { type Limits, limitsOf, PING_MS, QUIET_MS, SETTINGS_MS, STEP_MS } from './timing.ts';

// A fence that has just started does not know for how long a node has been silent, so its first ping gets only this long.
const FIRST_PING_MS = 1_250;

// The tunables of a ctdbd that has never answered are unknown. This is the keepalive of the fast profile.
const ASSUMED_LIMITS = limitsOf(6_000);

/** A node that is banned while it starts counts as running, because it may have served before the ban. */
function stageOf(state: DaemonState | undefined): Self['stage'] {
  if (state === undefined) return 'unknown';
  if (state.runState !== 'starting') return state.runState;
  return state.isRecovered || state.banS > 0 ? 'running' : 'new';
}

export const isInactive = ({ isStopped, banS, isRecovered, hasEverRecovered }: DaemonState): boolean =>
  isStopped || banS > 0 || (hasEverRecovered && !isRecovered);

interface Tools {
  readonly daemon: Pick<Daemon, 'readState' | 'checkState' | 'ping' | 'flush'>;
  readonly machine: Pick<Machine, 'tcpSettings'>;
  readonly now: () => number;
}

/**
 * What the local ctdbd owes. It gets one question at a time.
 * - `check`: whether its state has changed. If so, it is asked for the state.
 * - `state`: its state. A check becomes this when the state is wanted whatever its answer is.
 */
type Question = { readonly kind: 'none' } | { readonly kind: 'check' | 'state'; readonly sentAtMs: number };

const NO_QUESTION: Question = { kind: 'none' };

export class Observer {
  readonly leadership: Leadership;
  readonly #tools: Tools;
  #links = new Map<number, Link>();
  #state: DaemonState | undefined;
  #limits = ASSUMED_LIMITS;
  #tcp: TcpSettings | undefined;
  #question = NO_QUESTION;
  #pingedAtMs = -Infinity;
  #settingsAtMs = -Infinity;

  constructor(tools: Tools) {
    this.#tools = tools;
    this.leadership = new Leadership(tools.now);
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

  /** By the number of the other node. */
  get links(): ReadonlyMap<number, Link> {
    return this.#links;
  }

  /** For how long the local ctdbd has owed an answer. */
  silentMs(nowMs: number): number {
    return this.#question.kind === 'none' ? 0 : nowMs - this.#question.sentAtMs;
  }

  /** Asks ctdbd for its state and pings the other nodes. If ctdbd owes an answer, the state follows that. */
  ask(onState: (state: DaemonState) => void): void {
    if (this.#question.kind !== 'none') {
      this.#question = { ...this.#question, kind: 'state' };
      return;
    }
    const nowMs = this.#tools.now();
    const withSettings = this.#needsSettings(nowMs);
    if (withSettings) this.#settingsAtMs = nowMs;
    this.#tools.daemon.readState((state) => {
      const isFirst = this.#state === undefined;
      this.#question = NO_QUESTION;
      this.#update(state);
      if (isFirst) this.#ping(Math.max(0, this.#limits.patienceMs - FIRST_PING_MS));
      onState(state);
    }, withSettings);
    this.#pingedAtMs = this.#ping();
    this.#question = { kind: 'state', sentAtMs: this.#pingedAtMs };
  }

  /**
   * Like `ask`, but it reads the state only if that has changed, and pings only when due. Call it at each step: after
   * `ctdb stop`, a recovery can leave this node out before the next ping is due.
   * @param isAtRest the state is not needed with each ping
   */
  check(onState: (state: DaemonState) => void, isAtRest: boolean): void {
    const [question, nowMs] = [this.#question, this.#tools.now()];
    const needsPing = nowMs - this.#pingedAtMs >= PING_MS - STEP_MS / 2;
    if (question.kind !== 'none') {
      // Pings go through ctdbd. One that hangs gets one more round, so that the other nodes count as silent too.
      // When it wakes, its state is read at once, because the other nodes have to learn that this node still serves.
      if (needsPing && this.#pingedAtMs < question.sentAtMs) this.#pingedAtMs = this.#ping();
      this.ask(onState);
    } else if (needsPing && (!isAtRest || this.#needsSettings(nowMs))) this.ask(onState);
    else {
      this.#tools.daemon.checkState((hasChanged) => {
        const isWanted = this.#question.kind === 'state';
        this.#question = NO_QUESTION;
        if (hasChanged || isWanted) this.ask(onState);
      });
      const sentAtMs = needsPing ? (this.#pingedAtMs = this.#ping()) : this.#send();
      this.#question = { kind: 'check', sentAtMs };
    }
  }

  #needsSettings(nowMs: number): boolean {
    return nowMs - this.#settingsAtMs >= SETTINGS_MS - STEP_MS / 2;
  }

  /**
   * Returns when it has sent them.
   * @param ageMs the pings count as so much older
   */
  #ping(ageMs = 0): number {
    const beganAtMs = this.#tools.now() - ageMs;
    const ping = { beganAtMs, sentAtMs: beganAtMs };
    for (const [pnn, link] of this.#links) {
      const onAnswer = link.onPing(ping);
      if (onAnswer !== undefined) this.#tools.daemon.ping(pnn, onAnswer);
    }
    ping.sentAtMs = this.#send() - ageMs;
    return ping.sentAtMs;
  }

  /** Returns when it has sent all calls. An answer is owed only from then on, however long the fence has stalled before. */
  #send(): number {
    this.#tools.daemon.flush();
    return this.#tools.now();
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
    this.leadership.onState(state);
    const isFirst = this.#state === undefined;
    [this.#links, this.#state] = [links, state];
    // No limit matters while all nodes answer, so the kernel's are not read again and again.
    if (isFirst || this.quietNodes(nowMs).length > 0) this.#readTcp();
    const { deadMs: keepaliveMs, controlTimeoutMs } = state;
    this.#limits = limitsOf(
      Math.min(shortestMs, giveUpMs({ keepaliveMs, controlTimeoutMs, tcp: this.#tcp })),
    );
  }

  /** CTDB's connections keep the `tcp_rto_max_ms` with which they were made, so a later, higher one does not count. */
  #readTcp(): void {
    const tcp = this.#tools.machine.tcpSettings();
    if (tcp === undefined) return;
    this.#tcp = { ...tcp, rto_max_ms: Math.min(tcp.rto_max_ms, this.#tcp?.rto_max_ms ?? Infinity) };
  }

  /** ctdbd and all nodes answer, and have done so since the last stall of this fence. */
  isCalm(nowMs: number): boolean {
    for (const link of this.#links.values())
      if (link.quietSinceMs(nowMs) !== undefined || link.lateMs(nowMs) >= this.#limits.marginMs) return false;
    return this.silentMs(nowMs) < QUIET_MS;
  }

  /** A node has been quiet since a stall of this fence. So this node is the likely cause, and ranks below those that serve. */
  hasOverslept(nowMs: number): boolean {
    for (const link of this.#links.values())
      if (link.oversleptMs(nowMs) >= this.#limits.marginMs) return true;
    return false;
  }

  /** The nodes that CTDB has as disconnected, or that owe an answer. */
  quietNodes(nowMs: number): number[] {
    const quiet = [];
    for (const [pnn, link] of this.#links) if (link.quietSinceMs(nowMs) !== undefined) quiet.push(pnn);
    return quiet;
  }

  onStanding(pnn: number, standing: Standing): void {
    this.#links.get(pnn)?.onStanding(standing, this.#tools.now());
  }

  observe(nowMs: number, isServing: boolean): Observation {
    const state = this.#state;
    const { pnn = -1, vnnMap = [], mayLead = true } = state ?? {};
    const { lock, holderPnn, claimsLead, ...lead } = this.leadership.observe(nowMs);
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
        claimsLead,
        isInactive: state !== undefined && isInactive(state),
        isStopped: state?.isStopped === true,
        isServing,
      },
      peers,
      holder: this.#holder(lock, holderPnn, nowMs),
      ...lead,
    };
  }

  #holder(lock: LockView | undefined, pnn: number | undefined, nowMs: number): Holder | undefined {
    if (lock === undefined) return { pnn: undefined, isRenewing: undefined };
    const { holder } = lock;
    if (holder === undefined) return undefined;
    if (holder.hasMissedRenewal) return { pnn, isRenewing: false };
    // A holder that wakes from a stall has no time to watch its own renewal. It counts a young lease as renewed, because the
    // other nodes do so too, and stop.
    if (pnn === this.#state?.pnn && holder.isFresh && this.hasOverslept(nowMs))
      return { pnn, isRenewing: true };
    // A renewal from before its node fell silent does not tell a partition from a death.
    const links = pnn === undefined ? [...this.#links.values()] : [this.#links.get(pnn)];
    const quietSinceMs = links.flatMap((link) => link?.quietSinceMs(nowMs) ?? []);
    const hasRenewed = (holder.renewedAfterMs ?? -Infinity) > Math.max(-Infinity, ...quietSinceMs);
    return { pnn, isRenewing: hasRenewed || undefined };
  }
}
