/** Puts the state of the local ctdbd together from the replies to a dozen controls. */
import type { Connection } from './connection.ts';
import type { DaemonState } from './control-port.ts';
import { ProtocolError, tunableRequest, UNKNOWN_PNN } from './packet.ts';
import { nodesOf, publicAddressesOf, vnnMapOf, wordOf } from './replies.ts';

const CAP_LEADER = 0x1;
const RUNSTATE = { firstRecovery: 3, running: 5, shutdown: 6 };

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

export class StateReader {
  readonly #connection: Connection;
  #nodeMap: Buffer | undefined;
  #movesAddresses = false;
  readonly #state: Mutable<DaemonState> = {
    ...{ pnn: 0, nodes: [], vnnMap: [], publicAddresses: [], runState: 'starting', banS: 0, deadMs: 0 },
    ...{
      generation: 0,
      clients: 0,
      intervalMs: 0,
      controlTimeoutMs: 0,
      isUnhealthy: false,
      hasEverRecovered: false,
      isRecovered: true,
      isRecovering: true,
      isFrozen: false,
      isStopped: false,
      mayBan: true,
      mayLead: true,
    },
  };

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * ctdbd answers the controls of one client in their order, so the state is complete with the last reply. All are sent at
   * once: a second round would make the time for the answer depend on this process.
   */
  read(onState: (state: DaemonState) => void, withSettings: boolean): void {
    const [connection, state] = [this.#connection, this.#state];
    if (withSettings) this.#readSettings();
    connection.ask('GET_NODEMAP', (data) => {
      if (this.#nodeMap?.equals(data) === true) return;
      const nodes = (state.nodes = nodesOf(data));
      const self = nodes.find(({ pnn }) => pnn === state.pnn);
      if (self === undefined) throw new ProtocolError(`the node map lacks this node, ${state.pnn}`);
      state.isStopped = self.isStopped;
      state.isUnhealthy = self.isUnhealthy;
      this.#nodeMap = data;
    });
    connection.ask('GET_RUNSTATE', (data) => {
      const value = wordOf('the run state', data, 0, 1);
      if (value > RUNSTATE.shutdown) throw new ProtocolError(`the run state is ${value}`);
      state.hasEverRecovered = value > RUNSTATE.firstRecovery;
      state.runState =
        value < RUNSTATE.running ? 'starting' : value === RUNSTATE.running ? 'running' : 'shutdown';
    });
    connection.ask('GET_RECMODE', (_, mode) => (state.isRecovering = mode !== 0));
    connection.ask('GET_BAN_STATE', (data) => (state.banS = wordOf('the ban', data, 1, 2)));
    // The statistics make ctdbd count all its memory, so a node that serves does not ask for them.
    let isFrozen = false;
    if (!state.isRecovered)
      connection.ask('STATISTICS', (counters) => (isFrozen = wordOf('the statistics', counters, 1) === 1));
    connection.ask('GETVNNMAP', (data) => {
      Object.assign(state, vnnMapOf(data));
      onState({ ...state, isFrozen: isFrozen && !state.isRecovered });
    });
  }

  check(onAnswer: (hasChanged: boolean) => void): void {
    let isSame = false;
    this.#connection.ask('GET_NODEMAP', (data) => (isSame = this.#nodeMap?.equals(data) === true));
    this.#connection.ask('GET_RECMODE', (_, mode) => {
      onAnswer(!isSame || this.#state.isRecovering !== (mode !== 0));
    });
  }

  #readSettings(): void {
    const [connection, state] = [this.#connection, this.#state];
    const tunable = (name: string, onValue: (value: number) => void): void => {
      connection.ask(
        'GET_TUNABLE',
        (data) => {
          onValue(wordOf(name, data, 0, 1));
        },
        tunableRequest(name),
      );
    };
    tunable('KeepaliveInterval', (value) => (state.intervalMs = value * 1_000));
    tunable('KeepaliveLimit', (limit) => (state.deadMs = state.intervalMs * limit));
    tunable('ControlTimeout', (value) => (state.controlTimeoutMs = value * 1_000));
    tunable('EnableBans', (value) => (state.mayBan = value !== 0));
    if (this.#nodeMap === undefined) connection.ask('GET_PNN', (_, pnn) => (state.pnn = pnn));
    connection.ask('PING', (_, clients) => (state.clients = clients));
    connection.ask(
      'GET_CAPABILITIES',
      (data) => (state.mayLead = (wordOf('the capabilities', data, 0, 1) & CAP_LEADER) !== 0),
    );
    connection.ask('GET_PUBLIC_IPS', (data) => {
      const all = publicAddressesOf(data);
      // With `[failover] disabled` no address is ever on a node.
      this.#movesAddresses ||= all.some(({ pnn }) => pnn !== UNKNOWN_PNN);
      state.publicAddresses = this.#movesAddresses ? all.map(({ address }) => address) : [];
    });
  }
}
