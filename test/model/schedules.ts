/** What happens to the model, and what has to be true afterwards. Each schedule follows from its family and its number. */
import { marginMsOf } from '../../src/config/timing.ts';
import { limitsOf, STEP_MS } from '../../src/fence/timing.ts';
import { Random } from '../sim/random.ts';
import { Model } from './model.ts';

// A ban, sessions that drain, a lease that etcd has restarted, two elections, a deferred recovery, the wait of a node that
// starts alone, and the start of smbd.
const BACK_MS = 90_000;

// docs/limits.md#what-remains: for how long both sides can serve after a connection is back, a reset that lasts, and
// the waking of a machine.
const WINDOW_MS = { back: 750, reset: 6_000, waking: 1_500 };

const serves = (node) => node.sessions.areOpen && node.generation !== undefined;

function modelOf(seed, isTracing, given = {}) {
  const random = new Random(seed);
  const size = given.size ?? random.integer(2, 5);
  const profile = random.chance(0.25) ? 'default' : 'fast';
  const site = {
    hasAddresses: random.chance(0.7),
    releaseMs: random.pick([0, 750, 1_500, 12_000]),
    cache: random.chance(0.3) ? random.pick(['libcephfs', 'libgfapi']) : undefined,
    ignoresCalls: random.chance(0.25),
    locksRecords: random.chance(0.2),
    listenerRunsOn: random.chance(0.1),
    ...given.site,
  };
  const options = { size, profile, leader: random.integer(0, size - 1), seed: random.bits(), ...given, site };
  const model = new Model({ ...options, isTracing });
  model.note(JSON.stringify(options));
  return model;
}

/**
 * Some node serves, if one could take the lock. It has no leader if it serves beside a stopped node that is the only one
 * that may lead, and has lost that one.
 */
function expectService(model, needsLeader = true) {
  const canHold = (node) => node.isWorking && !node.isStopped && node.reachesEtcd && node.recoverd.mayLead;
  if (!model.etcd.hasQuorum || !model.nodes.some(canHold)) return;
  const isServed = () =>
    model.nodes.some((node) => node.isWorking && serves(node) && !(needsLeader && node.isRecovering));
  if (!isServed() && !model.run(model.deadMs + BACK_MS, isServed)) model.fail('no node serves');
}

function expectAllBack(model) {
  model.heal();
  // TCP's backoff can keep a silence going until CTDB gives the node up.
  const isWhole = ({ peers, isRecovering }) => !isRecovering && peers.every(({ isConnected }) => isConnected);
  const areBack = () => model.nodes.every((node) => serves(node) && isWhole(node));
  if (!model.run(model.deadMs + BACK_MS, areBack)) model.fail('not all nodes have come back');
}

function expectNoStop(model, but = []) {
  const stopped = [...model.stopped].filter((pnn) => !but.includes(pnn));
  if (stopped.length > 0) model.fail(`node ${stopped.join(' and node ')} stopped needlessly`);
}

function expectNoLongBan(model) {
  if (model.longBanned.size > 0) model.fail(`CTDB bans node ${[...model.longBanned]} for 300 s`);
}

const settle = (model) => model.run(model.deadMs + model.profile.intervalMs + 20_000);

function cutBoth(model, one, other) {
  model.network.cut(one.pnn, other.pnn, model.nowMs);
  model.network.cut(other.pnn, one.pnn, model.nowMs);
}

const othersOf = (model, node) => model.nodes.filter((other) => other !== node);
const leaderOf = (model) => model.nodes.find(({ recoverd }) => recoverd.holder !== undefined);
const allOf = (model) => model.nodes.map(({ pnn }) => pnn);

function isolate(model, node) {
  for (const other of othersOf(model, node)) cutBoth(model, node, other);
}

function pause(model, node, ms) {
  node.isPaused = true;
  model.run(ms);
  node.isPaused = false;
  model.note(`node ${node.pnn} wakes`);
  model.excusedUntilMs = model.nowMs + WINDOW_MS.waking;
}

/** One pattern of cuts, all at once. The digits of `number` say which node leads, and what is cut. */
const pattern = (size, isOneWay) => {
  const ways = Array.from({ length: size ** 2 }, (_, nth) => [Math.floor(nth / size), nth % size]).filter(
    ([from, to]) => (isOneWay ? from !== to : from < to),
  );
  const play = (number, isTracing) => {
    const model = modelOf(number, isTracing, { size, leader: number % size });
    const isCut = (nth) => Math.floor(number / size / 2 ** nth) % 2 === 1;
    for (const node of model.nodes) node.reachesEtcd = !isCut(node.pnn);
    for (const [nth, [from, to]] of ways.entries()) {
      if (!isCut(size + nth)) continue;
      model.note(`cut from ${from} to ${to}`);
      model.network.cut(from, to, model.nowMs);
      if (!isOneWay) model.network.cut(to, from, model.nowMs);
    }
    const reachesAll = ({ pnn }) =>
      model.nodes.every(
        (other) => model.network.isOpen(pnn, other.pnn) && model.network.isOpen(other.pnn, pnn),
      );
    settle(model);
    expectNoStop(
      model,
      model.nodes.filter((node) => !reachesAll(node)).map(({ pnn }) => pnn),
    );
    expectNoLongBan(model);
    expectService(model);
    expectAllBack(model);
  };
  return { count: size * 2 ** (size + ways.length), play };
};

/** One fault, after which only `mayStop` may stop. */
const SINGLE_FAULTS = {
  'a node loses power': (model, node) => model.kill(node, false),
  'a node loses power, with the raft leader': (model, node) => {
    model.kill(node, false);
    model.etcd.failUntil(model.nowMs + model.random.between(1_000, 2_000));
  },
  'a node crashes': (model, node) => model.kill(node, true),
  'the nodes shut down, one by one': (model) => {
    for (const node of model.random.shuffle([...model.nodes]).slice(1)) {
      node.recoverd.endHolder();
      model.kill(node, true);
      model.run(model.random.between(0, 12_000));
    }
  },
  'the nodes crash, one by one': (model) => {
    for (const node of model.random.shuffle([...model.nodes]).slice(1)) {
      model.kill(node, true);
      model.run(model.random.between(0, 12_000));
    }
  },
  'a node crashes, and the raft leader changes soon after, once or twice': (model, node) => {
    model.kill(node, true);
    for (let left = model.random.integer(1, 2); left > 0; left -= 1) {
      model.run(model.random.between(1_000, 4_000));
      model.etcd.failUntil(model.nowMs + model.random.between(1_000, 2_000));
      model.run(2_000, () => model.etcd.hasQuorum);
    }
  },
  'a node loses power, and the holder is killed': (model, node) => {
    const leader = leaderOf(model);
    model.kill(node, false);
    leader.recoverd.endHolder(true);
    return model.size > 4 ? [leader.pnn] : model.nodes.map(({ pnn }) => pnn);
  },
  'the target of a handover loses power': (model) => {
    const target = model.nodes.find(({ recoverd }) => recoverd.holder === undefined);
    for (const node of model.nodes) node.recoverd.mayLead = node === target;
    model.run(3_000);
    model.kill(target, false);
    model.run(model.profile.leaderTimeoutMs + 5_000);
    for (const { recoverd } of model.nodes) recoverd.mayLead = true;
    // Without a holder, one node of two cannot know that the other has stopped.
    return model.size === 2 ? [0, 1] : [];
  },
  'a half cut and an outage of etcd, and only the last node may lead': (model) => {
    cutBoth(model, model.nodes[0], model.nodes.at(-1));
    model.etcd.failUntil(model.nowMs + 2 * model.deadMs);
    model.run(2 * model.deadMs - 1_000);
    for (const { recoverd } of model.nodes.slice(0, -1)) recoverd.mayLead = false;
    return model.nodes.map(({ pnn }) => pnn);
  },
  'a node is down, and the raft leader changes': (model, node) => {
    model.kill(node, true);
    settle(model);
    model.etcd.failUntil(model.nowMs + model.random.between(1_000, 3_000));
  },
  'a node is down, and a follower loses etcd': (model, node) => {
    model.kill(node, true);
    settle(model);
    for (const other of model.nodes) other.reachesEtcd = other.recoverd.holder !== undefined;
  },
  'etcd is down': (model) => model.etcd.failUntil(Infinity),
  'a fence is started again': (model, node) => node.startFence(750),
  'a fence is started again while its node is cut off': (model, node) => {
    node.reachesEtcd = false;
    isolate(model, node);
    model.run(model.random.between(0, model.deadMs - limitsOf(model.deadMs).marginMs - 2_000));
    node.startFence(750);
    return [node.pnn];
  },
  'a ctdbd hangs': (model, node) => {
    node.isHung = true;
    return [node.pnn];
  },
  'a ctdbd hangs at the end of its first recovery': (model, node) => {
    model.kill(node, true);
    settle(model);
    node.boot();
    model.run(BACK_MS, () => node.generation !== undefined);
    node.isHung = true;
    model.run(2 * model.deadMs);
    node.isHung = false;
    return [node.pnn];
  },
  'a node loses its network': (model, node) => {
    node.reachesEtcd = false;
    node.lockedUntilMs = model.nowMs + model.random.between(0, 2 * model.deadMs + 40_000);
    isolate(model, node);
    return [node.pnn];
  },
  'a node loses its network for a third of the keepalive': (model, node) => {
    isolate(model, node);
    model.run(model.deadMs / 3);
    model.heal();
  },
  'a banned node loses its network': (model, node) => {
    node.setBan(100);
    model.run(15_000);
    isolate(model, node);
    return [node.pnn];
  },
  'two nodes lose each other': (model, node) => {
    const other = model.random.pick(model.nodes.filter((one) => one !== node));
    const [first, second] = [node, other].sort((a, b) => a.pnn - b.pnn);
    cutBoth(model, first, second);
    return [second.recoverd.holder === undefined ? second.pnn : first.pnn];
  },
};

/** The other ways in which a node leaves. Each returns who may stop. `site` is what the fault needs of the cluster. */
const DEPARTURES = {
  'a node is stopped, and continued': (model, node) => {
    node.setStopped(true);
    model.run(model.random.between(500, model.random.pick([2_000, 30_000])));
    node.setStopped(false);
    return [node.pnn];
  },
  'a node is stopped again as soon as it is back': (model, node) => {
    for (const isStopped of [true, false, true, false]) {
      node.setStopped(isStopped);
      model.run(20_000, () => !isStopped && serves(node));
    }
    return [node.pnn];
  },
  'a node with thousands of processes is stopped, some time after a start': {
    site: () => ({ searchMs: 1_750 }),
    play: (model, node) => {
      model.kill(node, true);
      node.boot();
      model.run(BACK_MS, () => serves(node) && !node.isRecovering);
      model.run(3_000);
      node.setStopped(true);
      return [node.pnn];
    },
  },
  'a leader that is no lmaster is stopped, shut down or killed': {
    site: () => ({ noLmaster: 0 }),
    leader: 0,
    play: (model) => {
      const leader = leaderOf(model);
      const way = model.random.pick(['stop', 'shutdown', 'kill']);
      if (way === 'shutdown') {
        leader.recoverd.resign();
        model.run(STEP_MS);
      }
      if (way === 'stop') leader.setStopped(true);
      else model.kill(leader, true);
      const isLeftOut = () => othersOf(model, leader).every(({ members }) => !members.includes(leader.pnn));
      if (!model.run(30_000, isLeftOut))
        model.fail('no recovery takes the records of the former leader over');
      return [leader.pnn];
    },
  },
  'the leader stalls, and its last broadcast arrives after the election': (model) => {
    const leader = leaderOf(model);
    const isReplaced = () => othersOf(model, leader).includes(leaderOf(model));
    isolate(model, leader);
    leader.reachesEtcd = false;
    model.run(model.deadMs, isReplaced);
    model.heal();
    return allOf(model);
  },
  'a node is stopped during a recovery, which thaws it, and no leader follows': (model) => {
    const leader = leaderOf(model);
    const node = model.random.pick(othersOf(model, leader));
    node.isRecovering = true;
    model.run(STEP_MS / 2);
    node.setStopped(true);
    model.run(STEP_MS);
    leader.recoverd.defer(15);
    model.run(12_000);
    if (!node.isFrozen) model.fail(`stopped node ${node.pnn} stays thawed`);
    return [node.pnn];
  },
  'a node is banned by others': (model, node) => {
    node.setBan(model.random.pick([3, 20, 60]));
    return [node.pnn];
  },
  'a ban ends just as a recovery begins': {
    site: () => ({ hasAddresses: true }),
    play: (model, node) => {
      node.setBan(20);
      node.missesTakeover = true;
      model.run(20_000);
      if (!model.run(BACK_MS, () => node.hasAddresses)) model.fail(`node ${node.pnn} gets no address back`);
      return [node.pnn];
    },
  },
  'the connections of a node are reset': (model, node) => {
    const ms = model.random.between(375, model.random.pick([1_000, 10_000]));
    const others = othersOf(model, node);
    const isLeader = node === leaderOf(model);
    model.excusedUntilMs = model.nowMs + Math.min(ms + WINDOW_MS.back, WINDOW_MS.reset);
    for (const other of others) model.reset(node, other, ms);
    leaderOf(model).recoverd.defer(model.random.pick([0, 1])); // it looks once a second
    return (isLeader ? others : [node]).map(({ pnn }) => pnn);
  },
  'the connection of two nodes is reset': (model, node) => {
    const [first, second] = [node, model.random.pick(othersOf(model, node))].sort((a, b) => a.pnn - b.pnn);
    const ms = model.random.between(375, model.random.pick([1_000, 10_000]));
    model.excusedUntilMs = model.nowMs + Math.min(ms + WINDOW_MS.back, WINDOW_MS.reset);
    model.reset(first, second, ms);
    return [second === leaderOf(model) ? first.pnn : second.pnn];
  },
  'a node crashes, and starts again at once': (model, node) => {
    model.kill(node, true);
    model.run(model.random.between(0, 3_000));
    node.boot();
  },
  'a follower is paused, and some of its connections resume late or never': (model) => {
    const { network, random, deadMs } = model;
    const node = random.pick(othersOf(model, leaderOf(model)));
    const late = othersOf(model, node).filter(() => random.chance(0.5));
    for (const { pnn } of late) network.cut(pnn, node.pnn, model.nowMs);
    pause(model, node, random.between(limitsOf(deadMs).marginMs + 500, deadMs - 2_000));
    for (const { pnn } of late) if (random.chance(0.5)) network.heal(pnn, node.pnn, model.nowMs);
    return [node.pnn];
  },
  'the leader is paused, keeps its lock, and its connections resume late': (model) => {
    const { network, random, profile } = model;
    const leader = leaderOf(model);
    const others = othersOf(model, leader);
    for (const { pnn } of others) network.cut(pnn, leader.pnn, model.nowMs);
    const leftMs =
      leader.recoverd.holder.renewedAtMs + profile.ttlMs - marginMsOf(profile.ttlMs) - model.nowMs;
    pause(model, leader, leftMs - random.between(375, 1_000));
    for (const { pnn } of others) network.heal(pnn, leader.pnn, model.nowMs);
    return others.map(({ pnn }) => pnn);
  },
  'the other nodes answer again between the start of a stop and its ban': {
    site: () => ({ busyMs: 375 }),
    play: (model) => {
      const node = model.random.pick(othersOf(model, leaderOf(model)));
      node.reachesEtcd = false;
      isolate(model, node);
      model.run(model.deadMs, () => model.stopped.has(node.pnn));
      model.heal();
      model.network.retransmit();
      if (!model.run(1_000, () => node.isInactive)) model.fail(`node ${node.pnn} stops without a ban`);
      return [node.pnn];
    },
  },
  'etcd fails while a node is down': {
    site: () => ({ sureReleaseMs: 1_500 }),
    play: (model, node) => {
      model.kill(node, model.random.chance(0.5));
      settle(model);
      model.etcd.failUntil(Infinity);
      return allOf(model);
    },
  },
  'a node is cut off, and later it alone reaches etcd': (model) => {
    const node = model.random.pick(othersOf(model, leaderOf(model)));
    isolate(model, node);
    settle(model);
    for (const other of othersOf(model, node)) other.reachesEtcd = false;
    return allOf(model);
  },
  'a node is down, and a follower is paused and cut off': (model) => {
    if (model.size < 3) return [];
    const [dead, node] = model.random.shuffle(othersOf(model, leaderOf(model)));
    model.kill(dead, true);
    settle(model);
    isolate(model, node);
    pause(model, node, 2 * model.deadMs);
    return [node.pnn];
  },
  'a node loses another, then all, and its ctdbd hangs': (model, node) => {
    cutBoth(model, node, model.random.pick(othersOf(model, node)));
    model.run(model.random.between(0, model.deadMs));
    isolate(model, node);
    node.isHung = true;
    return allOf(model);
  },
  'the leader is cut off as it hands over, and its successor gives the lock up at once': (model) => {
    const leader = leaderOf(model);
    leader.recoverd.mayLead = false;
    model.run(BACK_MS, () => ![leader, undefined].includes(leaderOf(model)));
    isolate(model, leader);
    for (const { recoverd } of model.nodes) recoverd.mayLead = false;
    return allOf(model);
  },
  'the leader shuts down, and its event opens a database': (model) => {
    const leader = leaderOf(model);
    leader.isShuttingDown = true;
    leader.recoverd.mayLead = false;
    leader.recoverd.resign();
    // In recovery mode ctdbd defers each attach (samba, `ctdb_control_db_attach` in ctdb/server/ctdb_ltdb_server.c).
    if (model.run(1_000, () => leader.isRecovering)) model.fail('the event shutdown waits for a database');
    model.kill(leader, true);
    if (!model.run(1_000, () => leaderOf(model) !== undefined) && !model.ignoresCalls)
      model.fail('the election waits for the leader timeout');
  },
  'a node is stopped while it shuts down': (model, node) => {
    node.isShuttingDown = true;
    model.run(3_000);
    node.setStopped(true);
    model.run(8_000);
    model.kill(node, true);
    return [node.pnn];
  },
  'a node is paused for any time, and its network may stay away': (model, node) => {
    const isLeader = node === leaderOf(model);
    if (model.random.chance(0.5)) isolate(model, node);
    const ms = model.random.between(0, 3 * model.deadMs);
    const refusesUntilMs = model.nowMs + ms + model.random.pick([0, 10_000]);
    for (const { pnn } of othersOf(model, node)) model.network.refuse(node.pnn, pnn, refusesUntilMs);
    pause(model, node, ms);
    settle(model);
    if (isLeader) model.longBanned.delete(node.pnn); // CTDB's own answer to a leader that has lost the lock
    // A holder that wakes in time renews, and so keeps the other side stopped.
    return isLeader ? allOf(model) : [node.pnn];
  },
  'a fence is started again while its node is fenced': (model) => {
    const leader = leaderOf(model);
    const node = model.random.pick(othersOf(model, leader));
    isolate(model, node);
    settle(model);
    node.startFence(750);
    leader.recoverd.mayLead = false;
    model.run(model.random.between(0, 3_000));
    for (const { recoverd } of othersOf(model, node)) recoverd.mayLead = false;
    return allOf(model);
  },
  'a write waits in a cut, which ends at any time, and the fence may be started again': {
    site: () => ({ cache: 'libgfapi' }),
    play: (model) => {
      const node = model.random.pick(othersOf(model, leaderOf(model)));
      node.reachesEtcd = false;
      isolate(model, node);
      model.run(2 * model.deadMs, () => node.sessions.areDraining);
      model.run(model.random.between(0, 3_000));
      if (model.random.chance(0.5)) node.startFence(750);
      model.run(model.random.between(0, 20_000));
      model.heal();
      return [node.pnn];
    },
  },
  'a stopped node is paused, or its sessions are suspended again, while they write back': {
    site: () => ({ cache: 'libgfapi', hasAddresses: true, releaseMs: 12_000 }),
    play: (model) => {
      const node = model.random.pick(othersOf(model, leaderOf(model)));
      const isPaused = model.random.chance(0.5);
      // The cut becomes a cause at about the end of the stop's suspension.
      if (!isPaused) {
        node.reachesEtcd = false;
        isolate(model, node);
        model.run(Math.max(0, limitsOf(model.deadMs).patienceMs - model.random.between(4_000, 5_500)));
      }
      node.setStopped(true);
      model.run(10_000, () => node.sessions.areDraining);
      if (isPaused) pause(model, node, model.random.between(0, 4_000));
      return [node.pnn];
    },
  },
  'a retired node is switched on, and the lead moves': (model) => {
    if (model.size < 3) return [];
    const node = model.random.pick(othersOf(model, leaderOf(model)));
    const setRetired = (isRetired) => {
      node.isRetired = isRetired;
      for (const other of model.nodes) other.reloadNodes();
    };
    model.kill(node, true);
    setRetired(true);
    model.run(5_000);
    node.boot();
    model.run(model.random.between(0, 100_000));
    const leader = leaderOf(model);
    if (model.random.chance(0.5)) leader.recoverd.endHolder(model.random.chance(0.5));
    else model.kill(leader, model.random.chance(0.5));
    if (model.run(BACK_MS, () => leaderOf(model) === node)) model.fail('the retired node leads');
    model.kill(node, true);
    setRetired(false);
    return [];
  },
  'the holder is cut off, and its record names no node': {
    site: () => ({ isNameless: true }),
    play: (model) => {
      const leader = leaderOf(model);
      if (model.random.chance(0.5)) isolate(model, leader);
      else {
        model.excusedUntilMs = model.nowMs + WINDOW_MS.reset;
        for (const other of othersOf(model, leader)) model.reset(leader, other, 20_000);
      }
      return othersOf(model, leader).map(({ pnn }) => pnn);
    },
  },
  'a node is cut off, and another limit undercuts the keepalive': {
    site: (random) =>
      random.pick([
        { tcp: { retries2: 5 }, tcpTimeoutMs: 12_600 },
        { tcp: { rto_max_ms: 1_000 }, tcpTimeoutMs: 14_400 },
        { tcp: { keepalive_time: 5, keepalive_intvl: 1, keepalive_probes: 5 }, tcpTimeoutMs: 10_000 },
        { controlTimeoutMs: 15_000 },
      ]),
    play: (model, node) => {
      node.reachesEtcd = false;
      isolate(model, node);
      return [node.pnn];
    },
  },
  'the keepalive is raised node by node, and a node is cut off in the middle': (model, node) => {
    for (const other of model.nodes) if (model.random.chance(0.5)) other.keepaliveLimit *= 5;
    model.run(model.random.between(0, 5_000));
    node.reachesEtcd = false;
    isolate(model, node);
    model.run(5 * model.deadMs);
    return allOf(model); // with unequal keepalives, an election can wait for longer than the fence waits for a leader
  },
  'the leader loses the other nodes, and its storage then or later': (model) => {
    const leader = leaderOf(model);
    isolate(model, leader);
    const isLate = model.random.chance(0.5);
    if (isLate) model.run(model.random.between(0, 3 * model.deadMs));
    leader.hasStorage = false;
    const othersServe = () => othersOf(model, leader).every((node) => serves(node) && !node.isRecovering);
    model.run(model.deadMs + model.profile.intervalMs);
    if (!model.run(60_000 - model.deadMs, othersServe)) model.fail('the healthy nodes do not serve');
    return isLate ? allOf(model) : [leader.pnn];
  },
  'all but the leader lose power, and it is unhealthy for a while': (model) => {
    const leader = leaderOf(model);
    for (const other of othersOf(model, leader)) model.kill(other, false);
    leader.hasStorage = false;
    model.run(model.random.between(0, model.deadMs + 60_000));
    leader.hasStorage = true;
    if (!model.run(BACK_MS, () => serves(leader) && !leader.isUnhealthy))
      model.fail('the survivor stays away');
    return [leader.pnn];
  },
};

const playOneOf = (faults) => (seed, isTracing) => {
  const random = new Random(seed + 1);
  const [name, fault] = random.pick(Object.entries(faults));
  const model = modelOf(seed, isTracing, {
    site: fault.site?.(random),
    ...('leader' in fault && { leader: fault.leader }),
  });
  const node = model.random.pick(model.nodes);
  model.note(`${name}: node ${node.pnn}`);
  const mayStop = (fault.play ?? fault)(model, node) ?? [];
  settle(model);
  expectService(model);
  model.run(Math.max(0, (node.ban?.seconds > 6 ? node.ban.untilMs : 0) - model.nowMs));
  expectAllBack(model);
  model.run(Math.max(0, node.lockedUntilMs - model.nowMs));
  expectNoStop(model, mayStop);
  expectNoLongBan(model);
};

const EVENTS = {
  'cut one way': (model, node, other) => model.network.cut(node.pnn, other.pnn, model.nowMs),
  cut: cutBoth,
  isolate,
  mend: (model, node, other) => {
    model.network.heal(node.pnn, other.pnn, model.nowMs);
    model.network.heal(other.pnn, node.pnn, model.nowMs);
  },
  'cut or mend etcd': (model, node) => (node.reachesEtcd = !node.reachesEtcd),
  'stop or continue': (model, node) => node.isWorking && node.setStopped(!node.isStopped),
  'lose or regain the storage': (model, node) => (node.hasStorage = !node.hasStorage),
  'etcd fails': (model) => model.etcd.failUntil(model.nowMs + model.random.between(1_000, 12_000)),
  'hang or wake': (model, node) => {
    // An assumption of docs/design/proofs.md: ctdbd answers once more after others have stopped or banned it.
    const wasStopped = node.isStopped || node.ban === undefined;
    if (model.nowMs - node.inactiveAtMs <= STEP_MS && wasStopped) model.run(STEP_MS);
    node.isHung = node.isAlive && !node.isHung;
  },
  'die or boot': (model, node) => {
    if (node.isAlive) model.kill(node, model.random.chance(0.5));
    else node.boot();
  },
  'end the holder': (model) =>
    model.nodes.forEach(({ recoverd }) => recoverd.endHolder(model.random.chance(0.5))),
  'switch the leader role': (model, { recoverd }) => (recoverd.mayLead = !recoverd.mayLead),
  heal: (model) => model.heal(),
};

function playSequence(seed, isTracing) {
  const model = modelOf(seed, isTracing);
  const { random } = model;
  for (let left = random.integer(2, 8); left > 0; left -= 1) {
    const [name, event] = random.pick(Object.entries(EVENTS));
    const [node, other] = random.shuffle([...model.nodes]);
    model.note(`${name}: node ${node.pnn} (${other.pnn})`);
    event(model, node, other);
    model.run(random.between(0, random.pick([0, 2_000, model.deadMs, 3 * model.deadMs])));
  }
  settle(model);
  expectService(model, false);
  expectAllBack(model);
}

/** `count`: how many there are, if they can all be played. */
export const FAMILIES = {
  'patterns-2': pattern(2, true),
  'patterns-3': pattern(3, true),
  'patterns-4': pattern(4, false),
  'patterns-5': pattern(5, false),
  'single-faults': { play: playOneOf(SINGLE_FAULTS) },
  departures: { play: playOneOf(DEPARTURES) },
  sequences: { play: playSequence },
};

/** The number of a family's nth schedule. The step is prime, so a sample is spread over all patterns, and none comes twice. */
export const numberOf = ({ count }, nth) => (count === undefined ? nth : (nth * 7_919) % count);
