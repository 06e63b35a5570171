/** Stops this node, and keeps it fenced until a recovery takes it back. It only carries out what `phases.ts` decides. */
import type { DaemonState } from '../../ctdb/socket/control-port.ts';
import type { Machine } from '../machine.ts';
import { Ban, type BanPort } from './ban.ts';
import { type Action, type Event, needsBan, type Phase, SERVING, type Step, transition } from './phases.ts';

interface Tools {
  readonly daemon: BanPort;
  readonly machine: Pick<
    Machine,
    'suspendSessions' | 'endSessions' | 'hasAddress' | 'removeAddresses' | 'tickleClients'
  >;
  readonly now: () => number;
}

export class Stop {
  readonly #tools: Tools;
  readonly #ban: Ban;
  #phase = SERVING;
  /** Undefined until ctdbd has answered once. */
  #state: DaemonState | undefined;

  constructor(tools: Tools) {
    this.#tools = tools;
    this.#ban = new Ban(tools.daemon, tools.now);
  }

  get phase(): Phase['name'] {
    return this.#phase.name;
  }

  /** From `begin` until a recovery has taken the node back. */
  get isFenced(): boolean {
    return this.phase !== 'serving';
  }

  begin(releaseMs: number, ruleWantsBan: boolean): void {
    if (ruleWantsBan) this.#ban.owe();
    this.#on({ kind: 'begin', releaseMs });
  }

  /** Call it every `STEP_MS`. */
  step(step: Step): void {
    const { ruleWantsBan, isCtdbdHung } = step;
    const state = this.#state;
    if (!ruleWantsBan && this.phase !== 'suspended') return;
    const isNewHang = ruleWantsBan && isCtdbdHung && state !== undefined && this.#ban.pending !== 'queued';
    if (isNewHang) this.#ban.queue(state);
    // A hung ctdbd does not release the addresses on a device without a carrier either, which `hasAddress` does not see.
    const addresses = state?.publicAddresses ?? [];
    const hasAddress = addresses.length > 0 && (isNewHang || this.#tools.machine.hasAddress(addresses));
    this.#on({ ...step, kind: 'step', hasAddress, isFrozen: state?.isFrozen === true });
  }

  /** Call it with each state of ctdbd, at once. */
  onState(state: DaemonState, ruleWantsBan: boolean): void {
    this.#state = state;
    const isNeeded = needsBan(this.#phase, state, ruleWantsBan);
    const isBanAhead = isNeeded || this.#ban.pending !== 'none';
    this.#ban.onState(state, isNeeded);
    this.#on({ kind: 'state', state, ruleWantsBan, isBanAhead });
  }

  deferRecovery(): void {
    if (this.isFenced) this.#ban.deferRecovery();
  }

  close(): void {
    this.#on({ kind: 'close' });
  }

  #on(event: Event): void {
    const [phase, ...actions] = transition(this.#phase, event, this.#tools.now());
    this.#phase = phase;
    for (const action of actions) this.#carryOut(action);
  }

  #carryOut(action: Action): void {
    const { machine } = this.#tools;
    const addresses = this.#state?.publicAddresses ?? [];
    if (action === 'remove') machine.removeAddresses(addresses);
    else if (action === 'tickle') machine.tickleClients(addresses);
    else if (action === 'suspend') this.#on({ kind: 'suspended', cachesWrites: machine.suspendSessions() });
    else this.#on({ kind: 'ended', left: machine.endSessions(action === 'kill') });
  }
}
