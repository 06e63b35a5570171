/** A cluster in memory, with the shipped fence on each node. It checks the invariant after each tick. */
import { PROFILES } from '../../src/ctdb/profiles.ts';
import { Random } from '../sim/random.ts';
import { ModelEtcd } from './model-etcd.ts';
import { ModelNetwork } from './model-network.ts';
import { ModelNode } from './model-node.ts';

const TICK_MS = 125;

// CTDB dials a disconnected node once a second.
const DIAL_MS = 1_000;

// A connection that is back sooner may not be noticed (`short-reset` in docs/design/rare-cases.md).
const AWAY_MS = 375;

// Until a takeover run has moved an address: from the thaw of the databases, and from the give-up, for which the run waits.
const TAKEOVER_MS = 500;

// CTDB gets one second to release the addresses, also when the other nodes have taken them over.
const RELEASE_MS = 1_250;

export class Violation extends Error {}

export class Model {
  nowMs = 0;
  /** The numbers of the nodes whose sessions a fence has killed, and of those that CTDB has banned for 300 s. */
  stopped = new Set();
  longBanned = new Set();

  hasAddresses = true;
  /** The library in which the sessions cache writes. The storage is on the same network as etcd. */
  cache;
  /** A session has locked a record when it is suspended. */
  locksRecords = false;
  /** smbd's listener is not suspended: it is PID 1 of a container, or a shell's job. */
  listenerRunsOn = false;
  /** For how long the fence has to search for a listener that it does not know. */
  searchMs = 0;
  /** For how long ctdbd leaves the fence's requests unread when a stop begins. */
  busyMs = 0;
  /** The number of a node with `lmaster capability = false`. */
  noLmaster;
  /** CTDB ignores the messages that only save time. */
  ignoresCalls = false;
  /** The holder's record names no node, as that of an earlier release may not. */
  isNameless = false;
  /** For how long a ban takes to release the addresses. */
  releaseMs = 0;
  /** CTDB has to get this long for that. */
  sureReleaseMs = 750;
  /** The kernel's settings that are not the default, and the silence after which it ends a connection with them. */
  tcp = {};
  tcpTimeoutMs = 924_600;
  controlTimeoutMs = 60_000;
  /** Until then, both sides may serve: the windows of docs/limits.md#what-remains. */
  excusedUntilMs = 0;
  /** By pair of nodes, when the first last could grant files that the second had open. */
  #grantedAtMs;
  /** By pair of nodes, when the first last could get an answer from the second. */
  #reachedAtMs;

  constructor({ size, profile, leader, seed, isTracing = false, site = {} }) {
    const { config, tunables, leaderTimeoutS } = PROFILES[profile];
    Object.assign(this, { size, isTracing, random: new Random(seed) }, site);
    this.#grantedAtMs = new Array(size * size).fill(undefined);
    this.#reachedAtMs = new Array(size * size).fill(0);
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

  lmastersAmong(pnns) {
    return pnns.filter((pnn) => pnn !== this.noLmaster);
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

  /** Both nodes give each other up at once, and can connect again after so long. */
  reset(one, other, ms) {
    one.setConnected(other.pnn, false);
    other.setConnected(one.pnn, false);
    this.network.refuse(one.pnn, other.pnn, this.nowMs + ms);
  }

  /** Ends all faults. */
  heal() {
    this.note('all is healed');
    this.etcd.heal(this.nowMs);
    for (const node of this.nodes) {
      node.boot();
      Object.assign(node, { isHung: false, reachesEtcd: true, hasStorage: true });
      node.setStopped(false);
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
    for (const node of this.nodes) if (node.isAlive) node.tickProcesses(TICK_MS);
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
      if (node.peers[other.pnn].isConnected) this.#timeOut(node, other);
      if (
        other.peers[node.pnn].isConnected ||
        other.isOff ||
        other.isPaused ||
        !network.isOpen(other.pnn, node.pnn)
      )
        continue;
      if (node.peers[other.pnn].isConnected) node.setConnected(other.pnn, false);
      else if (other.isWorking && network.isOpen(node.pnn, other.pnn)) {
        if (nowMs - Math.min(node.peers[other.pnn].sinceMs, other.peers[node.pnn].sinceMs) < AWAY_MS)
          continue;
        // The dials of one node leave together, so its connections come up within one such period.
        const isDialed = (nowMs + (node.pnn + other.pnn) * 3 * TICK_MS) % DIAL_MS === 0;
        if (node.isRetired || other.isRetired || !network.accepts(node.pnn, other.pnn, nowMs, isDialed))
          continue;
        network.reset(node.pnn, other.pnn);
        node.setConnected(other.pnn, true);
        other.setConnected(node.pnn, true);
      }
    }
  }

  /** The kernel of a hung ctdbd still acknowledges. */
  #timeOut(node, other) {
    const { network, nowMs } = this;
    const pair = node.pnn * this.size + other.pnn;
    const flows = network.flows(node.pnn, other.pnn, nowMs) && network.flows(other.pnn, node.pnn, nowMs);
    if (flows && other.isWorking) this.#reachedAtMs[pair] = nowMs;
    else if (!(flows && other.isHung) && nowMs - this.#silentSinceMs(node, other) >= this.tcpTimeoutMs)
      node.setConnected(other.pnn, false);
  }

  #silentSinceMs(one, other) {
    return Math.max(this.#reachedAtMs[one.pnn * this.size + other.pnn], one.peers[other.pnn].sinceMs);
  }

  #check(one, other) {
    if (one === other || !one.sessions.areOpen || one.isPaused) return;
    const { nowMs } = this;
    const pair = one.pnn * this.size + other.pnn;
    const isGivenUp = !one.peers[other.pnn].isConnected;
    const isTimedOut = one.isWorking && nowMs - this.#silentSinceMs(one, other) >= this.controlTimeoutMs;
    // A session that begins on an inactive node before its databases are frozen is assumption F of docs/design/proofs.md.
    const isLate = other.isInactive && other.sessions.sinceMs >= other.inactiveAtMs;
    const isLeftOut = one.generation !== undefined && !one.members.includes(other.pnn) && !isLate;
    if (other.sessions.areOpen && (isGivenUp || isTimedOut || isLeftOut)) this.#grantedAtMs[pair] = nowMs;
    // A new connection does not close a file that was granted twice.
    const isGrantedTwice = Math.max(one.sessions.sinceMs, other.sessions.sinceMs) <= this.#grantedAtMs[pair];
    if (isGrantedTwice && !other.isPaused && nowMs > this.excusedUntilMs)
      this.fail(`node ${one.pnn} has stopped counting node ${other.pnn}, and both serve files`);
    // A stopped node is also banned without a cause, to protect cached writes. Its addresses are then CTDB's business.
    const isFenced = other.ban !== undefined && !(other.isStopped && this.cache !== undefined);
    // Addresses move only after a recovery without their node.
    if (
      isGivenUp &&
      one.generation !== undefined &&
      !one.members.includes(other.pnn) &&
      other.hasAddresses &&
      !other.isPaused &&
      nowMs >
        Math.max(
          this.excusedUntilMs,
          Math.max(one.generation, one.peers[other.pnn].sinceMs) + TAKEOVER_MS,
          other.sessions.suspendedAtMs + RELEASE_MS,
        )
    )
      if (other.isHung || isFenced) this.fail(`node ${other.pnn} keeps its addresses`);
  }
}
