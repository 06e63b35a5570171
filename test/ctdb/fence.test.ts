// Partitions in which clients reach every node: only one side may serve files.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { readFenceState } from '../../src/ctdb/fence-probe.ts';
import { waitFor } from '../support/wait.ts';
import { SHORT, startEtcd } from './support/bed.ts';
import { CtdbCluster } from './support/cluster.ts';
import { Judge } from './support/judge.ts';
import { sendSignal } from './support/node.ts';
import {
  assertOnlySideServes,
  BACK_MS,
  BANNED,
  FENCED,
  FOLLOWER_WINDOW_MS,
  nodesThatGrant,
  RECOVERED,
  SHORT_KEEPALIVE,
} from './support/partition.ts';

const BANS_ITSELF = /^Cluster lock not held - abort recovery, ban node/;

const long = SHORT ? () => undefined : it;
const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

const fenceStateOf = (node) =>
  readFenceState(async (command, args) => {
    const { status, ...output } = await node.run(command, args);
    return { kind: 'exited', code: status, ...output };
  });

/** A cluster with smbd whose leader is ready to recover. Nobody lifts a ban for it. */
class Partition {
  static async make(test, { tunables = {}, ...options } = {}) {
    const made = new Partition();
    made.test = test;
    made.etcd = await startEtcd();
    made.ctdb = await CtdbCluster.start({
      etcd: made.etcd,
      files: true,
      lockArguments: '--name FSCLUSTER',
      ...options,
    });
    // CTDB 4.13 does not read ctdb.tunables.
    for (const node of made.ctdb.nodes)
      for (const [name, value] of Object.entries(tunables)) await node.ctdb('setvar', name, String(value));
    await made.begin(test);
    return made;
  }

  async begin(test) {
    const { ctdb } = this;
    this.test = test;
    this.leader = await ctdb.allOk();
    this.others = ctdb.others(this.leader);
    await assertOnlySideServes(ctdb, ctdb.nodes);
    const mayRecover = () => /^Re-?enabling/.test(this.leader.log.grep(/abling recoveries/).at(-1).text);
    await waitFor('RerecoveryTimeout is over', mayRecover, { withinMs: 30_000, everyMs: 250 });
    this.judge = new Judge(ctdb);
  }

  /** Only the other side serves files, and `nodes` were banned at most `withinMs` after its recovery. */
  async assertStopped(nodes, withinMs) {
    const { ctdb, judge } = this;
    const side = ctdb.others(...nodes);
    const recovery = await judge.awaitLine(RECOVERED, side, 120_000);
    if (withinMs > 0) for (const node of nodes) await judge.awaitLine(BANNED, [node]);
    await assertOnlySideServes(ctdb, side);
    for (const node of nodes) {
      const afterMs = (await judge.awaitLine(BANNED, [node])).atMs - recovery.atMs;
      const text = `node ${node.pnn} stopped ${seconds(Math.abs(afterMs))} ${afterMs < 0 ? 'before' : 'after'} the other side's recovery`;
      this.test.diagnostic(text);
      assert.ok(afterMs < withinMs, text);
    }
  }

  /** The same, and the fence has done it, with one line. */
  async assertFenced(nodes, id, withinMs, counted = this.ctdb.nodes) {
    await this.assertStopped(nodes, withinMs);
    assert.deepEqual(
      this.judge.lines(FENCED, counted).map((line) => line.replace(/:.* \[/, ' [')),
      nodes.map(({ pnn }) => `node ${pnn} [${id}]`),
      this.judge.lines(/\bban|\[(fence|lost)-|dead count/i).join('\n'),
    );
  }

  /** Cuts the leader from the nodes. It keeps the lock and recovers alone, so the others stop. */
  async letLeaderRecoverAlone() {
    await this.leader.cut('nodes');
    await this.assertFenced(this.others, 'fence-other-side', FOLLOWER_WINDOW_MS);
    this.judge = new Judge(this.ctdb);
  }

  async heal(node, ...networks) {
    await node.reconnect(...networks);
    const fromMs = Date.now();
    await this.ctdb.allOk(this.ctdb.nodes, { withinMs: BACK_MS });
    this.test.diagnostic(`back ${seconds(Date.now() - fromMs)} after the network`);
  }

  async [Symbol.asyncDispose]() {
    await this.ctdb.stop();
    await this.etcd.stop();
  }
}

/** @param beforeEtcdMs how long the leader keeps etcd after it has lost the nodes */
async function isolateLeader(partition, beforeEtcdMs = 0, { mayBanItself = false } = {}) {
  const { ctdb, leader, others, judge } = partition;
  await leader.cut('nodes');
  await delay(beforeEtcdMs);
  await leader.cut('etcd');
  // The others may stop first, while the leader still renews the lock.
  const counted = beforeEtcdMs > 0 ? [leader] : ctdb.nodes;
  await judge.awaitLine(/^Took cluster lock|lock taken successfully/, others, 120_000);
  if (mayBanItself && judge.lines(BANS_ITSELF, [leader]).length > 0) {
    partition.test.diagnostic('CTDB was quicker than the fence, with its own ban of 300 s');
    await partition.assertStopped([leader], 0);
    await leader.reconnect('nodes', 'etcd');
    await ctdb.allOk(ctdb.nodes, { unban: true });
    return;
  }
  await partition.assertFenced([leader], 'fence-no-etcd', 0, counted);
  // The ban expires, and the node stays stopped.
  await judge.awaitLine(/^Banning timed out$/, [leader]);
  assert.deepEqual([await fenceStateOf(leader), await fenceStateOf(others[0])], ['fenced', 'serving']);
  await assertOnlySideServes(ctdb, others);
  await partition.heal(leader, 'nodes', 'etcd');
}

void describe('with a short keepalive', () => {
  let partition;
  before(async () => (partition = await Partition.make(undefined, { tunables: SHORT_KEEPALIVE })));
  after(() => partition[Symbol.asyncDispose]());

  void it('a leader that loses the nodes and etcd stops before the others recover', async (test) => {
    await partition.begin(test);
    await isolateLeader(partition);
  });

  const killsHolder = (signal, line) => async (test) => {
    await partition.begin(test);
    const { leader } = partition;
    await partition.letLeaderRecoverAlone();
    await leader.cut('etcd');
    sendSignal(leader.holder().pid, signal);
    // Both other nodes are fenced, and one of them has to lead now.
    await partition.assertFenced([leader], 'fence-no-etcd', 0);
    assert.deepEqual(
      partition.judge.lines(/\[lost-/).map((text) => text.split(' ').at(-1)),
      [line],
    );
    await partition.heal(leader, 'nodes', 'etcd');
  };
  void it(
    'a lone leader stops when the watchdog kills its holder',
    killsHolder('SIGSTOP', '[lost-watchdog]'),
  );
  long('a lone leader stops when its holder gets SIGKILL', killsHolder('SIGKILL', '[lost-killed]'));

  long('a lone leader that may not lead any more stops when the other side takes the lock', async (test) => {
    await partition.begin(test);
    const { leader } = partition;
    await partition.letLeaderRecoverAlone();
    await leader.ctdb('setleaderrole', 'off');
    await partition.assertFenced([leader], 'fence-other-side', 0);
    await leader.ctdb('setleaderrole', 'on');
    await partition.heal(leader, 'nodes');
  });

  long(
    'a leader whose ctdbd hangs fences nobody else, and stops when it wakes in a partition',
    async (test) => {
      await partition.begin(test);
      const { ctdb, leader, others, judge } = partition;
      const { pid } = leader.ctdbd();
      sendSignal(pid, 'SIGSTOP');
      await judge.awaitLine(RECOVERED, others, 45_000);
      await leader.cut('nodes');
      sendSignal(pid, 'SIGCONT');
      await judge.awaitLine(BANNED, [leader], 5_000);
      await assertOnlySideServes(ctdb, others);
      assert.equal(judge.lines(/\[lost-ctdbd\]$/).length, 1);
      assert.deepEqual(judge.lines(FENCED, others), []);
      await leader.reconnect('nodes');
      // CTDB can be quicker than the fence, with its own ban of 300 s.
      await ctdb.allOk(ctdb.nodes, { unban: true });
    },
  );
});

for (const [name, options, beforeEtcdMs] of [
  ['with the defaults', {}],
  ['with the defaults, etcd 40 s later', {}, 40_000],
  ['with lock_ttl = 60', { settings: { lock_ttl: 60 } }],
  ['on CTDB 4.22', { release: 'trixie', tunables: SHORT_KEEPALIVE }],
  ['on CTDB 4.25', { release: 'forky', tunables: SHORT_KEEPALIVE }],
])
  long(`an isolated leader stops first ${name}`, async (test) => {
    await using partition = await Partition.make(test, options);
    await isolateLeader(partition, beforeEtcdMs);
  });

long('an isolated leader stops first on CTDB 4.13, which then bans it for 300 s', async (test) => {
  await using partition = await Partition.make(test, { release: 'bullseye', tunables: SHORT_KEEPALIVE });
  const { leader, judge } = partition;
  await leader.cut('nodes', 'etcd');
  await partition.assertFenced([leader], 'fence-no-etcd', 0);
  await judge.awaitLine(/^Banning this node for 300 seconds/, [leader]);
});

long('an isolated leader stops first when it loses the lock during its own recovery', async (test) => {
  // CTDB gives the nodes up after 6 to 7 s, and the deadline comes after 5.5 to 7.5 s.
  await using partition = await Partition.make(test, {
    tunables: { KeepaliveInterval: 1, KeepaliveLimit: 6 },
  });
  for (const beforeEtcdMs of [0, 300, 600, 900]) {
    await partition.begin(test);
    await isolateLeader(partition, beforeEtcdMs, { mayBanItself: true });
  }
});

long('another node stops within 15 s with the defaults, with and without etcd', async (test) => {
  await using partition = await Partition.make(test);
  for (const [id, ...networks] of [
    ['fence-no-etcd', 'nodes', 'etcd'],
    ['fence-other-side', 'nodes'],
  ]) {
    await partition.begin(test);
    const [node] = partition.others;
    await node.cut(...networks);
    await partition.assertFenced([node], id, FOLLOWER_WINDOW_MS);
    await partition.heal(node, ...networks);
  }
});

long('with fence = no, both sides grant one file', async (test) => {
  await using partition = await Partition.make(test, {
    tunables: SHORT_KEEPALIVE,
    settings: { fence: 'no' },
  });
  const { ctdb, leader, others, judge } = partition;
  await leader.cut('nodes');
  await judge.awaitLine(RECOVERED, [leader]);
  assert.deepEqual(await nodesThatGrant(ctdb), [leader.pnn]);
  await leader.cut('etcd');
  await judge.awaitLine(RECOVERED, others);
  assert.equal((await nodesThatGrant(ctdb)).length, 2);
  assert.deepEqual(judge.lines(BANNED), []);
});
