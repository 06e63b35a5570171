/**
 * One node of the model: ctdbd's keepalive, bans and stops, and the shipped fence on top of them. It follows
 * ctdb_keepalive.c and ctdb_banning.c in Samba's ctdb/server.
 */
import { SILENT_LOG } from '../../src/base/log.ts';
import { giveUpMs } from '../../src/ctdb/give-up.ts';
import { DEFAULT_TCP } from '../../src/ctdb/tcp-settings.ts';
import { Fence } from '../../src/fence/loop.ts';
import { RenewalDetector } from '../../src/fence/lock-watch.ts';
import { BAN_S, STEP_MS } from '../../src/fence/timing.ts';
import { addressOf, stateOf } from '../support/fence-doubles.ts';
import { ModelRecoverd } from './model-recoverd.ts';
import { ModelSessions } from './model-sessions.ts';

// From its first recovery until ctdbd starts smbd: RerecoveryTimeout and 3 s (`ctdb_wait_until_recovered`).
const STARTUP_MS = 13_000;

// From a ban until the first of the databases that a new session needs is frozen.
const FREEZE_MS = 200;

// From a recovery until the leader reports it to the clients, after its takeover run.
const RECONFIGURE_MS = 375;

export class ModelNode {
  isAlive = true;
  isHung = false;
  /** The whole machine stands still, while its clock goes on. */
  isPaused = false;
  /** The other nodes do not have it in their lists. */
  isRetired = false;
  isStopped = false;
  /** Its event scripts run, and smbd still serves. */
  isShuttingDown = false;
  hasStorage = true;
  /** Follows `hasStorage`, but only outside a recovery (samba, `ctdb_check_health` in ctdb/server/ctdb_monitor.c). */
  isUnhealthy = false;
  reachesEtcd = true;
  /** The takeover run of a recovery has it as still banned. */
  missesTakeover = false;
  /** When it was last banned or stopped. */
  inactiveAtMs = -Infinity;
  /** CTDB releases them one by one. */
  #addressesGoAtMs = Infinity;
  #awaitsAddresses = false;
  #reconfiguredAtMs = Infinity;
  /** That of its last recovery; undefined after a start or a ban. */
  generation = 0;
  /** The nodes of its last recovery, and those of them that are lmasters. */
  members;
  vnnMap;
  isRecovering = false;
  ban;
  /** A locked record keeps one database from freezing until then. */
  lockedUntilMs = 0;
  bootedAtMs = -Infinity;
  runningAtMs = 0;
  /** By the other node's number: `{ isConnected, isHeard, missed, sinceMs }` */
  peers;
  recoverd;
  #world;
  #fence;
  #reading;
  #local = [];
  #stepAtMs;
  #keepaliveAtMs;
  #nodeMap;
  /** Counts the changes of the node map. */
  #flags = 0;
  #told = [];
  #freezesAtMs = 0;
  #workedAtMs = 0;
  #wokeAtMs = -Infinity;
  #wasRecovered = true;

  constructor(world, pnn) {
    const { size, random, profile } = world;
    this.#world = world;
    this.pnn = pnn;
    this.members = Array.from({ length: size }, (_, each) => each);
    this.vnnMap = world.lmastersAmong(this.members);
    this.peers = this.members.map(() => ({
      isConnected: true,
      isHeard: true,
      missed: 0,
      sinceMs: -Infinity,
    }));
    this.#keepaliveAtMs = random.between(0, profile.intervalMs);
    this.keepaliveLimit = profile.limit;
    this.sessions = new ModelSessions(world, this);
    this.recoverd = new ModelRecoverd(world, this);
    this.startFence(random.between(0, 2 * STEP_MS));
  }

  get isWorking() {
    return this.isAlive && !this.isHung && !this.isPaused;
  }

  get isInactive() {
    return this.isStopped || this.ban !== undefined;
  }

  get hasAddresses() {
    return this.#world.hasAddresses && this.#world.nowMs < this.#addressesGoAtMs;
  }

  get #deadMs() {
    return this.#world.profile.intervalMs * this.keepaliveLimit;
  }

  get isFrozen() {
    const isLate = this.#world.nowMs < Math.max(this.#freezesAtMs, this.lockedUntilMs);
    return this.generation === undefined && !isLate && !this.sessions.locksRecord;
  }

  /** Starts the fence anew. */
  startFence(delayMs) {
    const world = this.#world;
    [this.#fence, this.#reading, this.#local] = [undefined, undefined, []];
    this.#stepAtMs = world.nowMs + delayMs;
    this.#wasRecovered = true;
    this.sessions.loseFence();
  }

  #makeFence() {
    const world = this.#world;
    const daemon = {
      readState: (onState) =>
        this.#local.push(() => {
          this.#told = [this.#flags, this.isRecovering];
          const state = this.state();
          state.isFrozen &&= !this.#wasRecovered; // as the real client asks for it
          this.#wasRecovered = state.isRecovered;
          onState(state);
        }),
      checkState: (onAnswer) =>
        this.#local.push(() =>
          onAnswer(this.#told[0] !== this.#flags || this.#told[1] !== this.isRecovering),
        ),
      ping: (pnn, onAnswer) =>
        this.#local.push(() =>
          this.send(pnn, (other) => {
            const ms = giveUpMs({ keepaliveMs: other.#deadMs, controlTimeoutMs: world.controlTimeoutMs });
            other.send(this.pnn, () => this.#fence === fence && onAnswer(ms));
          }),
        ),
      ...this.electionPort((call) => this.#local.push(call)),
      flush: () => undefined,
      announceAddresses: () => undefined,
      readAddressHosts: (onHosts) =>
        this.#local.push(() =>
          onHosts(world.nodes.flatMap(({ pnn, hasAddresses }) => (hasAddresses ? [pnn, pnn] : []))),
        ),
      askForTakeoverRun: () => this.#local.push(() => (this.#awaitsAddresses = true)),
      resign: () => this.#local.push(() => world.ignoresCalls || this.recoverd.resign()),
      send: (to, note) =>
        this.#local.push(() => {
          // CTDB can deliver such a note over its next connection, and the node that gets it would stop.
          if (to === 'all' && note.standing === 'serving' && this.ban !== undefined)
            world.fail(`banned node ${this.pnn} says that it serves`);
          this.send(to, (other) => other.#fence?.onNote(note));
        }),
      ban: (_, seconds) => this.#local.push(() => this.setBan(seconds)),
      deferRecovery: (seconds) => this.#local.push(() => this.recoverd.defer(seconds)),
    };
    const machine = {
      endSessions: (isForced) => this.sessions.end(isForced),
      suspendSessions: () => this.sessions.suspend(),
      findListeners: () => (this.sessions.isListenerKnown = world.nowMs >= this.runningAtMs),
      tickleClients: () => undefined,
      hasAddress: () => this.hasAddresses,
      removeAddresses: () => this.#removeAddresses(),
      tcpSettings: () => ({ ...DEFAULT_TCP, ...world.tcp }),
      helpers: () => (this.recoverd.holder === undefined ? [] : [Number(this.recoverd.holder.lock.key)]),
      endHelper: () => this.recoverd.endHolder(),
    };
    const note = (id, text) =>
      world.note(`node ${this.pnn}: ${typeof text === 'string' ? text : text()} [${id}]`);
    const fence = new Fence({
      daemon,
      machine,
      now: () => world.nowMs,
      log: world.isTracing ? { ...SILENT_LOG, error: note, notice: note, detail: note } : SILENT_LOG,
      report: () => undefined,
      readIsEnabled: (onValue) => onValue(true),
      watchLock: (onView) => {
        this.#reading = { onView, detector: new RenewalDetector() };
        return () => (this.#reading = undefined);
      },
    });
    return fence;
  }

  /** @param queue gets each call, for when ctdbd reads it */
  electionPort(queue) {
    const send = (to, deliver) =>
      queue(() => this.#world.ignoresCalls || this.send(to === 'this' ? this.pnn : to, deliver));
    return {
      setRecoveryMode: () => send('all', (other) => (other.isRecovering = true)),
      callElection: (to) => send(to, (other) => other.recoverd.onBroadcast(undefined)),
      nameLeader: (pnn) => send('this', (own) => own.recoverd.onBroadcast(pnn)),
    };
  }

  /** CTDB runs no `releaseip` for an address that is gone. */
  #removeAddresses() {
    const { nowMs, releaseMs } = this.#world;
    // Within a tick the fence comes first, so a ctdbd that is waking has not run yet.
    const wokeAtMs = nowMs - this.#workedAtMs > FREEZE_MS ? nowMs : this.#wokeAtMs;
    const couldRelease = this.isWorking && !this.isShuttingDown && wokeAtMs < this.sessions.suspendedAtMs;
    if (this.hasAddresses && couldRelease && releaseMs <= this.#world.sureReleaseMs)
      this.#world.fail(`the fence of node ${this.pnn} removes an address that CTDB would have released`);
    this.#addressesGoAtMs = 0;
  }

  state() {
    const { nowMs, profile, nodes, hasAddresses, controlTimeoutMs } = this.#world;
    this.#nodeMap ??= this.peers
      .map(({ isConnected }, pnn) => ({ pnn, address: addressOf(pnn), isDisconnected: !isConnected }))
      .filter(({ pnn }) => pnn === this.pnn || !nodes[pnn].isRetired);
    return stateOf({
      pnn: this.pnn,
      nodes: this.#nodeMap,
      vnnMap: this.vnnMap,
      isRecovered: this.generation !== undefined,
      isRecovering: this.isRecovering,
      isFrozen: this.isFrozen,
      hasEverRecovered: this.runningAtMs < Infinity,
      runState: this.isShuttingDown ? 'shutdown' : nowMs >= this.runningAtMs ? 'running' : 'starting',
      banS: this.ban?.seconds ?? 0,
      clients: nowMs >= this.runningAtMs ? 5 : 2,
      mayLead: this.recoverd.mayLead,
      isStopped: this.isStopped,
      isUnhealthy: this.isUnhealthy,
      deadMs: this.#deadMs,
      controlTimeoutMs,
      publicAddresses: hasAddresses ? ['192.0.2.1'] : [],
      intervalMs: profile.intervalMs,
    });
  }

  /** `deliver` gets the receiving node. */
  send(to, deliver) {
    const { size, network } = this.#world;
    for (let pnn = to === 'all' ? 0 : to; pnn < (to === 'all' ? size : to + 1); pnn += 1) {
      if (pnn === this.pnn) deliver(this);
      else if (this.peers[pnn].isConnected) network.send(this.pnn, pnn, deliver);
    }
  }

  onBroadcast(pnn) {
    this.#fence?.onLeader(pnn);
  }

  setConnected(pnn, isConnected) {
    const world = this.#world;
    if (this.peers[pnn].isConnected === isConnected) return;
    this.peers[pnn] = { isConnected, isHeard: true, missed: 0, sinceMs: world.nowMs };
    this.reloadNodes();
    world.note(`node ${this.pnn} ${isConnected ? 'connects to' : 'gives up'} node ${pnn}`);
  }

  reloadNodes() {
    this.#nodeMap = undefined;
    this.#flags += 1;
  }

  setStopped(isStopped) {
    this.isStopped = isStopped;
    this.#flags += 1;
    if (isStopped) this.#becomeInactive();
  }

  /** 0 lifts the ban. A renewal does not freeze the node again. */
  setBan(seconds) {
    const world = this.#world;
    const before = this.ban;
    this.ban = seconds === 0 ? undefined : { seconds, untilMs: world.nowMs + seconds * 1_000 };
    if (before?.seconds > BAN_S && !(this.ban?.untilMs >= before.untilMs))
      world.fail(`a ban of node ${this.pnn} is shortened`);
    if (before !== undefined || seconds === 0) return;
    world.note(`node ${this.pnn} is banned for ${seconds} s`);
    this.#flags += 1;
    this.#becomeInactive();
  }

  #becomeInactive() {
    const { nowMs, releaseMs } = this.#world;
    // An assumption of docs/design/proofs.md: no client gets a session and a file between a waking and its ban.
    const isWaking = nowMs - this.#workedAtMs > FREEZE_MS;
    if (this.generation !== undefined && !isWaking) this.#freezesAtMs = nowMs + FREEZE_MS;
    if (this.generation !== undefined) this.inactiveAtMs = nowMs;
    [this.generation, this.isRecovering] = [undefined, true];
    this.#addressesGoAtMs = Math.min(this.#addressesGoAtMs, nowMs + releaseMs);
  }

  recover(generation, members) {
    Object.assign(this, {
      generation,
      members,
      vnnMap: this.#world.lmastersAmong(members),
      isRecovering: false,
    });
    this.#awaitsAddresses = !this.missesTakeover;
    this.#reconfiguredAtMs = this.#world.nowMs + RECONFIGURE_MS;
    this.runningAtMs = Math.min(this.runningAtMs, this.#world.nowMs + STARTUP_MS);
  }

  die() {
    Object.assign(this, { isAlive: false, isHung: false, isPaused: false, isStopped: false, ban: undefined });
    this.isShuttingDown = false;
    this.sessions.die();
    this.#addressesGoAtMs = 0;
    Object.assign(this, { generation: undefined, isRecovering: true, runningAtMs: Infinity });
    this.recoverd.holder = undefined;
    for (const pnn of this.peers.keys()) if (pnn !== this.pnn) this.setConnected(pnn, false);
  }

  boot() {
    if (this.isAlive) return;
    Object.assign(this, { isAlive: true, isOff: false, bootedAtMs: this.#world.nowMs });
    this.recoverd = new ModelRecoverd(this.#world, this);
    // An assumption of docs/design/proofs.md: a node that answers has a fence, which passes notes on.
    this.startFence(STEP_MS);
  }

  /** The fence and the holder are processes of their own, and run while ctdbd hangs. */
  tickProcesses(ms) {
    const { nowMs, etcd } = this.#world;
    if (this.isPaused) {
      this.#stepAtMs = nowMs;
      return;
    }
    this.recoverd.tickHolder();
    this.sessions.tick(ms);
    if (nowMs < this.#stepAtMs) return;
    this.#stepAtMs += STEP_MS;
    this.#fence ??= this.#makeFence();
    this.#fence.step(nowMs);
    if (this.reachesEtcd && etcd.hasQuorum)
      this.#reading?.onView(this.#reading.detector.add(etcd.sample(nowMs)));
  }

  /** ctdbd reads its sockets. True if there was something. */
  receive() {
    const { nowMs, size, network, busyMs } = this.#world;
    let isBusy = this.#local.length > 0 && nowMs >= this.sessions.suspendedAtMs + busyMs;
    while (isBusy && this.#local.length > 0) this.#local.shift()();
    for (let pnn = 0; pnn < size; pnn += 1) {
      const packets = this.peers[pnn].isConnected ? network.receive(pnn, this.pnn, nowMs) : undefined;
      if (packets === undefined) continue;
      isBusy = this.peers[pnn].isHeard = true;
      for (const deliver of packets) deliver(this);
    }
    return isBusy;
  }

  tickDaemon() {
    const world = this.#world;
    const { nowMs, profile } = world;
    if (nowMs - this.#workedAtMs > FREEZE_MS) this.#wokeAtMs = nowMs;
    this.#workedAtMs = nowMs;
    if (nowMs >= this.#keepaliveAtMs) {
      this.#keepaliveAtMs = nowMs + profile.intervalMs;
      for (const [pnn, peer] of this.peers.entries()) {
        if (pnn === this.pnn || !peer.isConnected) continue;
        peer.missed = peer.isHeard ? 0 : peer.missed + 1;
        peer.isHeard = false;
        if (peer.missed >= this.keepaliveLimit) this.setConnected(pnn, false);
        else this.send(pnn, () => undefined);
      }
    }
    if (nowMs >= this.ban?.untilMs) {
      if (!this.isFrozen) world.fail(`CTDB bans node ${this.pnn} for 300 s: it is not frozen`);
      this.ban = undefined;
      this.#flags += 1; // samba, `ctdb_ban_node_event`
    }
    this.recoverd.tick();
    if (nowMs >= this.#reconfiguredAtMs) {
      this.#reconfiguredAtMs = Infinity;
      this.#fence?.onRecovered();
    }
    if (!this.isRecovering) this.isUnhealthy = !this.hasStorage;
    // A node that is still starting gets no address (samba, `ctdb_vnn_available` in ctdb/server/ctdb_takeover.c).
    if (this.#awaitsAddresses && this.generation !== undefined && nowMs >= this.runningAtMs)
      [this.#addressesGoAtMs, this.#awaitsAddresses] = [
        this.isInactive ? this.#addressesGoAtMs : Infinity,
        false,
      ];
    // Clients come back at once, also to the node's own address, and can open files until the databases are frozen.
    if ((this.generation !== undefined || nowMs < this.#freezesAtMs) && nowMs >= this.runningAtMs)
      this.sessions.open();
  }
}
