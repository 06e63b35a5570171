/** The fence's loop: it asks, decides by `rule.ts`, and stops the node for as long as there is a cause. */
import type { Disposer } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Daemon, DaemonListener, DaemonState, Note, Standing } from '../ctdb/control-port.ts';
import { type Facts, isLost } from './facts.ts';
import { LeaderCare } from './leader-care.ts';
import type { LockView } from './lock-watch.ts';
import type { Machine } from './machine.ts';
import { Observer } from './observer.ts';
import { type Cause, decide, type Verdict } from './rule.ts';
import { Stop } from './stop.ts';
import { BAN_S, PING_MS, QUIET_MS, RENEW_MS, STEP_MS } from './timing.ts';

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

export class Fence implements DaemonListener {
  readonly #tools: FenceTools;
  readonly #observer: Observer;
  readonly #stop: Stop;
  readonly #leaderCare: LeaderCare;
  #stopWatching: Disposer | undefined;
  #askedAtMs = -Infinity;
  #verdict: Verdict = 'serve';
  /** When the key `fence` was read for the present cause. */
  #readAtMs = -Infinity;
  /** The rule has a cause, and the key `fence` allows to act on it. */
  #hasCause = false;

  constructor(tools: FenceTools) {
    this.#tools = tools;
    this.#observer = new Observer(tools.daemon, tools.now);
    this.#stop = new Stop(tools);
    this.#leaderCare = new LeaderCare(tools);
  }

  /** ctdbd has answered, and was understood. */
  get isWatching(): boolean {
    return this.#observer.state !== undefined;
  }

  /** Call it every `STEP_MS`, after the answers that have arrived meanwhile. */
  step(): void {
    const observer = this.#observer;
    const nowMs = this.#tools.now();
    const { state, limits } = observer;
    const silentMs = observer.silentMs(nowMs);
    if (this.#stop.phase === 'freezing' || nowMs - this.#askedAtMs >= PING_MS - STEP_MS / 2) this.#ask();
    if (state?.nodes.length !== 1) this.#leaderCare.step(silentMs, limits);

    const isCalm = silentMs < QUIET_MS && observer.quietNodes(nowMs).length === 0;
    if (isCalm || state === undefined || observer.stage === 'new') this.close();
    else if (this.#stopWatching === undefined) {
      observer.resetLock();
      this.#stopWatching = this.#tools.watchLock(observer.onLock.bind(observer));
    }
    this.#follow(observer.facts(nowMs));
    if (state !== undefined && this.#hasCause && silentMs >= limits.marginMs / 2)
      this.#stop.withoutCtdbd(state);
    // CTDB before 4.16 takes the lock only inside a recovery, so none can be deferred there.
    if (this.#verdict === 'no-holder' && this.#leaderCare.hasBroadcasts) this.#stop.deferRecovery();
  }

  /** Stops reading etcd. */
  close(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  onLeader(pnn: number | undefined): void {
    this.#leaderCare.onBroadcast(pnn);
    this.#observer.onBroadcast(pnn);
  }

  onNote(note: Note): void {
    const { state } = this.#observer;
    if (note.kind === 'handover') this.#leaderCare.onHandover(note, state?.pnn);
    else if (state !== undefined && note.pnn !== state.pnn) {
      this.#observer.onStanding(note.pnn, note.standing);
      for (const { pnn, isDisconnected } of state.nodes)
        if (note.for.includes(pnn) && !isDisconnected) this.#tools.daemon.send(pnn, { ...note, for: [] });
    }
  }

  #ask(): void {
    const { daemon, now } = this.#tools;
    this.#askedAtMs = now();
    this.#observer.ask((state) => {
      this.#stop.onState(state, this.#hasCause);
      const quiet = this.#observer.quietNodes(now());
      if (quiet.length > 0)
        daemon.send('all', { kind: 'standing', pnn: state.pnn, standing: this.#standing(state), for: quiet });
    });
  }

  /** With a cause, the ban is ahead of the note in ctdbd's socket, also if the state does not show it yet. */
  #standing({ isRecovered, runState, isStopped, banS, mayBan }: DaemonState): Standing {
    if (isStopped || banS > BAN_S || (mayBan && this.#hasCause)) return 'inactive';
    const isServing = isRecovered && runState === 'running' && !(mayBan && this.#stop.isFenced);
    return isServing ? 'serving' : 'waiting';
  }

  #follow(facts: Facts): void {
    const { now, log, readIsEnabled } = this.#tools;
    const verdict = decide(facts);
    if (verdict !== this.#verdict)
      log.detail('info-fence', () => `Fence: ${verdict}, from ${JSON.stringify(facts)}`);
    this.#verdict = verdict;
    if (verdict === 'serve' || verdict === 'no-holder') {
      this.#hasCause = false;
      this.#readAtMs = -Infinity;
    } else if (now() - this.#readAtMs >= RENEW_MS) {
      const readAtMs = (this.#readAtMs = now());
      readIsEnabled((isEnabled) => {
        if (this.#readAtMs !== readAtMs) return; // the cause has ended meanwhile
        const isNew = isEnabled && !this.#hasCause;
        this.#hasCause = isEnabled;
        if (isNew) this.#begin(verdict, facts);
      });
    }
  }

  #begin(cause: Cause, facts: Facts): void {
    const { log } = this.#tools;
    const wasFenced = this.#stop.isFenced;
    this.#stop.begin(cause === 'fence-ctdbd' ? this.#observer.state : undefined);
    this.#ask();
    if (wasFenced) return;
    const lost = facts.peers.filter((peer) => isLost(peer, facts.limits)).map(({ pnn }) => pnn);
    const nodes =
      lost.length === 0 ? 'the other nodes' : `node${lost.length === 1 ? '' : 's'} ${lost.join(', ')}`;
    log.error(
      cause,
      `Fencing this node, which stops serving files: it cannot reach ${nodes}, and ${BECAUSE[cause]}; it comes back by itself`,
    );
    const { state } = this.#observer;
    if (state === undefined)
      log.error(
        'fence-failed',
        'Cannot remove the public addresses: ctdbd has never told this fence of them; if it stays silent, power this node off',
      );
    else if (!state.mayBan)
      log.error(
        'fence-failed',
        'Cannot ban this node, so only its sessions are killed: EnableBans is 0; stop CTDB here, and set EnableBans=1',
      );
  }
}
