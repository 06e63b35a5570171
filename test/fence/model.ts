/** A cluster in memory, with the shipped fence on each node. It checks the invariant after each tick. */
import { PROFILES } from '../../src/ctdb/profiles.ts';
import { Random } from '../sim/random.ts';
import { ModelEtcd } from './model-etcd.ts';
import { ModelNetwork } from './model-network.ts';
import { ModelNode } from './model-node.ts';

const TICK_MS = 125;

// CTDB dials a disconnected node once a second.
const DIAL_MS = 1_000;

export class Violation extends Error {}

export class Model {
  nowMs = 0;
  /** The numbers of the nodes whose sessions a fence has killed, and of those that CTDB has banned for 300 s. */
  stopped = new Set();
  longBanned = new Set();

  constructor({ size, profile, leader, seed, isTracing = false }) {
    const { config, tunables, leaderTimeoutS } = PROFILES[profile];
    Object.assign(this, { size, isTracing, random: new Random(seed) });
    this.profile = {
      ttlMs: config.lock_ttl * 1_000,
      refreshMs: config.refresh * 1_000,
      leaderTimeoutMs: leaderTimeoutS * 1_000,
      intervalMs: tunables.KeepaliveInterval * 1_000,
      limit: tunables.KeepaliveLimit,
    };
    this.deadMs = this.profile.intervalMs * this.profile.limit;
    this.etcd = new ModelEtcd(this.profile);
    this.network = new ModelNetwork(size, this.random.pick([0, 500, Infinity]));
    this.nodes = Array.from({ length: size }, (_, pnn) => new ModelNode(this, pnn));
    this.nodes[leader].recoverd.take();
    this.run(this.random.between(1_500, 1_500 + this.profile.refreshMs));
  }

  note(text) {
    if (this.isTracing) console.log(`${(this.nowMs / 1_000).toFixed(3).padStart(8)}  ${text}`);
  }

  fail(text) {
    throw new Violation(`${text}, at ${this.nowMs / 1_000} s`);
  }

  onStop({ pnn }) {
    this.stopped.add(pnn);
  }

  onLongBan({ pnn }) {
    this.note(`CTDB bans node ${pnn} for 300 s`);
    this.longBanned.add(pnn);
  }

  /** A power loss; or with `resets`, the exit of its processes, which closes their connections. */
  kill(node, resets) {
    node.die();
    node.isOff = !resets;
  }

  /** Ends all faults. */
  heal() {
    this.note('all is healed');
    this.etcd.heal(this.nowMs);
    for (const node of this.nodes) {
      node.boot();
      Object.assign(node, { isHung: false, reachesEtcd: true });
      node.recoverd.mayLead = true;
      for (const { pnn } of this.nodes) this.network.heal(node.pnn, pnn, this.nowMs);
    }
  }

  /** Runs for so long, or until `isDone`. Returns whether it is. */
  run(ms, isDone = () => false) {
    const endMs = this.nowMs + ms;
    while (this.nowMs < endMs) {
      this.#tick();
      if (isDone()) return true;
    }
    return false;
  }

  #tick() {
    this.nowMs += TICK_MS;
    this.etcd.tick(this.nowMs);
    for (const node of this.nodes) if (node.isAlive) node.tickProcesses();
    this.#deliver();
    for (const node of this.nodes) if (node.isWorking) node.tickDaemon();
    for (const node of this.nodes) if (node.isWorking) this.#connect(node);
    this.#deliver();
    for (const one of this.nodes) for (const other of this.nodes) this.#check(one, other);
  }

  #deliver() {
    for (let isBusy = true; isBusy;) {
      isBusy = false;
      for (const node of this.nodes) if (node.isWorking && node.receive()) isBusy = true;
    }
  }

  /** A node learns by a FIN or a reset that the other has closed the connection. Then both can make a new one. */
  #connect(node) {
    const { network, nowMs } = this;
    for (const other of this.nodes) {
      if (other.peers[node.pnn].isConnected || other.isOff || !network.isOpen(other.pnn, node.pnn)) continue;
      if (node.peers[other.pnn].isConnected) node.setConnected(other.pnn, false);
      else if (other.isWorking && network.isOpen(node.pnn, other.pnn)) {
        // The dials of one node leave together, so its connections come up within one such period.
        if ((nowMs + (node.pnn + other.pnn) * 3 * TICK_MS) % DIAL_MS !== 0) continue;
        network.reset(node.pnn, other.pnn);
        node.setConnected(other.pnn, true);
        other.setConnected(node.pnn, true);
      }
    }
  }

  #check(one, other) {
    if (!one.hasSessions) return;
    const isGivenUp = !one.peers[other.pnn].isConnected;
    const isLeftOut =
      one.generation !== undefined && !one.vnnMap.includes(other.pnn) && other.ban === undefined;
    if (other.hasSessions && (isGivenUp || isLeftOut))
      this.fail(`node ${one.pnn} has given node ${other.pnn} up, and both serve files`);
    // Addresses move only after a recovery without their node.
    if (isGivenUp && !one.vnnMap.includes(other.pnn) && other.isHung && other.hasAddresses)
      this.fail(`hung node ${other.pnn} keeps its addresses`);
  }
}
