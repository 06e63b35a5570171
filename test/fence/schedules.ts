/** What happens to the model, and what has to be true afterwards. Each schedule follows from its family and its number. */
import { limitsOf } from '../../src/fence/timing.ts';
import { Random } from '../sim/random.ts';
import { Model } from './model.ts';

// A ban, a lease that etcd has restarted, two elections, a deferred recovery and the start of smbd.
const BACK_MS = 60_000;

const serves = (node) => node.hasSessions && node.generation !== undefined;

function modelOf(seed, isTracing, given = {}) {
  const random = new Random(seed);
  const size = given.size ?? random.integer(2, 5);
  const profile = random.chance(0.25) ? 'default' : 'fast';
  const options = { size, profile, leader: random.integer(0, size - 1), seed: random.bits(), ...given };
  const model = new Model({ ...options, isTracing });
  model.note(JSON.stringify(options));
  return model;
}

/**
 * Some node serves, if one could take the lock. It has no leader if it serves beside a stopped node that is the only one
 * that may lead, and has lost that one.
 */
function expectService(model, needsLeader = true) {
  const canHold = (node) => node.isWorking && node.reachesEtcd && node.recoverd.mayLead;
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
    const leader = model.nodes.find(({ recoverd }) => recoverd.holder !== undefined);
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
    for (const other of model.nodes) if (other !== node) cutBoth(model, node, other);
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
    for (const other of model.nodes) if (other !== node) cutBoth(model, node, other);
    return [node.pnn];
  },
  'a node loses its network for a third of the keepalive': (model, node) => {
    for (const other of model.nodes) if (other !== node) cutBoth(model, node, other);
    model.run(model.deadMs / 3);
    model.heal();
  },
  'a banned node loses its network': (model, node) => {
    node.setBan(100);
    model.run(15_000);
    for (const other of model.nodes) if (other !== node) cutBoth(model, node, other);
    return [node.pnn];
  },
  'two nodes lose each other': (model, node) => {
    const other = model.random.pick(model.nodes.filter((one) => one !== node));
    const [first, second] = [node, other].sort((a, b) => a.pnn - b.pnn);
    cutBoth(model, first, second);
    return [second.recoverd.holder === undefined ? second.pnn : first.pnn];
  },
};

function playSingleFault(seed, isTracing) {
  const model = modelOf(seed, isTracing);
  const [name, fault] = model.random.pick(Object.entries(SINGLE_FAULTS));
  const node = model.random.pick(model.nodes);
  model.note(`${name}: node ${node.pnn}`);
  const mayStop = fault(model, node) ?? [];
  settle(model);
  expectService(model);
  model.run(Math.max(0, (node.ban?.seconds > 6 ? node.ban.untilMs : 0) - model.nowMs));
  expectAllBack(model);
  model.run(Math.max(0, node.lockedUntilMs - model.nowMs));
  expectNoStop(model, mayStop);
  expectNoLongBan(model);
}

const EVENTS = {
  'cut one way': (model, node, other) => model.network.cut(node.pnn, other.pnn, model.nowMs),
  cut: cutBoth,
  isolate: (model, node) => model.nodes.forEach((other) => other === node || cutBoth(model, node, other)),
  mend: (model, node, other) => {
    model.network.heal(node.pnn, other.pnn, model.nowMs);
    model.network.heal(other.pnn, node.pnn, model.nowMs);
  },
  'cut or mend etcd': (model, node) => (node.reachesEtcd = !node.reachesEtcd),
  'etcd fails': (model) => model.etcd.failUntil(model.nowMs + model.random.between(1_000, 12_000)),
  'hang or wake': (model, node) => (node.isHung = node.isAlive && !node.isHung),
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
  'single-faults': { play: playSingleFault },
  sequences: { play: playSequence },
};

/** The number of a family's nth schedule. The step is prime, so a sample is spread over all patterns, and none comes twice. */
export const numberOf = ({ count }, nth) => (count === undefined ? nth : (nth * 7_919) % count);
