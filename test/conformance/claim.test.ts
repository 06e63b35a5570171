// When a claim begins and ends for CTDB, with each form of stdin and stdout that it gives a helper.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { openFilesOf } from '../../src/process/process-table.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { CHANNELS } from '../support/mutex-parent.ts';
import { inOwnMounts, inPidNamespace } from '../support/namespaces.ts';
import { childrenOf } from '../support/processes.ts';
import { assertWithin, AT_ONCE_MS } from '../support/real-time.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

// A helper of ctdbd starts the fence. Here that ends with the test, and can reach no process or socket of the machine.
const AS_INIT = [...inPidNamespace('asInit'), ...inOwnMounts('mount -t tmpfs none /run')];

const descendantsOf = (pid) => childrenOf(pid).flatMap((child) => [child, ...descendantsOf(child)]);

function claims(makeBench) {
  const cluster = EtcdCluster.forSuite();

  for (const [what, env] of [
    ['', {}],
    [', also after the restart without NODE_* variables', { NODE_ENV: 'production' }],
  ])
    test(`ends at once after SIGTERM while etcd is silent${what} [real time]`, async (t) => {
      await using proxy = await TcpProxy.start(cluster.hosts);
      await using bench = await makeBench(cluster, { hosts: proxy.endpoint });
      const holder = await bench.hold({ env });
      proxy.blackHole();
      holder.signal('SIGTERM');
      const tookMs = (await holder.endOfFile()) - holder.signalledAtMs;
      t.diagnostic(`end of file after ${tookMs.toFixed()} ms`);
      assertWithin(AT_ONCE_MS, tookMs);
    });

  test('has ended when the next helper takes the lock of a holder that stalls in its release [real time]', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    await using bench = await makeBench(cluster, { hosts: proxy.endpoint });
    const first = await bench.hold();
    // etcd gets the revoke, and the holder waits for the answer.
    proxy.pause('fromServer');
    first.signal('SIGTERM');
    await waitFor('the key is gone', async () => (await bench.key()) === undefined);
    first.signal('SIGSTOP');
    await bench.configure({ hosts: cluster.hosts });
    await bench.hold();
    assert.equal(first.exit, undefined, 'it has exited before it was stalled');
    assert.notEqual(first.endOfFileAtMs, undefined, 'two claims');
  });

  test('begins when ctdbd is PID 1, and neither the watchdog nor the fence can keep it open', async () => {
    await using bench = await makeBench(cluster, {}, AS_INIT);
    const holder = await bench.hold({ parentName: 'ctdbd' });
    const [ctdbd] = childrenOf(bench.parent.pid);
    const [helper] = childrenOf(ctdbd);
    // The helper, its watchdog, the fence and its shell.
    await waitFor('all run', () => descendantsOf(ctdbd).length >= 4);
    const open = descendantsOf(ctdbd).flatMap(openFilesOf);
    assert.deepEqual(
      open.filter(({ target }) => target === holder.answerPipe).map(({ path }) => path),
      [`/proc/${helper}/fd/1`],
    );
    assert.equal(open.find(({ path }) => path === `/proc/${helper}/fd/0`)?.target, '/dev/null');
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual([holder.bytes, await bench.leftovers()], ['0', []]);
  });

  // As for an orphan of the recovery daemon that ctdbd has adopted.
  test('does not begin when ctdbd is PID 1 and nobody has the other end', async () => {
    await using bench = await makeBench(cluster, {}, AS_INIT);
    const helper = await bench.run({ parentName: 'ctdbd', closeAnswer: true });
    await helper.exited();
    assert.match(helper.stderr, /\[take-pid1\]$/m);
  });
}

for (const channel of CHANNELS)
  void describe(`with a ${channel}, the claim`, () => claims(LockBench.through(channel)));

// As for an orphan that init has adopted while a child of the dead ctdbd has the socket. It would hold the lock for ever.
test('with a socket whose other end is open, no claim begins below another PID 1 than ctdbd', async () => {
  await using bench = await LockBench.alone({}, AS_INIT);
  bench.channel = 'socket';
  await bench.refuse('take-pid1');
});
