// The packed binary on endpoints that lead to more than one store, or to a proxy: never two holders, and one line that says why.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { runAdmin } from '../support/admin-command.ts';
import { checkLock } from '../support/check-lock.ts';
import { EtcdCluster, etcdProgram } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE, releaseOrDefault } from '../support/etcd-programs.ts';
import { HelperBase } from '../support/helper-base.ts';
import { addLogins } from '../support/live-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { freePort } from '../support/ports.ts';
import { spawnTied } from '../support/processes.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

/** An etcd as it is when it is started with its defaults, and alone: all such have one cluster ID and one member ID. */
function startAlone() {
  const peer = 'http://localhost:2380';
  const args = [
    '--name=default',
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
  ];
  return start({
    args: [...args, '--initial-cluster-token=etcd-cluster', '--advertise-client-urls=http://localhost:2379'],
  });
}

/** Starts etcd's grpc-proxy before `cluster` and waits until it answers. It ends with the test file. */
async function startProxy(cluster, hostPort, args) {
  spawnTied(
    etcdProgram(cluster.release, 'etcd'),
    ['grpc-proxy', 'start', `--endpoints=${cluster.hosts}`, `--listen-addr=${hostPort}`, ...args],
    { stdio: 'ignore' },
  ).unref();
  await waitFor('the proxy answers', async () => {
    const { status } = await cluster.tryEtcdctl(['get', 'x'], { endpoints: hostPort });
    return status === 0 ? true : undefined;
  });
}

/** `check` names the proxy as a problem. */
async function isProblemOfCheck(bench) {
  const { status, findings } = await checkLock(bench);
  const verdict = findings.find(({ id }) => id === 'etcd-proxy')?.verdict;
  assert.deepEqual([verdict, status], ['problem', 2], JSON.stringify(findings, undefined, 2));
}

/** Waits until no store has a lease any more. One that was left behind would outlast the wait. */
async function nothingIsLeft(etcds) {
  for (const etcd of etcds) await waitFor('no lease is left', async () => (await etcd.leases()).length === 0);
}

const start = (options) => EtcdCluster.start({ release: LATEST_RELEASE, ...options });

/** Etcds that were never made one cluster, and a bench whose helpers know them all. */
async function startSeveral(stack, starts) {
  const etcds = (await Promise.all(starts)).map((etcd) => stack.use(etcd));
  const bench = stack.use(await LockBench.make(etcds[0], { lock_ttl: 300 }));
  const hosts = etcds.map((etcd) => etcd.hosts);
  await bench.configure({ hosts: hosts.join() });
  return { etcds, bench, hosts };
}

// The second: a slow answer sent a request to another store than the one that has the lease.
const SPLIT = ['etcd-stores', 'etcd-lease'];

const SETS = [
  ['three etcds with one cluster ID and one member ID', () => [startAlone(), startAlone(), startAlone()]],
  ['two clusters', () => [start(), start()]],
];

void describe('endpoints of several stores', { concurrency: 3 }, () => {
  for (const [what, startAll] of SETS) {
    test(`${what}: nobody gets the lock, in whichever order they are listed`, async () => {
      await using stack = new AsyncDisposableStack();
      const { etcds, bench, hosts } = await startSeveral(stack, startAll());
      for (const order of [hosts, hosts.toReversed(), hosts.slice(0, 2)]) {
        await bench.configure({ hosts: order.join() });
        await bench.refuse(...SPLIT);
      }
      await nothingIsLeft(etcds);
    });

    test(`${what}: nobody gets it when some of them are frozen`, async () => {
      await using stack = new AsyncDisposableStack();
      const { etcds, bench, hosts } = await startSeveral(stack, startAll());
      for (const frozen of etcds.length === 2 ? [[0], [1]] : [[0], [1], [1, 2]]) {
        const members = frozen.map((index) => etcds[index].member(0));
        for (const member of members) member.freeze();
        stack.defer(() => members.forEach((member) => member.thaw()));
        for (const order of etcds.length === 2 ? [hosts, hosts.toReversed()] : [hosts]) {
          await bench.configure({ hosts: order.join() });
          await bench.refuse(...SPLIT);
        }
        for (const member of members) member.thaw();
      }
    });
  }

  test('two clusters: no command takes the lock of one of them for the lock', async () => {
    await using stack = new AsyncDisposableStack();
    const { etcds, bench, hosts } = await startSeveral(stack, [start(), start()]);
    await bench.configure({ hosts: hosts[0] });
    await bench.hold();
    for (const order of [hosts, hosts.toReversed()]) {
      await bench.configure({ hosts: order.join() });
      for (const [args, shown] of [
        [['status'], /^State +unknown$/m],
        [['status', '--json'], /"state": "unknown"/],
        [['status', '--openmetrics'], /^ctdb_etcd_lock_up\S* 0$/m],
        [['release', '--force'], /^$/],
      ]) {
        const { status, stdout, stderr } = await runAdmin(args, bench.environment);
        assert.match(stdout, shown);
        assert.match(stderr, /\[etcd-stores]$/m);
        assert.equal(status, 2, args.join(' '));
      }
    }
    const watcher = spawnTied(helperProgram(), ['status', '--watch'], { env: bench.environment });
    stack.defer(() => void watcher.kill());
    assert.match(String(await once(watcher.stdout, 'data')), /\[etcd-stores]$/m);
    assert.equal((await etcds[0].keys(bench.directory)).length, 1);
  });

  test('two clusters: release refuses if a member shows this user only its status, or only the lock', async () => {
    await using stack = new AsyncDisposableStack();
    const releases = [releaseOrDefault('3.4'), LATEST_RELEASE];
    const { etcds, bench, hosts } = await startSeveral(
      stack,
      releases.map((release) => start({ release })),
    );
    for (const [etcd, login] of [
      [etcds[0], {}],
      [etcds[1], { username: 'samba', password: 'sambapw' }],
    ]) {
      await addLogins(etcd);
      // The bench looks for leftovers without a login.
      stack.defer(() => etcd.etcdctl(['auth', 'disable', '--user=root:rootpw', '--command-timeout=60s']));
      await bench.configure({ hosts: hosts.join(), ...login });
      const { status, stderr } = await runAdmin(['release', '--force'], bench.environment);
      assert.match(stderr, /\[etcd-stores]$/m);
      assert.equal(status, 2);
    }
  });

  test('a request that was sent to a second one, because the first stalled, gives nobody the lock', async () => {
    await using stack = new AsyncDisposableStack();
    const { etcds, bench, hosts } = await startSeveral(stack, [startAlone(), startAlone()]);
    const first = stack.use(await TcpProxy.start(hosts[0]));
    await bench.configure({ hosts: `${first.endpoint},${hosts[1]}` });
    // The stages of a take, by the bytes that each is the first to send. A grant begins with its TTL, 300, in protobuf.
    const [read, grant, transaction] = [bench.directory, Buffer.from('08ac0210', 'hex'), '"via":'];
    for (const stage of [read, grant, transaction]) {
      first.onBytes = (bytes) => {
        if (!bytes.includes(stage)) return;
        first.onBytes = undefined;
        first.pause('fromServer');
        setTimeout(() => first.resume(), 400); // longer than the hedge delay
      };
      await bench.refuse(...SPLIT);
      await nothingIsLeft(etcds);
    }
  });

  test('expected_cluster_id says which one is meant, and the other is not used', async () => {
    await using stack = new AsyncDisposableStack();
    const { etcds, bench, hosts } = await startSeveral(stack, [start(), start()]);
    await bench.configure({
      hosts: hosts.toReversed().join(),
      expected_cluster_id: `0x${await etcds[0].clusterId()}`,
    });
    const helper = await bench.hold();
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    assert.equal(helper.stderr, '');
    await helper.release();
  });

  test('a holder loses the lock when an endpoint that was down comes up as another store [real time]', async () => {
    await using stranger = await start();
    await using bench = await LockBench.alone({}, [], { release: LATEST_RELEASE, members: 3 });
    await bench.configure({ hosts: `${bench.cluster.hosts},${stranger.hosts}` });
    stranger.member(0).freeze();
    const holder = await bench.hold();
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    assert.equal(holder.stderr, '');
    stranger.member(0).thaw();
    await holder.exited();
    assert.match(holder.stderr, /\[etcd-stores\]$/m);
    assert.deepEqual(await bench.leftovers(), []);
  });
});

void describe("etcd's grpc-proxy", { concurrency: 2 }, () => {
  for (const members of [1, 3]) {
    for (const [how, advertised] of [
      // By its default it advertises port 23790, where it ends itself when it does not listen there.
      ['that advertises itself', (hostPort) => hostPort],
      ['that advertises nothing', () => ''],
    ]) {
      test(`before ${members} members, ${how}, is refused before the 0`, async () => {
        await using bench = await LockBench.alone({}, [], { release: LATEST_RELEASE, members });
        const hosts = `127.0.0.1:${await freePort()}`;
        await startProxy(bench.cluster, hosts, [`--advertise-client-url=${advertised(hosts)}`]);
        await bench.configure({ hosts });
        for (let count = 0; count < 2; count += 1) await bench.refuse('etcd-proxy');
        await isProblemOfCheck(bench);
        if (members > 1) {
          // A holder does not use a proxy among the members.
          await bench.configure({ hosts: `${bench.cluster.hosts},${hosts}` });
          await isProblemOfCheck(bench);
          await (await bench.hold()).release();
        }
        assert.deepEqual(await bench.leftovers(), []);
      });
    }
  }

  test('before members with logins: 3', async () => {
    await using cluster = await start({ members: 3 });
    const hosts = `127.0.0.1:${await freePort()}`;
    const login = { username: 'samba', password: 'sambapw' };
    await using base = await HelperBase.make({ hosts, netbios_name: 'PROXY', ...login });
    await startProxy(cluster, hosts, ['--advertise-client-url=']);
    await addLogins(cluster);
    for (let count = 0; count < 3; count += 1) await base.refuse('etcd-proxy');
  });

  test('with a namespace, at any place in hosts: 3, and a problem of check', async () => {
    // With more members the helper would wait only 250 ms for the proxy.
    await using bench = await LockBench.alone({}, [], { release: LATEST_RELEASE });
    const proxyHost = `127.0.0.1:${await freePort()}`;
    await startProxy(bench.cluster, proxyHost, ['--advertise-client-url=', '--namespace=team/']);
    const hosts = bench.cluster.hosts.split(',');
    for (let place = 0; place <= hosts.length; place += 1) {
      await bench.configure({ hosts: hosts.toSpliced(place, 0, proxyHost).join() });
      await bench.refuse(...SPLIT, 'etcd-proxy');
      await isProblemOfCheck(bench);
    }
    assert.deepEqual(await bench.leftovers(), []);
  });
});
