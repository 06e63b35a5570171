// A needless stop is a fault too. The tests of elections, recoveries and etcd's troubles also fail on one (`Judge`).
import assert from 'node:assert/strict';
import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { childrenOf, processState, spawnTied } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { Bed, startEtcd } from './support/bed.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { eventNamed } from './support/events.ts';
import { Judge } from './support/judge.ts';
import { burden } from './support/load.ts';
import { sendSignal } from './support/node.ts';
import { Scene } from './support/scene.ts';
import { withMemberOf } from './support/scripts.ts';
import { stage } from './support/stage.ts';
import { BANNED, FENCED } from './support/log.ts';

const zombiesBelow = (pid) => (processState(pid) === 'Z' ? [pid] : childrenOf(pid).flatMap(zombiesBelow));

/** etcd is silent until each node has failed in two elections, or takes part in no more. */
const etcdIsAway = (trial) => ({
  fault: () => trial.etcd.members.forEach((member) => trial.hang(member)),
  lasts: () => {
    const hasFailedTwice = (node) => trial.judge.lines(/^Unable to take/, [node]).length >= 2;
    const isDone = (node) => hasFailedTwice(node) || trial.judge.hasBannedItself(node);
    return waitFor('elections fail', () => trial.ctdb.nodes.every(isDone), {
      withinMs: 60_000,
      everyMs: 250,
    });
  },
});

stage('nobody stops', {}, (scene) => {
  scene('when etcd is away', (trial, play) => play(etcdIsAway(trial)));

  for (const role of ['leader', 'other'])
    scene(
      `when ${role === 'leader' ? 'the leader' : 'a follower'} loses its power, with its member`,
      (trial, play) => {
        const node = trial[role];
        return play(withMemberOf(trial, node, { lost: [node], fault: () => trial.powerOff(node) }));
      },
    );
});

stage('with the default profile, nobody stops', { profile: 'default' }, (scene) => {
  scene("when the leader's network is gone for 10 s, with its member", (trial, play) => {
    const { leader, other, network } = trial;
    const script = { fault: () => network.cut(leader, 'nodes', 'etcd'), lasts: () => delay(10_000) };
    return play({
      ...withMemberOf(trial, leader, script),
      plans: trial.ctdb.nodes.flatMap((node) => trial.plansOf(node, node === leader ? other : leader)),
    });
  });

  scene('when etcd is away on a busy machine', async (trial, play, test) => {
    const script = etcdIsAway(trial);
    const fault = () => {
      trial.defer(burden(16));
      script.fault();
    };
    const [mayStop, tolerated] = [[], []];
    const lasts = async () => {
      await script.lasts();
      if (!trial.judge.hasBannedItself(trial.leader)) return;
      test.diagnostic('long-ban: the leader has banned itself after its own broadcast');
      mayStop.push(trial.leader);
      tolerated.push('ban of 300 s');
    };
    await play({ fault, lasts, mayStop, tolerated });
    assert.deepEqual(trial.stops(), []);
  });
});

void describe('no healthy node is fenced', () => {
  let scene;
  let ctdb;
  let judge;

  before(async () => {
    const etcd = await startEtcd();
    ctdb = await CtdbCluster.boot({ etcd, tunables: { RerecoveryTimeout: 1 } });
    scene = new Scene(new Bed(etcd, ctdb), () => 0);
    for (const { plan } of ctdb.nodes) await appendFile(join(plan.directory, 'etc/nodes'), '#10.66.250.1\n');
  });
  after(() => scene[Symbol.asyncDispose]());
  beforeEach(() => (judge = new Judge(ctdb)));
  afterEach(async () => {
    await scene.calm();
    await waitFor('each node has one fence', () => ctdb.nodes.every((node) => node.fences().length === 1), {
      everyMs: 250,
    });
    assert.deepEqual(judge.lines(/\[fence-/), []);
  });

  void it('by the start of a cluster, without etcd at first', async () => {
    const [first, ...others] = ctdb.nodes;
    await first.cut('etcd');
    await first.startCtdb();
    await judge.awaitLine(/^Unable to take cluster lock/);
    await Promise.all(others.map((node) => node.startCtdb()));
    await first.reconnect('etcd');
  });

  void it('by an outage of etcd, with a deleted entry in the nodes file', async () => {
    for (const member of scene.etcd.members) member.freeze();
    try {
      await etcdIsAway({ ctdb, judge }).lasts();
    } finally {
      for (const member of scene.etcd.members) member.thaw();
    }
  });

  void it('by an election while a node is down, where the fence exits with ctdbd and a helper that is run by hand starts none', async () => {
    const { leader, other, third } = scene;
    await third.ctdb('shutdown');
    await waitFor('nothing is left on the node', () => third.processes().length === 0);
    await ctdb.allOk([leader, other]);
    assert.equal((await third.run(HELPER, [])).stdout, '1');
    assert.deepEqual(third.fences(), []);
    sendSignal(leader.holder().pid, 'SIGTERM');
    await judge.awaitLine(/^Took cluster lock/);
    await third.startCtdb();
  });

  for (const name of [
    'leader dies',
    'leader dies while raft leader dies',
    'leader may not lead',
    'helper is upgraded',
  ])
    void it(`when: ${name}`, () => scene.play(eventNamed(name), 0));
});

void it('a ctdbd that is PID 1, with its own CTDB_BASE and CTDB_SOCKET, is fenced, and no other on its host', async () => {
  // As PID 1, CTDB 4.17 crashes when it freezes a database.
  await using bed = await Bed.make({ nodes: 1, release: 'forky' });
  const node = bed.ctdb.node(0);
  const judge = new Judge(bed.ctdb);
  const base = join(bed.ctdb.shared, 'second');
  for (const name of ['events/legacy', 'run', 'var', 'volatile', 'persistent', 'state'])
    await mkdir(join(base, name), { recursive: true });
  await writeFile(join(base, 'nodes'), `127.0.0.2\n127.0.0.3\n`);
  await writeFile(join(base, 'etcd'), node.plan.etcdConfig);
  await writeFile(join(base, 'notify.sh'), '#!/bin/sh\n', { mode: 0o755 });
  const databases = ['volatile', 'persistent', 'state'].map(
    (kind) => `  ${kind} database directory = /shared/second/${kind}\n`,
  );
  await writeFile(
    join(base, 'ctdb.conf'),
    `[cluster]\n  node address = 127.0.0.2\n  cluster lock = !${HELPER} --name SECOND\n[database]\n${databases.join('')}`,
  );
  const env = [
    'CTDB_TEST_MODE=yes',
    'CTDB_TEST_HELPER_BINDIR=/usr/libexec/ctdb',
    'CTDB_BASE=/shared/second',
    'CTDB_SOCKET=/run/second.socket',
  ];
  const asInit = ['unshare', '--pid', '--fork', '--mount-proc', '--propagation', 'unchanged', 'setsid'];
  const second = spawnTied('nsenter', node.entry('env', [...env, ...asInit, 'ctdbd', '--interactive']), {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  second.stderr.setEncoding('utf8').on('data', (text) => (log += text));
  const logs = (pattern) =>
    waitFor('a line', () => pattern.test(log), { withinMs: 120_000, everyMs: 250 }).catch(() =>
      assert.match(log, pattern),
    );
  await logs(/as PID: 1$[^]*Recovery has finished/m);

  await node.cut('etcd');
  await logs(/\[fence-no-etcd\][^]*Banning this node/);
  await node.reconnect('etcd');
  await logs(/Banning timed out[^]*Recovery has finished/);
  assert.deepEqual([...judge.lines(FENCED), ...judge.lines(BANNED)], []);
  await waitFor('ctdbd has reaped the fence', () => zombiesBelow(second.pid).length === 0);
});

void it('with RecoveryDropAllIPs raised, clients work through 5 minutes without etcd', async (test) => {
  await using scene = await Scene.make({ files: true, tunables: { RecoveryDropAllIPs: 86_400 } });
  const judge = new Judge(scene.ctdb);
  const { seen } = await scene.play(eventNamed('etcd dies'), 300);
  const longestS = Math.max(...seen.map(({ pauseS }) => pauseS));
  test.diagnostic(`longest pause ${longestS.toFixed(1)} s`);
  assert.deepEqual(judge.lines(FENCED), []);
  // A client gets an error when its address goes, and when it has waited for 60 s.
  assert.deepEqual(
    seen.flatMap(({ errors }) => errors),
    [],
  );
});
