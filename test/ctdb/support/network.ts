import { runChecked } from '../../support/processes.ts';
import { ETCD_ADDRESSES } from './hub.ts';

/** The machine of etcd's members is this process's own. */
const ETCD = {
  address: ETCD_ADDRESSES.join(),
  iptables: (...args) => runChecked('iptables', ['--wait', ...args]),
};

const DROP = ['--jump', 'DROP'];
// The resets of the other end have to pass.
const RESET = [
  '--protocol',
  'tcp',
  '--tcp-flags',
  'RST',
  'NONE',
  '--jump',
  'REJECT',
  '--reject-with',
  'tcp-reset',
];

/**
 * Faults between the machines of a cluster. Packets are dropped on arrival, so the sender backs off as on a real network. A packet
 * that its own firewall drops (`CtdbNode.cut`) is sent again at once.
 */
export class Network {
  #ctdb;
  #rules = [];

  constructor(ctdb) {
    this.#ctdb = ctdb;
  }

  /** Cuts both ways between a node and `peers`: other nodes, or the networks `nodes`, `etcd` and `clients`. */
  cut(node, ...peers) {
    return this.#bothWays(node, peers, DROP);
  }

  /** The same by a firewall that answers with TCP resets. */
  reset(node, ...peers) {
    return this.#bothWays(node, peers, RESET);
  }

  /** `machine` gets no packet from `senders`, which still get its packets. */
  deafen(machine, senders, action = DROP) {
    const rule = ['INPUT', '--source', senders.map(({ address }) => address).join(), ...action];
    this.#rules.push({ machine, rule });
    return machine.iptables('--append', ...rule);
  }

  /** Ends all faults. */
  async heal() {
    await Promise.all(
      this.#rules.splice(0).map(({ machine, rule }) => machine.iptables('--delete', ...rule)),
    );
  }

  async #bothWays(node, peers, action) {
    const named = { nodes: this.#ctdb.others(node), etcd: ETCD, clients: this.#ctdb.clientMachine };
    const machines = peers.flatMap((peer) => (typeof peer === 'string' ? named[peer] : peer));
    await Promise.all([
      this.deafen(node, machines, action),
      ...machines.map((machine) => this.deafen(machine, [node], action)),
    ]);
  }
}
