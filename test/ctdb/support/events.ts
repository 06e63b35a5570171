import { existsSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ETCD_RELEASES } from '../../support/etcd-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { HELPER, LOCK_DIRECTORY } from './cluster.ts';
import { sendSignal } from './node.ts';

// Everything that the soak test and the tests let happen to a cluster. `run` gets the scene and how long it shall
// last; it resolves when what it did is undone, as far as an administrator would do that. The scene notes in `deaths` since when a
// node cannot lead, where the node itself cannot log it, and in `gone` the nodes that the others go on without.

const wait = (seconds) => delay(seconds * 1_000);

/** Starts CTDB again once the last of it has ended. */
export async function startAgain(node) {
  const isGone = () => node.processes().length === 0;
  await waitFor('nothing of CTDB is left on the node', isGone, { withinMs: 90_000, everyMs: 100 });
  await node.startCtdb();
}

const died = (node, { deaths }) => deaths.push({ pnn: node.pnn, atMs: Date.now() });

async function freeze(pids, seconds) {
  for (const pid of pids) sendSignal(pid, 'SIGSTOP');
  await wait(seconds);
  for (const pid of pids) sendSignal(pid, 'SIGCONT');
}

async function killMembers(members, seconds) {
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  await wait(seconds);
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.healthy()));
}

async function restartMembers(members, release) {
  for (const member of members) {
    await member.stop('SIGTERM');
    await wait(0.5);
    member.start(release);
    await member.healthy();
    await wait(2);
  }
}

/** Restarts CTDB node by node with another release of the helper: CTDB_OTHER_HELPER, or else a copy of the same. */
async function upgradeHelper(scene) {
  const { ctdb } = scene;
  const { binary } = ctdb.node(0).plan;
  const other = join(ctdb.shared, 'other-helper');
  if (binary !== undefined && !existsSync(other))
    await copyFile(process.env['CTDB_OTHER_HELPER'] ?? binary, other);
  for (const node of ctdb.nodes) {
    await node.ctdb('shutdown');
    if (binary !== undefined) await node.run('/bin/mount', ['--bind', '/shared/other-helper', HELPER]);
    await startAgain(node);
    // A node that goes while CTDB moves addresses leaves some of them without a node, for up to a minute.
    await scene.calm();
  }
}

const signalAll = (node, signal) => {
  for (const { pid } of node.processes()) sendSignal(pid, signal);
};

const command = (...words) => ({ asks: true, begin: (node) => node.ctdb(...words) });

/** What happens to a node, whether it leads or not, and how it ends. Unless it `stays`, the others go on without it first. */
const NODE_EVENTS = {
  dies: {
    seconds: 20,
    begin: (node, scene) => {
      died(node, scene);
      node.killEverything();
    },
    end: startAgain,
  },
  'loses ctdbd': {
    seconds: 10,
    begin: (node, scene) => {
      died(node, scene);
      sendSignal(node.ctdbd().pid, 'SIGKILL');
    },
    end: startAgain,
  },
  'is cut off': { seconds: 45, begin: (node) => node.cable.cut(), end: (node) => node.cable.mend() },
  'is paused': {
    seconds: 20,
    stays: true,
    begin: (node, scene) => {
      died(node, scene);
      signalAll(node, 'SIGSTOP');
    },
    end: (node, { deaths }) => {
      signalAll(node, 'SIGCONT');
      deaths.findLast(({ pnn }) => pnn === node.pnn).wokeAtMs = Date.now();
    },
  },
  'has ctdbd frozen': {
    seconds: 10,
    stays: true,
    begin: (node) => {
      sendSignal(node.ctdbd().pid, 'SIGSTOP');
    },
    end: (node) => {
      sendSignal(node.ctdbd().pid, 'SIGCONT');
    },
  },
  'is stopped': { seconds: 10, ...command('stop'), end: (node) => node.ctdb('continue') },
  'is banned': { seconds: 10, ...command('ban', '600'), end: (node) => node.ctdb('unban') },
  'may not lead': {
    seconds: 10,
    ...command('setleaderrole', 'off'),
    end: (node) => node.ctdb('setleaderrole', 'on'),
  },
  'is shut down': { seconds: 10, ...command('shutdown'), end: startAgain },
};

function nodeEvent(role, name, { seconds, stays, asks, begin, end } = NODE_EVENTS[name]) {
  const run = async (scene, lasting) => {
    const node = scene[role];
    if (!stays) scene.gone.add(node);
    try {
      await begin(node, scene);
      await wait(lasting);
      if (!stays) await scene.settled();
    } finally {
      scene.gone.delete(node);
      await end(node, scene);
    }
  };
  return { name: `${role} ${name}`, seconds, asks, hits: [role], moves: role === 'leader', run };
}

/**
 * `hits`: the nodes whose clients lose their server. `moves`: the leader may change. `etcd`: only where the lock is in etcd.
 * `asks`: an administrator's command, which CTDB has to answer.
 */
export const EVENTS = [
  {
    name: 'member dies',
    seconds: 20,
    etcd: true,
    run: ({ etcd, random }, seconds) => killMembers([etcd.member(random(3))], seconds),
  },
  {
    name: 'member is frozen',
    seconds: 15,
    etcd: true,
    run: ({ etcd, random }, seconds) => freeze([etcd.member(random(3)).pid], seconds),
  },
  {
    name: 'etcd is silent',
    seconds: 4,
    etcd: true,
    moves: true,
    run: ({ etcd }, seconds) =>
      freeze(
        etcd.members.map(({ pid }) => pid),
        seconds,
      ),
  },
  {
    name: 'etcd dies',
    seconds: 60,
    etcd: true,
    moves: true,
    run: ({ etcd }, seconds) => killMembers(etcd.members, seconds),
  },
  {
    name: 'etcd is upgraded',
    seconds: 0,
    etcd: true,
    // To the next release, as long as there is one; etcd never goes back.
    run: ({ etcd }) => {
      const next = ETCD_RELEASES[ETCD_RELEASES.indexOf(etcd.release) + 1] ?? etcd.release;
      etcd.release = next;
      return restartMembers(etcd.members, next);
    },
  },
  {
    name: 'recoveries',
    seconds: 0,
    asks: true,
    run: async ({ ctdb, random }) => {
      for (let round = 0; round < 3; round += 1) await ctdb.node(random(3)).ctdb('recover');
    },
  },
  ...['SIGKILL', 'SIGTERM'].map((signal) => ({
    name: `helper gets ${signal}`,
    seconds: 0,
    moves: true,
    run: ({ leader }) => {
      for (const { pid } of leader.helpers()) sendSignal(pid, signal);
    },
  })),
  {
    name: 'helper is frozen',
    seconds: 12,
    moves: true,
    run: ({ leader }, seconds) => freeze([leader.holder()?.pid].filter(Boolean), seconds),
  },
  {
    name: 'key is deleted',
    seconds: 0,
    etcd: true,
    moves: true,
    run: ({ etcd }) => etcd.etcdctl(['del', '--prefix', LOCK_DIRECTORY]),
  },
  {
    name: 'lease is revoked',
    seconds: 0,
    etcd: true,
    moves: true,
    run: async ({ etcd }) => {
      for (const lease of await etcd.leases()) await etcd.tryEtcdctl(['lease', 'revoke', lease]);
    },
  },
  {
    name: 'helper is upgraded',
    seconds: 0,
    asks: true,
    moves: true,
    hits: ['leader', 'other', 'third'],
    run: upgradeHelper,
  },
  ...['leader', 'other'].flatMap((role) => Object.keys(NODE_EVENTS).map((name) => nodeEvent(role, name))),
];

/** The raft leader is silent during `action`, as after a power loss, and then starts anew. */
async function withoutRaftLeader(etcd, action) {
  const member = etcd.member(await etcd.leaderIndex());
  member.freeze();
  try {
    await action();
  } finally {
    await killMembers([member], 0);
  }
}

/** Only tests ask for these. The soak test does not draw them. */
const TEST_EVENTS = [
  nodeEvent('leader', 'hangs', { ...NODE_EVENTS['has ctdbd frozen'], seconds: 55 }),
  {
    name: 'raft leader dies',
    seconds: 8,
    etcd: true,
    run: ({ etcd }, seconds) => withoutRaftLeader(etcd, () => wait(seconds)),
  },
];

const AND = ' while ';

/** Whether two events can happen at once: both are accidents, and they happen to different machines. */
export function canMeet(first, second) {
  const machine = ({ etcd, hits: [role] = ['leader'] }) => (etcd ? 'etcd' : role);
  return !first.asks && !second.asks && machine(first) !== machine(second);
}

/** Both at once, for as long as the longer of them. */
export const together = (first, second) => ({
  name: `${first.name}${AND}${second.name}`,
  isDouble: true,
  seconds: Math.max(first.seconds, second.seconds),
  etcd: first.etcd || second.etcd,
  moves: first.moves || second.moves,
  hits: [first, second].flatMap(({ hits = [] }) => hits),
  run: async (scene, seconds) => {
    const ends = await Promise.allSettled([first, second].map(async (event) => event.run(scene, seconds)));
    for (const { reason } of ends) if (reason !== undefined) throw reason;
  },
});

/** The event of that name; `… while …` names two at once. */
export function eventNamed(name) {
  const all = [...EVENTS, ...TEST_EVENTS];
  const found = name.split(AND).map((part) => all.find((one) => one.name === part));
  if (found.includes(undefined))
    throw new Error(`No event is called ${name}: ${all.map((one) => one.name).join(', ')}`);
  return found.reduce(together);
}
