import assert from 'node:assert/strict';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { after, before, beforeEach, describe, it } from 'node:test';
import { LOCK_DIRECTORY } from './support/cluster.ts';
import { eventNamed } from './support/events.ts';
import { Judge } from './support/judge.ts';
import { sendSignal } from './support/node.ts';
import { forceRecoveries, tellRecoveries } from './support/recoveries.ts';
import { Scene } from './support/scene.ts';
import { waitFor } from '../support/wait.ts';

const RECOVERIES = 20;

/** The pipes and sockets of a process, by descriptor. */
const openFiles = (pid) =>
  readdirSync(`/proc/${pid}/fd`).flatMap((name) => {
    try {
      const file = readlinkSync(`/proc/${pid}/fd/${name}`);
      return /^(pipe|socket):/.test(file) ? [[Number(name), file]] : [];
    } catch {
      return []; // closed meanwhile
    }
  });

const TOOK = /^Took cluster lock/;

const CUT_OFF = [
  /\[fence-no-etcd\]/,
  /High RECLOCK latency/,
  /Unable to take cluster lock - (timeout|unknown error)/,
];

// One cluster for all: each test finds every node OK and leaves it so.
void describe('CTDB 4.17 with its lock in etcd', () => {
  let scene;
  let bed;
  let ctdb;
  let leader;
  let judge;

  /** All nodes are OK, and nothing is left of what happened. */
  const settle = async (...except) => {
    leader = await ctdb.allOk();
    await judge.assertTidy(leader);
    judge.assertNoComplaint(...except);
    return leader;
  };

  before(async () => {
    scene = await Scene.make();
    ({ bed, ctdb } = scene);
    leader = await ctdb.allOk();
  });

  after(async () => {
    await scene[Symbol.asyncDispose]();
  });

  beforeEach(async () => {
    leader = await ctdb.allOk();
    judge = new Judge(ctdb);
  });

  void it('elects one leader when all nodes start from nothing', async () => {
    const taken = ctdb.nodes.flatMap((node) => node.log.grep(TOOK).map(() => node));
    assert.deepEqual(taken, [leader]);
    await settle();
    const [key] = await bed.etcd.keys(LOCK_DIRECTORY);
    const value = JSON.parse(key?.value ?? '{}');
    assert.equal(value['host'], `fs${leader.pnn}`);
    assert.equal(value['node'], `fs${leader.pnn}`);
  });

  void it('has nothing open that is CTDB’s but its own three streams, and waits in the root directory', () => {
    const holder = leader.holder();
    const [daemon, recoverd] = [leader.ctdbd(), leader.recoverd()];
    assert.ok(holder !== undefined && daemon !== undefined && recoverd !== undefined);
    const theirs = new Set([...openFiles(daemon.pid), ...openFiles(recoverd.pid)].map(([, file]) => file));
    const ours = openFiles(holder.pid);
    // It opens its stderr a second time, so as not to block on it.
    const streams = new Set(ours.filter(([fd]) => fd <= 2).map(([, file]) => file));
    assert.deepEqual(
      ours.filter(([, file]) => theirs.has(file) && !streams.has(file)),
      [],
    );
    assert.equal(readlinkSync(`/proc/${holder.pid}/cwd`), readlinkSync(`/proc/${holder.pid}/root`));
    assert.doesNotMatch(readFileSync(`/proc/${holder.pid}/environ`, 'latin1'), /(^|\0)HOME=/);
  });

  void it(`stays with its leader through ${RECOVERIES} forced recoveries`, async (test) => {
    const [key] = await bed.etcd.keys(LOCK_DIRECTORY);
    const seconds = await forceRecoveries(ctdb, RECOVERIES);
    test.diagnostic(tellRecoveries(seconds, judge));
    // "ctdb recover" ends when a recovery has its generation, which is before it is complete.
    const finished = () => leader.log.grep(/Recovery complete/, judge.since(leader)).length >= RECOVERIES;
    await waitFor(`${RECOVERIES} recoveries are complete`, finished);
    await settle();
    assert.deepEqual(judge.lines(/Start election|cluster lock/i), []);
    const [keyAfter] = await bed.etcd.keys(LOCK_DIRECTORY);
    assert.equal(keyAfter?.key, key?.key);
    assert.equal(keyAfter?.createRevision, key?.createRevision);
  });

  // `timeouts` is how often CTDB may wait for its leader timeout of 5 s.
  for (const { name, seconds, timeouts, except = [] } of [
    { name: 'leader is stopped', seconds: 8, timeouts: 1 },
    { name: 'leader is banned', seconds: 8, timeouts: 1, except: [/Banning/] },
    { name: 'leader may not lead', seconds: 8, timeouts: 1 },
    { name: 'leader is shut down', seconds: 8, timeouts: 1 },
    { name: 'leader loses ctdbd', seconds: 8, timeouts: 1 },
    // The lease lasts 9 s, and etcd needs 0.5 s to notice its end.
    { name: 'leader dies', seconds: 16, timeouts: 3 },
    // The election after the first timeout waits until the others miss it, after 29 s. The node fences itself before that.
    { name: 'leader is cut off', seconds: 45, timeouts: 3, except: CUT_OFF },
    // The fence ends the holder, and stops the node.
    { name: 'leader has ctdbd frozen', seconds: 40, timeouts: 3, except: [...CUT_OFF, /\[fence-ctdbd\]/] },
    { name: 'helper gets SIGKILL', seconds: 0, timeouts: 0 },
    { name: 'helper gets SIGTERM', seconds: 0, timeouts: 0 },
  ]) {
    void it(`has one leader at a time, a new one after at most ${timeouts} of its timeouts: ${name}`, async (test) => {
      const old = leader;
      const { leaderS } = await scene.play(eventNamed(name), seconds);
      const waited = await judge.leaderTimeouts();
      test.diagnostic(`a leader after ${leaderS?.toFixed(1)} s and ${waited} timeouts`);
      assert.ok(waited <= timeouts);
      if (name === 'leader dies') assert.ok(waited > 0, 'the lease outlasts a timeout, so the log shows one');
      assert.deepEqual(scene.doubleClaims(), []);
      await settle(...except);
      // A ctdbd that wakes can cause a second election, which any node may win.
      if (!/^helper|frozen/.test(name)) assert.notEqual(leader, old);
    });
  }

  for (const { name, seconds, except = [] } of [
    // The helper goes on holding, and the others get contention.
    { name: 'leader has ctdbd frozen', seconds: 10 },
    { name: 'other is cut off', seconds: 45, except: CUT_OFF },
  ]) {
    void it(`keeps its lock: ${name} for ${seconds} s`, async () => {
      const [key] = await bed.etcd.keys(LOCK_DIRECTORY);
      const { leaderS } = await scene.play(eventNamed(name), seconds);
      assert.equal(leaderS, undefined);
      assert.deepEqual(await bed.etcd.keys(LOCK_DIRECTORY), [key]);
      await settle(...except);
    });
  }

  void it('lets go when recoverd is killed, says so, and fences nobody', async () => {
    const old = leader;
    const recoverd = old.recoverd();
    const holder = old.holder();
    assert.ok(recoverd !== undefined && holder !== undefined);
    sendSignal(recoverd.pid, 'SIGKILL');
    await waitFor('the helper is gone', () => !old.processes().some(({ pid }) => pid === holder.pid));
    await judge.awaitLine(/\[lost-parent\]$/, [old]);
    await judge.awaitLine(TOOK);
    await judge.awaitLine(/^monitor_cluster starting/, [old]);
    await settle();
    await waitFor('each node has one fence', () => ctdb.nodes.every((node) => node.fences().length === 1));
    assert.deepEqual(judge.lines(/\[fence-/), []);
  });
});
