// `release` beside a contender that asks all the time: the claims of the old and the new holder never overlap.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { runAdmin, runOnTerminal } from '../support/admin-command.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { spawnTied } from '../support/processes.ts';
import { assertWithin } from '../support/real-time.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

const PATIENCE = { withinMs: 60_000, everyMs: 100 };

// With this lease, a busy machine has the time to act between "overdue" and the holder's deadline.
const LONG = { lock_ttl: 20 };

/** A holder behind a proxy. The command and the contenders reach etcd directly. */
async function makeScene(cluster, settings = {}) {
  await using stack = new AsyncDisposableStack();
  const proxy = stack.use(await TcpProxy.start(cluster.member(0).endpoint));
  const bench = stack.use(await LockBench.make(cluster, settings));
  await bench.configure({ hosts: proxy.endpoint });
  const holder = await bench.hold();
  await bench.configure();
  const { leaseHex } = await bench.key();
  const parts = stack.move();
  return {
    proxy,
    bench,
    holder,
    leaseHex,
    overdue: () =>
      waitFor(
        'the lease is overdue',
        async () => /overdue/.test((await runAdmin(['status'], bench.environment)).stdout),
        PATIENCE,
      ),
    /** Starts `release --force`. */
    release() {
      const child = spawnTied(helperProgram(), ['release', '--force'], {
        env: bench.environment,
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      parts.defer(() => child.kill('SIGKILL'));
      let output = '';
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
      const ended = once(child, 'close').then(([status]) => ({ status, output }));
      const isWaiting = () => /Waiting/.test(output) || child.exitCode !== null;
      return { child, ended, waits: () => waitFor('release waits', isWaiting, PATIENCE) };
    },
    /** Resolves to the next holder, and fails if the old one has claimed the lock beside it. */
    async succeed(first) {
      const next = await waitFor(
        'another helper holds the lock',
        async () => {
          const helper = first?.bytes === '0' ? first : await bench.ask();
          return helper.bytes === '0' && helper;
        },
        { ...PATIENCE, everyMs: 10 },
      );
      const overlapMs = (await holder.endOfFile(PATIENCE.withinMs)) - next.answeredAtMs;
      assertWithin(0, overlapMs, 'For that long, two helpers claimed the lock');
      return next;
    },
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

/** Another host's holder is never certainly dead. The helpers and the command would otherwise see this one exit. */
async function moveToOtherHost(cluster, { bench, leaseHex }) {
  const { key, value } = await bench.key();
  await cluster.etcdctl(['put', `--lease=${leaseHex}`, key, JSON.stringify({ ...value, host: 'other' })]);
}

function assertEnded({ status, output }, pattern) {
  assert.match(output, pattern);
  assert.equal(status, 0, output);
}

void describe('release never makes two claims [real time]', () => {
  const cluster = EtcdCluster.forSuite({ release: '3.5-trixie', members: 3 });

  test('it says that the lease of a holder that is cut off is overdue, and waits for its end', async () => {
    await using scene = await makeScene(cluster);
    await moveToOtherHost(cluster, scene);
    scene.proxy.blackHole();
    await scene.overdue();
    const { ended } = scene.release();
    const next = await scene.succeed();
    assertEnded(await ended, /^Lease .*overdue$[^]*overdue[^]*^Gone/m);
    assert.equal((await scene.bench.key()).value.pid, next.pid);
  });

  test('it waits for a holder that was cut off a moment ago, and is not overdue yet', async () => {
    await using scene = await makeScene(cluster);
    await moveToOtherHost(cluster, scene);
    await scene.bench.renewed();
    scene.proxy.blackHole();
    const { ended } = scene.release();
    await scene.succeed();
    assertEnded(await ended, /overdue[^]*^Gone/m);
  });

  test('it waits for a holder that was cut off while the question stood', async () => {
    await using scene = await makeScene(cluster);
    let succeeded;
    const { status, shown } = await runOnTerminal(['release'], scene.bench.environment, async (seen) => {
      await seen(/\[y\/N\]/);
      scene.proxy.blackHole();
      await scene.overdue();
      succeeded = scene.succeed().catch((error) => error);
      return 'y\n';
    });
    const next = await succeeded;
    if (next instanceof Error) throw next;
    assertEnded({ status, output: shown }, /\[y\/N\][^]*overdue/);
  });

  test('it takes a raft election, which restarts the lease, for no renewal', async () => {
    await using scene = await makeScene(cluster, LONG);
    scene.proxy.blackHole();
    await scene.overdue();
    const { ended, waits } = scene.release();
    await waits();
    const list = await cluster.etcdctl(['member', 'list']);
    const { name } = cluster.member(((await cluster.leaderIndex()) + 1) % 3);
    await cluster.etcdctl(['move-leader', new RegExp(`^(\\w+), started, ${name},`, 'm').exec(list)[1]]);
    await scene.succeed();
    assertEnded(await ended, /^(Gone|Released)/m);
  });

  // With the second interval, the time left never changes.
  for (const refresh of [2, 0.5])
    test(`it releases a holder that renews every ${refresh} s`, async () => {
      await using scene = await makeScene(cluster, { refresh });
      const [ended] = await Promise.all([scene.release().ended, scene.succeed()]);
      assertEnded(ended, /^Released/m);
      assert.doesNotMatch(ended.output, /overdue/);
    });

  test('it does not wait for the overdue lease of a dead holder', async () => {
    await using scene = await makeScene(cluster, { lock_ttl: 60 });
    scene.holder.signal('SIGKILL');
    await scene.overdue();
    const ended = await scene.release().ended;
    assertEnded(ended, /^Released/m);
    assert.doesNotMatch(ended.output, /Waiting/);
    await scene.succeed();
  });

  for (const [fault, begin, end] of [
    ['silence', (proxy) => proxy.blackHole(), (proxy) => proxy.resume()],
    ['refused connections', (proxy) => proxy.refuse().then(() => proxy.cut()), (proxy) => proxy.accept()],
  ])
    test(`it releases a holder that comes back during the wait, after ${fault}`, async () => {
      await using scene = await makeScene(cluster, LONG);
      await begin(scene.proxy);
      await scene.overdue();
      const { ended, waits } = scene.release();
      await waits();
      // The holder stays cut off for as long as one contender asks.
      const first = await scene.bench.ask();
      await end(scene.proxy);
      await scene.succeed(first);
      assertEnded(await ended, /overdue[^]*^Released/m);
      assert.match(scene.holder.stderr, /release by .*\[lost-key]$/m);
    });

  test('it leaves alone a holder that has taken the lock during the wait', async () => {
    await using scene = await makeScene(cluster, LONG);
    await moveToOtherHost(cluster, scene);
    scene.holder.signal('SIGKILL');
    const { child, ended, waits } = scene.release();
    await waits();
    child.kill('SIGSTOP');
    await cluster.etcdctl(['lease', 'revoke', scene.leaseHex]);
    const next = await scene.succeed();
    child.kill('SIGCONT');
    assertEnded(await ended, new RegExp(`^Gone.*pid ${next.pid}`, 'm'));
    assert.equal((await scene.bench.key()).value.pid, next.pid);
  });

  for (const [cause, stop, lock_ttl, expected] of [
    ['Ctrl-C', (child) => child.kill('SIGINT'), 60, 1],
    ['a failure of etcd that lasts', (_, way) => way.blackHole(), 15, 2],
  ])
    test(`${cause} ends the wait with status ${expected}`, async () => {
      await using scene = await makeScene(cluster, { lock_ttl });
      await using way = await TcpProxy.start(cluster.member(1).endpoint);
      await scene.bench.configure({ hosts: way.endpoint });
      const before = await cluster.keys(scene.bench.directory);
      scene.proxy.blackHole();
      const { child, ended, waits } = scene.release();
      await waits();
      stop(child, way);
      const { status, output } = await ended;
      assert.equal(status, expected, output);
      // The command gives etcd a whole TTL, in which the lease expires.
      if (expected === 1) assert.deepEqual(await cluster.keys(scene.bench.directory), before);
      else
        assert.equal(
          output.split(way.endpoint).length - 1,
          2,
          'the failure is told when it begins, and at the end',
        );
    });
});
