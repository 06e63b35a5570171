// What `release` does and refuses, by the packed binary on real members.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { runAdmin, runOnTerminal } from '../support/admin-command.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { spawnTied } from '../support/processes.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

void describe('release, on three members', () => {
  const cluster = EtcdCluster.forSuite({ release: '3.5-trixie', members: 3 });

  test('--force deletes the key that was shown, and the holder exits and logs who did it', async () => {
    await using bench = await LockBench.make(cluster);
    const holder = await bench.hold();
    const [key] = await cluster.keys(bench.directory);
    const { status, stdout, stderr } = await runAdmin(['release', '--force'], {
      ...bench.environment,
      USER: 'root',
      SUDO_USER: 'alice',
    });
    assert.deepEqual([status, stderr], [0, '']);
    assert.match(stdout, new RegExp(`^Holder    \\S+, pid ${holder.pid}$`, 'm'));
    assert.match(stdout, new RegExp(`^Released: deleted ${key?.key ?? ''} in revision \\d+$`, 'm'));
    assert.equal((await holder.exited()).status, 4);
    assert.match(holder.stderr, /^.*release by "alice on \S+ at \S+Z".*\[lost-key]\n$/);
    assert.deepEqual(await bench.leftovers(), []);
    const again = await runAdmin(['release', '--force'], bench.environment);
    const free = `Nobody holds /_locks/_ctdb/${bench.name} in etcd v3, nothing to release\n`;
    assert.deepEqual([again.status, again.stdout], [1, free]);
  });

  test('--dead leaves a holder that lives or stalls, even with --force, and frees the lock of a killed one', async () => {
    await using bench = await LockBench.make(cluster, { lock_ttl: 60 });
    const holder = await bench.hold();
    const release = async (...more) => [
      (await runAdmin(['release', '--dead', ...more], bench.environment)).status,
      (await cluster.keys(bench.directory)).length,
    ];
    assert.deepEqual(await release(), [1, 1]);
    process.kill(holder.pid, 'SIGSTOP');
    assert.deepEqual(await release('--force'), [1, 1]);
    process.kill(holder.pid, 'SIGKILL');
    await holder.exited();

    // A clone of this machine has the same boot ID, and its process can live.
    const [{ key, value, leaseHex }] = await cluster.keys(bench.directory);
    const put = (text) => cluster.etcdctl(['put', `--lease=${leaseHex}`, key, text]);
    for (const foreign of [JSON.stringify({ ...JSON.parse(value), host: 'clone' }), 'another program']) {
      await put(foreign);
      assert.deepEqual(await release(), [1, 1]);
    }
    await put(value);
    assert.deepEqual(await release(), [0, 0]);
    assert.deepEqual(await release(), [1, 0]);
    await cluster.etcdctl(['lease', 'revoke', leaseHex]);
  });

  for (const [done, hold] of [
    ['written', (bench) => bench.hold()],
    ['deleted', (bench) => cluster.etcdctl(['put', `${bench.directory}1`, ''])],
  ])
    test(`a slow member that has ${done} the key is believed, although the call fails on the next one`, async () => {
      await using proxy = await TcpProxy.start(cluster.member(0).endpoint);
      await using bench = await LockBench.make(cluster, {
        hosts: `${proxy.endpoint},${cluster.member(1).endpoint}`,
      });
      await hold(bench);
      const { status, shown } = await runOnTerminal(['release'], bench.environment, async (seen) => {
        await seen(/\[y\/N\]/);
        proxy.pause('fromServer');
        return 'y\n';
      });
      proxy.resume();
      assert.match(shown, done === 'written' ? /Released|Gone/ : /Gone/);
      assert.deepEqual([status, await cluster.keys(bench.directory)], [0, []]);
    });

  test('--force deletes nothing after Ctrl-C, when etcd answers again', async () => {
    await using proxy = await TcpProxy.start(cluster.member(0).endpoint);
    await using bench = await LockBench.make(cluster);
    const holder = await bench.hold();
    await bench.configure({ hosts: proxy.endpoint });
    proxy.pause('fromServer');
    const command = spawnTied(helperProgram(), ['release', '--force'], { env: bench.environment });
    await waitFor('it asks', () => proxy.relayed.toServer > 0);
    command.kill('SIGINT');
    proxy.resume();
    assert.deepEqual(await once(command, 'exit'), [1, null]);
    assert.equal((await cluster.keys(bench.directory)).length, 1);
    await holder.release();
  });

  test('a full database, which refuses the name of the user, does not prevent the release', async () => {
    await using bench = await LockBench.make(cluster);
    const holder = await bench.hold();
    const alarm = (action) =>
      fetch(`http://${cluster.member(0).endpoint}/v3/maintenance/alarm`, {
        method: 'POST',
        body: JSON.stringify({ action, memberID: 0, alarm: 'NOSPACE' }),
      });
    await alarm('ACTIVATE');
    const { status } = await runAdmin(['release', '--force'], { ...bench.environment, SUDO_USER: 'alice' });
    await alarm('DEACTIVATE');
    assert.deepEqual([status, (await holder.exited()).status], [0, 4]);
    assert.doesNotMatch(holder.stderr, /alice/);
  });

  test('without a terminal and without --force nothing is released', async () => {
    await using bench = await LockBench.make(cluster);
    const holder = await bench.hold();
    const { status, stderr } = await runAdmin(['release'], bench.environment);
    assert.equal(status, 1);
    assert.equal(stderr, 'Nothing released: there is no terminal to ask on, use --force\n');
    assert.equal((await cluster.keys(bench.directory)).length, 1);
    await holder.release();
  });

  for (const [typed, isReleased] of [
    ['yes\n', true],
    ['n\n', false],
    ['\n', false],
    ['\u0004', false],
  ]) {
    test(`on a terminal, ${JSON.stringify(typed)} ${isReleased ? 'releases' : 'leaves the holder alone'}`, async () => {
      await using bench = await LockBench.make(cluster);
      const holder = await bench.hold();
      const { status, shown } = await runOnTerminal(['release'], bench.environment, typed);
      assert.match(shown, /Take the lock away from this holder\? CTDB then holds an election \[y\/N\] /);
      assert.equal(status, isReleased ? 0 : 1, shown);
      assert.equal(/Nothing released\r?\n/.test(shown), !isReleased);
      assert.equal((await cluster.keys(bench.directory)).length, isReleased ? 0 : 1);
      if (isReleased) await holder.exited();
      else await holder.release();
    });
  }

  test('a holder that came while the question stood is left alone', async () => {
    await using bench = await LockBench.make(cluster);
    await cluster.etcdctl(['put', `${bench.directory}1`, '']);
    // The terminal is asked only after the key was shown; what is typed comes after the change.
    const { status, shown } = await runOnTerminal(['release'], bench.environment, async (seen) => {
      await seen(/\[y\/N\]/);
      await cluster.etcdctl(['put', `${bench.directory}1`, 'rewritten']);
      return 'y\n';
    });
    assert.equal(status, 1);
    assert.match(shown, /Nothing released.*: its key was written again in the meantime/);
    const [key] = await cluster.keys(bench.directory);
    assert.equal(key?.value, 'rewritten');
    await cluster.etcdctl(['del', `${bench.directory}1`]);
  });
});
