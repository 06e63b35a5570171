// What each further -v adds. secrets.test.ts shows what no level says, and streams.test.ts that a full pipe delays nothing.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { addLogins, counterOf } from '../support/live-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { inOwnNetwork } from '../support/namespaces.ts';
import { freePort } from '../support/ports.ts';
import { withoutSlowness } from '../support/real-time.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

const linesOf = (helper, id) => helper.stderrLines.filter((line) => line.endsWith(`[${id}]`));

const callsOf = (helper) =>
  linesOf(helper, 'info-call').map((line) => {
    const [, name, member, outcome, ms] = /(\S+) to (\S+): (.+), ([\d.]+) ms/.exec(line);
    return { name, member, outcome, ms: Number(ms) };
  });

async function takeAndRelease(bench, ...args) {
  const holder = await bench.hold({ args });
  await holder.release();
  return holder;
}

/** Whatever the answer is. */
async function runToEnd(bench, options) {
  const helper = await bench.run(options);
  if ((await helper.answer()) === '0') helper.signal();
  await helper.exited();
  return helper;
}

const withTestparm = async (bench, body) => ({
  PATH: `${await bench.script('testparm', body)}:${bench.environment.PATH}`,
});

void describe('verbosity', () => {
  const cluster = EtcdCluster.forSuite();

  test('each v adds lines to a healthy run', async () => {
    await using bench = await LockBench.make(cluster);
    assert.equal(withoutSlowness((await takeAndRelease(bench)).stderr), '');
    const ids = ['info-took', 'info-config', 'info-call'];
    for (const level of [1, 2, 3]) {
      const holder = await takeAndRelease(bench, `-${'v'.repeat(level)}`);
      assert.deepEqual(
        ids.filter((id) => linesOf(holder, id).length > 0),
        ids.slice(0, level),
      );
    }
  });

  test('-vv names the file, the times, the endpoints and the directory', async () => {
    const secure = `127.0.0.1:${await freePort()}`;
    const hosts = `${cluster.hosts}, https://${secure}`;
    await using bench = await LockBench.make(cluster, { hosts, lock_ttl: 21, refresh: 3.5 });
    const said = linesOf(await runToEnd(bench, { args: ['-vv'] }), 'info-config').join('\n');
    const endpoints = [`${cluster.hosts} without TLS`, `${secure} with TLS`];
    for (const fact of [bench.configFile, 'lock_ttl 21', 'refresh 3.5', ...endpoints, bench.directory])
      assert.ok(said.includes(fact), `${fact} in ${said}`);
  });

  for (const [source, name, args] of [
    ['netbios_name', 'LOUD', []],
    ['--name', undefined, ['--name', 'LOUD']],
    ['--directory', undefined, ['--directory', '/_locks/_ctdb/LOUD']],
    ['smb.conf', undefined, []],
  ])
    test(`-vv says that the name is from ${source}`, async () => {
      await using bench = await LockBench.make(cluster, { netbios_name: name });
      const env = await withTestparm(bench, "echo 'doing parameter netbios name = LOUD' >&2; echo LOUD");
      const { stderr } = await runToEnd(bench, { args: ['-vv', ...args], env });
      assert.match(stderr, RegExp(`/LOUD/.* ${source} \\[info-config]`));
    });

  test('-vv says that there is no file, also if the lock then has no name', async () => {
    // The default endpoint must not be this machine's.
    await using bench = await LockBench.make(cluster, {}, inOwnNetwork('true'));
    await rm(bench.configFile);
    const helper = await runToEnd(bench, { args: ['-vv'], env: await withTestparm(bench, 'exit 1') });
    assert.equal(helper.bytes, '3');
    assert.match(linesOf(helper, 'info-config').join(), /No config file.*127\.0\.0\.1:2379/);
  });

  test('-vvv has as many lines for each call as etcd has counted [real time]', async () => {
    await using bench = await LockBench.alone({ username: 'samba', password: 'sambapw' });
    await addLogins(bench.cluster);
    const started = (label) => counterOf(bench.cluster, 'grpc_server_started_total', label);
    const before = await started();
    const holder = await bench.hold({ args: ['-vvv'] });
    await waitFor('a renewal', () => linesOf(holder, 'info-renewed').length > 0);
    await holder.release();
    const calls = callsOf(holder);
    const count = (wanted) => calls.filter(({ name }) => name === wanted).length;
    assert.equal(calls.length - count('v2-get'), (await started()) - before, holder.stderr);
    for (const name of ['authenticate', 'range', 'v2-get', 'grant', 'txn', 'watch', 'keepalive', 'revoke'])
      assert.ok(count(name) > 0, name);
    assert.deepEqual(new Set(calls.map(({ member }) => member)), new Set([bench.cluster.hosts]));
  });

  test('-vvv tells a member that refuses from a silent one, and from one that answers [real time]', async () => {
    await using silent = await TcpProxy.start(cluster.hosts);
    silent.blackHole();
    const members = [`127.0.0.1:${await freePort()}`, silent.endpoint, cluster.hosts];
    await using bench = await LockBench.make(cluster, { hosts: members.join() });
    const calls = callsOf(await runToEnd(bench, { args: ['-vvv'] }));
    const firsts = members.map((one) => calls.find(({ member }) => member === one));
    assert.match(firsts.map(({ outcome }) => outcome).join(), /refused,canceled,answered$/);
    assert.ok(firsts[1].ms > firsts[2].ms + 100, 'the silent one was given the hedge delay');
    assert.ok(calls.some(({ member, outcome }) => member === silent.endpoint && /no answer/.test(outcome)));
  });
});
