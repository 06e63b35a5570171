/** The fence's loop: it asks, decides by `rule.ts`, and keeps the node stopped for as long as there is a cause. */
import type { Disposer } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Daemon, DaemonListener, DaemonState, Note, Standing } from '../ctdb/control-port.ts';
import { LeaderCare } from './leader-care.ts';
import type { LockView } from './lock-watch.ts';
import type { Machine } from './machine.ts';
import { Observer } from './observer.ts';
import { type Cause, decide, type Facts, isLost, type Verdict } from './rule.ts';
import { BAN_S, ETCD_TIMEOUT_MS, limitsOf, PING_MS, QUIET_MS, RENEW_MS, STEP_MS } from './timing.ts';

export interface FenceTools {
  readonly daemon: Daemon;
  readonly machine: Machine;
  readonly now: () => number;
  readonly log: Pick<Log, 'error' | 'warning' | 'notice' | 'detail'>;
  /** Reads the lock until the result is called. */
  readonly watchLock: (onView: (view: LockView) => void) => Disposer;
  /** Reads the key `fence` anew. Calls back within `STEP_MS`. */
  readonly readIsEnabled: (onValue: (isEnabled: boolean) => void) => void;
}

const BECAUSE: Record<Cause, string> = {
  'fence-ctdbd': 'its own ctdbd does not answer',
  'fence-no-etcd': 'etcd cannot show who holds the cluster lock',
  'fence-other-side': 'the cluster lock is held on that side',
  'fence-half-cut': 'that side still reaches other nodes and goes on serving',
  'fence-no-lock': 'nobody holds the cluster lock',
};

// Longer than a fence on the other side can overlook that this node has taken the lock, also just before the next renewal.
const DEFER_S = Math.ceil((ETCD_TIMEOUT_MS + RENEW_MS + 3 * STEP_MS) / 1_000);

// The tunables of a ctdbd that has never answered are unknown. This is the keepalive of the fast profile.
const ASSUMED_LIMITS = limitsOf(6_000);

export class Fence implements DaemonListener {
  readonly #tools: FenceTools;
  readonly #observer: Observer;
  readonly #leaderCare: LeaderCare;
  #stopWatching: Disposer | undefined;
  #verdict: Verdict = 'serve';
  /** Undefined while there is no cause, and until the configuration has been read for the present one. */
  #isEnabled: boolean | undefined;
  /** From the first cause until a recovery has taken the node back. */
  #hasStopped = false;
  #hasRemovedAddresses = false;
  #wasFrozen = false;
  /** When each of the repeated steps was last done. */
  readonly #doneAtMs = new Map<string, number>();

  constructor(tools: FenceTools) {
    this.#tools = tools;
    this.#observer = new Observer(tools.daemon, tools.now);
    this.#leaderCare = new LeaderCare(tools);
  }

  /** ctdbd has answered, and was understood. */
  get isWatching(): boolean {
    return this.#observer.state !== undefined;
  }

  /** Call it every `STEP_MS`, after the answers that have arrived meanwhile. */
  step(): void {
    if (this.#isTime('ask', PING_MS - STEP_MS / 2)) this.#ask();
    this.#judge();
  }

  close(): void {
    this.#stopWatching?.();
  }

  onLeader(pnn: number | undefined): void {
    this.#leaderCare.onBroadcast(pnn);
    if (pnn !== undefined) this.#observer.onBroadcast(pnn);
  }

  onNote(note: Note): void {
    const { state } = this.#observer;
    if (note.kind === 'handover') {
      this.#leaderCare.onHandover(note, state?.pnn);
      return;
    }
    if (state === undefined || note.pnn === state.pnn) return;
    this.#observer.onStanding(note.pnn, note.standing);
    for (const { pnn, isDisconnected } of state.nodes)
      if (note.for.includes(pnn) && !isDisconnected) this.#tools.daemon.send(pnn, { ...note, for: [] });
  }

  #isTime(step: string, everyMs: number): boolean {
    const nowMs = this.#tools.now();
    if (nowMs - (this.#doneAtMs.get(step) ?? -Infinity) < everyMs) return false;
    this.#doneAtMs.set(step, nowMs);
    return true;
  }

  // A ban replaces any other, so it follows the reply that shows the present one at once.
  #ask(): void {
    this.#observer.ask((state) => {
      this.#ban(state);
      const quiet = this.#observer.quietNodes(this.#tools.now());
      if (quiet.length === 0) return;
      const standing = this.#standing(state);
      this.#tools.daemon.send('all', { kind: 'standing', pnn: state.pnn, standing, for: quiet });
    });
  }

  /** With a cause, the ban is ahead of the note in ctdbd's socket, also if the state does not show it yet. */
  #standing({ isRecovered, runState, isStopped, banS, mayBan }: DaemonState): Standing {
    if (isStopped || banS > BAN_S || (mayBan && this.#cause !== undefined)) return 'stopped';
    return isRecovered && runState === 'running' ? 'serving' : 'waiting';
  }

  /** Undefined also with `fence = no`. */
  get #cause(): Cause | undefined {
    const verdict = this.#verdict;
    return verdict === 'serve' || verdict === 'no-holder' || this.#isEnabled !== true ? undefined : verdict;
  }

  #judge(): void {
    const { now, log, watchLock, readIsEnabled } = this.#tools;
    const [observer, nowMs] = [this.#observer, now()];
    const { state } = observer;
    const limits = state === undefined ? ASSUMED_LIMITS : limitsOf(state.deadMs);
    const silentMs = observer.silentMs(nowMs);
    if (state?.nodes.length !== 1) this.#leaderCare.step(silentMs, limits);

    // Before its first recovery a node has served nothing, and in a shutdown CTDB stops smbd itself.
    const isIdle =
      state?.runState === 'shutdown' ||
      (state?.runState === 'starting' && !state.isRecovered && state.banS === 0);
    const isQuiet = !isIdle && (silentMs >= QUIET_MS || observer.quietNodes(nowMs).length > 0);
    if (!isQuiet) {
      this.#stopWatching?.();
      this.#stopWatching = undefined;
    } else if (this.#stopWatching === undefined) {
      observer.resetLock();
      this.#stopWatching = watchLock(observer.onLock.bind(observer));
    }

    const facts = isQuiet && state !== undefined ? observer.facts(state, nowMs) : undefined;
    const hangs = state === undefined && silentMs >= limits.patienceMs;
    const verdict = facts === undefined ? (hangs ? 'fence-ctdbd' : 'serve') : decide(facts);
    if (verdict !== this.#verdict)
      log.detail('info-fence', () => `Fence: ${verdict}, from ${JSON.stringify(facts)}`);
    this.#verdict = verdict;

    if (verdict === 'serve' || verdict === 'no-holder') {
      this.#isEnabled = undefined;
      this.#doneAtMs.delete('read');
      if (state?.isRecovered === true) this.#hasStopped = false;
    } else if (this.#isTime('read', RENEW_MS))
      readIsEnabled((isEnabled) => {
        const isFirst = this.#isEnabled === undefined;
        if (this.#verdict === 'serve' || this.#verdict === 'no-holder') return;
        this.#isEnabled = isEnabled;
        if (isFirst) this.#stop(facts);
      });
    this.#stop(facts);
    if (silentMs < limits.marginMs / 2) this.#hasRemovedAddresses = false;
    else if (state !== undefined) this.#stopWithoutCtdbd(state);
    if (verdict === 'no-holder' && state !== undefined) this.#deferRecovery(state);
  }

  #stop(facts: Facts | undefined): void {
    const { machine, log } = this.#tools;
    const { state } = this.#observer;
    const cause = this.#cause;
    if (cause === undefined) return;
    const isFirst = !this.#hasStopped;
    this.#hasStopped = true;
    // A ban releases addresses one by one, and leaves open files alone. Until it has frozen the databases, a new session
    // can still open a file.
    if (isFirst) this.#doneAtMs.delete('end');
    if ((isFirst || !this.#wasFrozen) && this.#isTime('end', PING_MS)) {
      machine.endSessions();
      this.#wasFrozen = state?.isFrozen === true;
    }
    if (!isFirst) return;
    this.#ask();
    const lost = facts?.peers.filter((peer) => isLost(peer, facts.limits)).map(({ pnn }) => pnn) ?? [];
    const nodes =
      lost.length === 0 ? 'the other nodes' : `${lost.length === 1 ? 'node' : 'nodes'} ${lost.join(', ')}`;
    log.error(
      cause,
      `Fencing this node, which stops serving files: it cannot reach ${nodes}, and ${BECAUSE[cause]}; it comes back by itself`,
    );
    if (state?.mayBan === false)
      log.error(
        'fence-failed',
        'Cannot ban this node, so only its sessions are killed: EnableBans is 0; stop CTDB here, and set EnableBans=1',
      );
  }

  /** A ctdbd that hangs drops no addresses. It finds the ban when it wakes. */
  #stopWithoutCtdbd(state: DaemonState): void {
    if (this.#cause === undefined || this.#hasRemovedAddresses) return;
    this.#hasRemovedAddresses = true;
    this.#tools.machine.removeAddresses(state.publicAddresses);
    this.#ban(state);
  }

  #ban({ pnn, banS, mayBan, isFrozen, isStopped }: DaemonState): void {
    // If a ban expires before the databases are frozen, CTDB bans the node for 300 s (samba, ctdb/server/ctdb_banning.c).
    const isWanted = (this.#cause !== undefined && !isStopped) || (banS === BAN_S && !isFrozen);
    if (!isWanted || !mayBan || banS > BAN_S) return; // a longer ban is somebody else's
    if (this.#isTime('ban', banS === 0 ? 0 : RENEW_MS - STEP_MS / 2)) this.#tools.daemon.ban(pnn, BAN_S);
  }

  /**
   * A stopped node has to be able to take a free lock, because the lost nodes may be dead. If they are not, their fences need
   * time to see the new holder. CTDB before 4.16 takes the lock only inside a recovery, so nothing can be deferred there.
   */
  #deferRecovery({ isRecovered }: DaemonState): void {
    if (this.#hasStopped && !isRecovered && this.#leaderCare.hasBroadcasts && this.#isTime('defer', RENEW_MS))
      this.#tools.daemon.deferRecovery(DEFER_S);
  }
}
