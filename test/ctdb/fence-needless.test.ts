// A needless fence is a fault too. The tests of elections, recoveries and etcd's troubles also fail on one (`Judge`).
import assert from 'node:assert/strict';
import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import { childrenOf, processState, spawnTied } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { Bed, SHORT, startEtcd } from './support/bed.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { eventNamed } from './support/events.ts';
import { Judge } from './support/judge.ts';
import { sendSignal } from './support/node.ts';
import { BANNED, FENCED } from './support/partition.ts';
import { Scene } from './support/scene.ts';

const long = SHORT ? () => undefined : it;

/** The running fences of a node, without the shell that waits beside a holder. */
const fencesOn = (node) => node.processes().filter(({ command }) => command.startsWith(`${HELPER} --fence`));

const zombiesBelow = (pid) => (processState(pid) === 'Z' ? [pid] : childrenOf(pid).flatMap(zombiesBelow));

void describe('no healthy node is fenced', () => {
  let scene;
  let ctdb;
  let judge;

  before(async () => {
    const etcd = await startEtcd();
    // With -vv each fence logs its verdicts.
    ctdb = await CtdbCluster.boot({ etcd, lockArguments: '-vv', tunables: { RerecoveryTimeout: 1 } });
    scene = new Scene(new Bed(etcd, ctdb), () => 0);
    for (const { plan } of ctdb.nodes) await appendFile(join(plan.directory, 'etc/nodes'), '#10.66.250.1\n');
  });
  after(() => scene[Symbol.asyncDispose]());
  beforeEach(() => (judge = new Judge(ctdb)));
  afterEach(async () => {
    await scene.calm();
    await waitFor('all fences have exited', () => ctdb.nodes.flatMap(fencesOn).length === 0, {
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

  async function withoutEtcd() {
    for (const member of scene.etcd.members) member.freeze();
    try {
      const hasFailedTwice = (node) => node.log.grep(/^Unable to take/, judge.since(node)).length >= 2;
      await waitFor('elections fail', () => ctdb.nodes.every(hasFailedTwice), {
        withinMs: 60_000,
        everyMs: 250,
      });
      for (const node of ctdb.nodes) {
        await judge.awaitLine(/^Fence: safe.*unreachable/, [node]);
        await waitFor('one fence watches', () => fencesOn(node).length === 1);
      }
    } finally {
      for (const member of scene.etcd.members) member.thaw();
    }
  }

  void it('by an outage of etcd, with a deleted entry in the nodes file', withoutEtcd);

  long('by an outage of etcd on a busy machine', async () => {
    const loops = Array.from({ length: 8 * availableParallelism() }, () =>
      // A session each, because the kernel can share the processors among sessions.
      spawnTied('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore', detached: true }),
    );
    try {
      await withoutEtcd();
    } finally {
      for (const loop of loops) loop.kill('SIGKILL');
    }
  });

  void it('while a node is down, by an election, the lock check, or a helper that is run by hand', async () => {
    const { leader, other, third } = scene;
    await third.ctdb('shutdown');
    await ctdb.allOk([leader, other]);
    await other.cut('etcd');
    assert.equal((await other.run(HELPER, ['-vv'])).stdout, '3');
    assert.deepEqual(fencesOn(other), []);
    await other.reconnect('etcd');
    sendSignal(leader.holder().pid, 'SIGTERM');
    await judge.awaitLine(/^Fence: has-leader/, [leader]);
    await third.startCtdb();
  });

  for (const name of [
    'leader dies',
    'leader dies while raft leader dies',
    'leader may not lead',
    'helper is upgraded',
  ])
    long(`when: ${name}`, () => scene.play(eventNamed(name), 0));

  long('when the recovery daemon of the leader dies, which leaves a line', async () => {
    sendSignal(scene.leader.recoverd().pid, 'SIGKILL');
    await judge.awaitLine(/\[lost-parent\]$/, [scene.leader]);
    await judge.awaitLine(/^Took cluster lock/);
    await judge.awaitLine(/^monitor_cluster starting/, [scene.leader]);
  });

  void it("and an administrator's ban is not shortened", async () => {
    const { leader } = scene;
    const holder = leader.holder();
    const shell = leader.processes().find(({ command }) => command.includes('ctdb_etcd_lock-fence'));
    await leader.cut('nodes', 'etcd');
    await leader.run('ctdb', ['-T', '1', 'ban', '600']);
    sendSignal(holder.pid, 'SIGKILL');
    await waitFor('the fence has run', () => !leader.processes().some(({ pid }) => pid === shell.pid));
    assert.deepEqual(judge.lines(BANNED), [`node ${leader.pnn}: Banning this node for 600 seconds`]);
    await leader.reconnect('nodes', 'etcd');
  });
});

long(
  'a ctdbd that is PID 1, with its own CTDB_BASE and CTDB_SOCKET, is fenced, and no other on its host',
  async () => {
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
      waitFor('a line', () => pattern.test(log), { withinMs: 60_000, everyMs: 250 }).catch(() =>
        assert.match(log, pattern),
      );
    await logs(/as PID: 1$[^]*Recovery has finished/m);

    await node.cut('etcd');
    await logs(/\[fence-no-etcd\][^]*Banning timed out/);
    await node.reconnect('etcd');
    await logs(/Banning timed out[^]*Recovery has finished/);
    assert.deepEqual([...judge.lines(FENCED), ...judge.lines(BANNED)], []);
    await waitFor('ctdbd has reaped the fence', () => zombiesBelow(second.pid).length === 0);
  },
);

long('with RecoveryDropAllIPs raised, clients work through 5 minutes without etcd', async (test) => {
  await using scene = await Scene.make({ files: true, tunables: { RecoveryDropAllIPs: 86_400 } });
  const judge = new Judge(scene.ctdb);
  const { seen } = await scene.play(eventNamed('etcd dies'), 300);
  const longestS = Math.max(...seen.map(({ pauseS }) => pauseS));
  test.diagnostic(`longest pause ${longestS.toFixed(1)} s`);
  assert.deepEqual(judge.lines(FENCED), []);
  assert.ok(longestS < 2, `a pause of ${longestS} s`);
});
