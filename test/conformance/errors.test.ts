import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { freePort } from '../support/ports.ts';
import { run } from '../support/processes.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { inPidNamespace, lacks } from '../support/namespaces.ts';
import { ANSWER_MS, assertWithin } from '../support/real-time.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';

/** The helper, run without CTDB's SIGTERM, answered 3, said one line and exited with 3. */
async function failed(bench, options = {}) {
  const helper = await bench.run({ ...options, autoTerm: false });
  const answer = await helper.answer();
  assert.equal(answer, '3', helper.stderr);
  const exit = await helper.exited();
  assert.equal(exit.status, 3, JSON.stringify(exit));
  assert.equal(helper.bytes, '3');
  const [line, ...more] = helper.stderrLines;
  assert.deepEqual(more, [], 'one line and no more');
  assert.ok(line !== undefined && line !== '' && Buffer.byteLength(line) < 1_000, line);
  return helper;
}

void describe('an error', () => {
  const cluster = EtcdCluster.forSuite();

  for (const args of [['--no-such-option'], ['-x'], ['surplus'], ['-c'], ['--config']]) {
    test(`${args.join(' ')}: usage on stderr, byte 3, status 2`, async () => {
      await using bench = await LockBench.make(cluster);
      const helper = await bench.run({ args, autoTerm: false });
      assert.equal(await helper.answer(), '3');
      assert.equal((await helper.exited()).status, 2);
      assert.equal(helper.bytes, '3');
      assert.match(helper.stderr, /ctdb_etcd_lock .* \[cli-usage\]$/m);
      for (const line of helper.stderrLines) assert.ok(Buffer.byteLength(line) < 1_000);
      assert.deepEqual(await bench.leftovers(), []);
    });
  }

  test('--help and --version answer a person and not CTDB', async () => {
    const help = await run(helperProgram(), ['--help']);
    assert.deepEqual([help.status, help.stderr], [0, '']);
    assert.match(help.stdout, /--config/);
    const version = await run(helperProgram(), ['--version']);
    assert.deepEqual([version.status, version.stderr], [0, '']);
    assert.match(version.stdout, /ctdb_etcd_lock \d+\.\d+\.\d+/);
  });

  test('a mistake in the config is named with its file and line', async () => {
    await using bench = await LockBench.make(cluster);
    await writeFile(bench.configFile, '\n\nlock_ttl = soon\n');
    const { stderr: text } = await failed(bench);
    for (const value of [bench.configFile, 'line 3', 'lock_ttl', '"soon"'])
      assert.ok(text.includes(value), text);
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('in the config: the file that -c names is missing', async () => {
    await using bench = await LockBench.make(cluster);
    const { stderr: text } = await failed(bench, { args: ['-c', '/nonexistent/etcd'] });
    assert.ok(text.includes('/nonexistent/etcd'), text);
  });

  test('the line is there although CTDB’s SIGTERM follows the byte at once', async () => {
    await using bench = await LockBench.make(cluster, { lock_ttl: 'soon' });
    for (let round = 0; round < 10; round += 1) {
      const helper = await bench.run();
      assert.equal(await helper.answer(), '3');
      assert.equal((await helper.exited()).signal, undefined, 'it has not crashed');
      assert.equal(helper.stderrLines.length, 1, `round ${round}`);
      assert.match(helper.stderr, /lock_ttl/);
    }
  });

  test('an unknown key is a warning that names the nearest known one, and the lock is taken', async () => {
    await using bench = await LockBench.make(cluster, { lock_tll: 9 });
    const helper = await bench.hold();
    await helper.release();
    assert.equal(helper.stderrLines.length, 1);
    assert.match(helper.stderrLines[0] ?? '', /lock_tll.*lock_ttl/);
  });

  test(
    'the parent has died before the helper looks, and PID 1 has adopted it',
    { skip: lacks('pid') },
    async () => {
      await using bench = await LockBench.make(cluster);
      const [command = '', ...args] = inPidNamespace('asInit');
      // PID 1 is the outer shell. The orphan becomes the helper only when its parent has ended, and cat reads the answer.
      const orphan = 'until grep -qx "PPid:.1" /proc/$$/status; do sleep 0.05; done; exec "$@"';
      const script = '( sh -c "$0" sh "$@" & ) | cat; wait';
      const words = [...args, 'sh', '-c', script, orphan, helperProgram(), '-c', bench.configFile];
      const { stdout, stderr } = await run(command, words);
      assert.equal(stdout, '3');
      assert.match(stderr, /PID 1.* \[take-pid1\]$/m);
      assert.deepEqual(await bench.leftovers(), []);
    },
  );
});

// Each mostly waits.
void describe('an error that takes its time [real time]', { concurrency: 3 }, () => {
  const cluster = EtcdCluster.forSuite();

  /** Resolves to the line. */
  async function failedInTime(bench, options) {
    const helper = await failed(bench, options);
    assertWithin(ANSWER_MS, helper.tookMs);
    return helper.stderr;
  }

  test('no lock name: neither netbios_name nor testparm', async () => {
    await using bench = await LockBench.make(cluster, { netbios_name: undefined });
    const text = await failedInTime(bench);
    assert.match(text, /netbios_name/);
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('no lock name: testparm hangs', async () => {
    await using bench = await LockBench.make(cluster, { netbios_name: undefined });
    const bin = await bench.script('testparm', 'exec sleep 60');
    const text = await failedInTime(bench, { env: { PATH: `${bin}:${bench.environment.PATH}` } });
    assert.match(text, /netbios_name/);
  });

  test('nobody listens on any endpoint', async () => {
    const hosts = `127.0.0.1:${await freePort()},127.0.0.1:${await freePort()}`;
    await using bench = await LockBench.make(cluster, { hosts });
    const text = await failedInTime(bench);
    for (const host of hosts.split(',')) assert.ok(text.includes(host), text);
  });

  test('an endpoint that accepts connections and never says a word', async () => {
    await using proxy = await TcpProxy.start(cluster.member(0).endpoint);
    proxy.blackHole();
    await using bench = await LockBench.make(cluster, { hosts: proxy.endpoint });
    const text = await failedInTime(bench);
    assert.ok(text.includes(proxy.endpoint), text);
    proxy.resume();
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('etcd is frozen', async () => {
    await using frozen = await EtcdCluster.start({ members: 3 });
    await using bench = await LockBench.make(frozen);
    for (const member of frozen.members) member.freeze();
    await failedInTime(bench);
    for (const member of frozen.members) member.thaw();
  });

  test('a host name that does not resolve', async () => {
    await using bench = await LockBench.make(cluster, { hosts: 'no-such-host.invalid' });
    const text = await failedInTime(bench);
    assert.match(text, /no-such-host\.invalid/);
  });
});
