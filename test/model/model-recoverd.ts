/** CTDB's recovery daemon and its holder: broadcasts, elections and recoveries, as in Samba's ctdb/server/ctdb_recoverd.c. */
import { marginMsOf } from '../../src/config/timing.ts';
import { inactivityOf } from '../../src/election/inactivity.ts';
import { LeadKeeper } from '../../src/election/lead-keeper.ts';
import { isLoneStart, loneWaitMs } from '../../src/election/lone-start.ts';
import { addressOf } from '../support/fence-doubles.ts';

const BROADCAST_MS = 1_000;

// The shortest recovery, from the moment at which the leader has the lock.
const RECOVERY_MS = 250;

// An assumption of docs/design/proofs.md: no recovery thaws a node sooner than this after it has connected.
const JOIN_MS = 1_250;

// RecoverTimeout: for how long the recovery daemon waits for a node's answer.
const CONTROL_MS = 30_000;

// For how long a recovery daemon may have the lock and follow another leader.
const FOLLOWS_MS = 2_000;

export class ModelRecoverd {
  mayLead = true;
  /** The node that it takes for the leader. */
  leader;
  /** `{ lock, renewedAtMs, keeper, endClaim }` */
  holder;
  #world;
  #node;
  #heardAtMs;
  #broadcastAtMs = 0;
  #deferredUntilMs = 0;
  #recoversAtMs;
  #members;
  #hasLostLock = false;
  /** What the holder has sent to ctdbd. */
  #calls = [];
  #ledAtMs;
  /** Since when each attempt has found the lock free. */
  #freeSinceMs;
  #isInactive = [];
  /** What its main loop has last read of the flags of its own node. */
  #knowsInactive = false;
  /** The nodes that have not confirmed the recovery mode, with which an election begins. */
  #awaited;
  #awaitedAtMs;

  constructor(world, node) {
    this.#world = world;
    this.#node = node;
    this.#heardAtMs = world.nowMs;
  }

  defer(seconds) {
    this.#deferredUntilMs = this.#world.nowMs + seconds * 1_000;
  }

  take() {
    const { etcd, nowMs, profile, isNameless } = this.#world;
    const node = this.#node;
    if (this.holder === undefined) this.leader = undefined;
    if (!this.mayLead || this.#knowsInactive || inactivityOf(node.state()) !== undefined) return;
    const isFree = node.reachesEtcd && etcd.hasQuorum && etcd.lock === undefined;
    this.#freeSinceMs = isFree ? (this.#freeSinceMs ?? nowMs) : undefined;
    if (
      isFree &&
      nowMs - this.#freeSinceMs >= loneWaitMs(node.state(), profile.leaderTimeoutMs) &&
      !this.#isRash()
    ) {
      const lock = etcd.take(isNameless ? undefined : addressOf(node.pnn), nowMs);
      if (lock) this.#hold(lock);
    }
  }

  /** Up to CTDB 4.20, only the taking of the lock makes a recovery daemon lead. An election leaves a holder as it is. */
  #hold(lock) {
    const [world, node] = [this.#world, this.#node];
    const keeper = new LeadKeeper(
      node.electionPort((call) => this.#calls.push(call)),
      () => world.nowMs,
    );
    this.holder = { lock, renewedAtMs: world.nowMs, keeper, endClaim: keeper.onHeld(node.pnn, () => true) };
    [this.leader, this.#hasLostLock, this.#ledAtMs] = [node.pnn, false, world.nowMs];
    world.note(`node ${node.pnn} takes the lock`);
  }

  /** An assumption of docs/design/proofs.md: a ctdbd that starts never had the connection that a silent node relies on. */
  #isRash() {
    const { nowMs, deadMs, nodes } = this.#world;
    const node = this.#node;
    if (isLoneStart(node.state())) return false; // it has waited
    const isMissed = (other) => other.sessions.areOpen && !node.peers[other.pnn].isConnected;
    return (node.runningAtMs === Infinity || nowMs - node.bootedAtMs < deadMs) && nodes.some(isMissed);
  }

  resign() {
    this.leader = undefined;
    this.endHolder();
    this.#hasLostLock = false;
  }

  /** SIGTERM, or with `isKilled` SIGKILL, which leaves the key. */
  endHolder(isKilled = false) {
    const { etcd } = this.#world;
    if (this.holder === undefined) return;
    this.holder.endClaim();
    if (!isKilled && this.#node.reachesEtcd && etcd.hasQuorum && etcd.lock === this.holder.lock) {
      etcd.lock = undefined;
      if (this.#node.isWorking) this.holder.keeper.onReleased(this.#node.state().runState);
    }
    this.holder = undefined;
    this.#hasLostLock = true;
    this.#world.note(`node ${this.#node.pnn} has lost the lock`);
  }

  tickHolder() {
    const { etcd, nowMs, profile } = this.#world;
    const { holder } = this;
    if (holder === undefined) return;
    const ageMs = nowMs - holder.renewedAtMs;
    if (ageMs >= profile.ttlMs - marginMsOf(profile.ttlMs)) this.endHolder(true);
    else if (ageMs >= profile.refreshMs && this.#node.reachesEtcd && etcd.hasQuorum) {
      holder.renewedAtMs = nowMs;
      holder.lock.expiresAtMs = nowMs + profile.ttlMs;
    }
  }

  onBroadcast(pnn) {
    this.#node.onBroadcast(pnn);
    this.#heardAtMs = this.#world.nowMs;
    if (pnn === undefined) this.take();
    else this.leader = pnn;
    this.holder?.keeper.onLeader(pnn);
  }

  #broadcast(pnn) {
    this.#node.send('all', (other) => other.recoverd.onBroadcast(pnn));
  }

  /** The nodes that it has as connected and active. It does not learn of the ban of a node that is silent. */
  #active() {
    const { nodes, network, nowMs } = this.#world;
    const { pnn: own, peers } = this.#node;
    for (const { pnn, isInactive, isWorking } of nodes)
      if (isWorking && network.flows(pnn, own, nowMs) && network.flows(own, pnn, nowMs))
        this.#isInactive[pnn] = isInactive;
    return nodes.filter(({ pnn }) => peers[pnn].isConnected && !this.#isInactive[pnn]);
  }

  /** Each round of the main loop asks all active nodes for their capabilities, and waits until a silent one is given up. */
  #waitsForSilentNode() {
    const { nodes, network, nowMs } = this.#world;
    const { pnn: own, peers } = this.#node;
    const answers = ({ pnn, isWorking }) =>
      isWorking && network.flows(pnn, own, nowMs) && network.flows(own, pnn, nowMs);
    return nodes.some((one) => peers[one.pnn].isConnected && !this.#isInactive[one.pnn] && !answers(one));
  }

  tick() {
    const { nowMs, profile } = this.#world;
    const node = this.#node;
    // The main loop reads the flags at its start, and goes no further on an inactive node.
    if (this.#knowsInactive || !this.#waitsForSilentNode()) this.#knowsInactive = node.isInactive;
    const isInactive = this.#knowsInactive;
    for (const call of this.#calls.splice(0)) call();
    this.#checkLead();
    if (nowMs >= this.#broadcastAtMs) {
      this.#broadcastAtMs = nowMs + BROADCAST_MS;
      if (isInactive || !this.mayLead) {
        if (this.leader === node.pnn) this.leader = undefined;
        this.endHolder();
        this.#hasLostLock = false;
      } else if (this.leader === node.pnn && this.#awaited === undefined) this.#broadcast(node.pnn);
    }
    if (isInactive || this.holder === undefined) this.#recoversAtMs = undefined;
    if (this.#awaited !== undefined) this.#goOnWithElection();
    else if (isInactive) this.#heardAtMs = Math.max(this.#heardAtMs, nowMs - profile.leaderTimeoutMs + 1_000);
    else if (this.#hasLostLock || nowMs - this.#heardAtMs >= profile.leaderTimeoutMs) this.#startElection();
    else if (this.leader === node.pnn && this.holder !== undefined) this.#recover();
  }

  #checkLead() {
    const [world, { pnn }] = [this.#world, this.#node];
    if (this.holder === undefined || this.leader === pnn || world.ignoresCalls) this.#ledAtMs = world.nowMs;
    if (world.nowMs - this.#ledAtMs > FOLLOWS_MS) world.fail(`node ${pnn} has the lock and does not lead`);
  }

  #startElection() {
    const node = this.#node;
    const awaited = (this.#awaited = new Set(this.#active().map(({ pnn }) => pnn)));
    [this.#hasLostLock, this.#awaitedAtMs] = [false, this.#world.nowMs];
    for (const pnn of [...awaited])
      node.send(pnn, (other) => {
        other.isRecovering = true;
        other.send(node.pnn, () => awaited.delete(pnn));
      });
  }

  /** The election waits for silent nodes, and fails when one of them is given up or the time is over. */
  #goOnWithElection() {
    const world = this.#world;
    const node = this.#node;
    const awaited = [...this.#awaited];
    const isOver = (pnn) => !node.peers[pnn].isConnected || node.peers[pnn].sinceMs > this.#awaitedAtMs;
    // Without the lock, a timeout changes nothing: the main loop fails at the same silent nodes before it can recover.
    const isLate = this.holder !== undefined && world.nowMs - this.#awaitedAtMs >= CONTROL_MS;
    if (!awaited.every(isOver) && !isLate) return;
    this.#awaited = undefined;
    this.#heardAtMs = world.nowMs;
    if (awaited.length === 0) this.#broadcast(undefined);
    else if (this.leader === node.pnn && this.holder === undefined && !node.isInactive) {
      world.onLongBan(node);
      this.leader = undefined;
    }
  }

  /** A recovery needs an answer from each active node. */
  #recover() {
    const world = this.#world;
    const { nowMs, network } = world;
    const { pnn, peers, vnnMap } = this.#node;
    // A node that is banned meanwhile stays in the recovery, and is thawed by it.
    if (this.#recoversAtMs === undefined) this.#members = this.#active();
    const active = this.#members;
    const lmasters = world.lmastersAmong(active.map((one) => one.pnn));
    const isNeeded = String(lmasters) !== String(vnnMap) || active.some((one) => one.isRecovering);
    const answers = (one) =>
      one.pnn === pnn ||
      (one.isWorking &&
        peers[one.pnn].isConnected &&
        one.peers[pnn].isConnected &&
        nowMs - peers[one.pnn].sinceMs >= JOIN_MS &&
        network.flows(pnn, one.pnn, nowMs) &&
        network.flows(one.pnn, pnn, nowMs));
    if (!isNeeded || nowMs < this.#deferredUntilMs || !active.every(answers)) this.#recoversAtMs = undefined;
    else if (nowMs >= (this.#recoversAtMs ??= nowMs + RECOVERY_MS)) {
      const members = active.map((one) => one.pnn);
      world.note(`node ${pnn} recovers nodes ${members.join(', ')}`);
      for (const one of active) {
        one.recover(nowMs, members);
        one.recoverd.#isInactive = [...this.#isInactive]; // a recovery gives all nodes the leader's flags
      }
      this.#recoversAtMs = undefined;
    }
  }
}
