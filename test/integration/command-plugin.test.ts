// `check --plugin` and what it costs, by the packed binary on real members.
import assert from 'node:assert/strict';
import { chmod, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { runAdmin } from '../support/admin-command.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { counterOf } from '../support/live-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { run } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';

/** `label=value[unit];warning;critical;lowest;highest` (Monitoring Plugins Development Guidelines). */
const NUMBER = /^[a-z_]+=-?\d+(\.\d+)?(s|B)?(;-?\d*(\.\d+)?:?){0,4}$/;

/** The etcd of each release of Debian has known bugs. */
const ACCEPTED = { accept_warnings: 'version-bug' };

/** Runs it, again where other tests made the members slow, and takes the line apart as Icinga does. */
async function plugin(bench, ...args) {
  const { status, stdout, stderr } = await runAdmin(['check', '--plugin', ...args], bench.environment);
  if (SLOWNESS_IDS.some((id) => stdout.includes(`[${id}]`))) return plugin(bench, ...args);
  assert.equal(stderr, '');
  assert.match(stdout, /^CTDB LOCK (OK|WARNING|CRITICAL|UNKNOWN) - [^|\n]*( \| [^|\n]+)?\n$/);
  assert.ok(stdout.length < 1_000, `${stdout.length} bytes`);
  const word = /^CTDB LOCK (\w+)/.exec(stdout)?.[1] ?? '';
  assert.equal(['OK', 'WARNING', 'CRITICAL', 'UNKNOWN'].indexOf(word), status);
  const [text = '', data = ''] = stdout.trimEnd().split(' | ');
  const numbers = data.split(' ').filter((one) => one !== '');
  for (const one of numbers) assert.match(one, NUMBER);
  return { status, text, numbers: new Map(numbers.map((one) => one.split('=', 2))) };
}

void describe('check --plugin, on three members', () => {
  const cluster = EtcdCluster.forSuite({ release: LATEST_RELEASE, members: 3 });

  test('is OK, says who holds the lock, and gives the numbers', async () => {
    await using bench = await LockBench.make(cluster, ACCEPTED);
    const free = await plugin(bench);
    assert.equal(free.status, 0, free.text);
    assert.equal(free.text, 'CTDB LOCK OK - nobody holds the lock; 3 of 3 members answer');
    assert.equal(free.numbers.get('members'), '3;3:;2:;0;3');
    assert.match(free.numbers.get('round_trip') ?? '', /^0\.?\d*s;;;0$/);
    assert.match(free.numbers.get('database') ?? '', /^\d{5,}B;;;0;2147483648$/);
    assert.equal(free.numbers.get('lease_left'), undefined);
    const holder = await bench.hold();
    const held = await plugin(bench);
    assert.match(
      held.text,
      new RegExp(`^CTDB LOCK OK - held by \\S+, pid ${holder.pid}; 3 of 3 members answer$`),
    );
    assert.match(held.numbers.get('lease_left') ?? '', /^[5-9]s;;;0;9$/);
    await holder.release();
  });

  test('writes no entry into the raft log, and takes no lease, where check does both [real time]', async (t) => {
    await using bench = await LockBench.make(cluster, ACCEPTED);
    const applied = () => counterOf(cluster, 'etcd_server_proposals_applied_total');
    const cost = async (args) => {
      const look = async () => [
        (await applied()) / cluster.members.length,
        await counterOf(cluster, 'grpc_server_started_total'),
        await counterOf(cluster, 'etcd_debugging_lease_granted_total'),
      ];
      const before = await look();
      await runAdmin(args, bench.environment);
      const after = await look();
      const [entries = 0, requests = 0, leases = 0] = after.map(
        (count, index) => count - (before[index] ?? 0),
      );
      return { entries, requests, leases };
    };
    const asPlugin = await cost(['check', '--plugin']);
    assert.deepEqual({ ...asPlugin, requests: 0 }, { entries: 0, requests: 0, leases: 0 });
    // Of each a status twice, the member list and the directory; once more the member list and the directory.
    t.diagnostic(`plugin: ${JSON.stringify(asPlugin)}`);
    assert.ok(asPlugin.requests <= 14, `${asPlugin.requests} requests`);
    const metrics = await cost(['status', '--openmetrics']);
    assert.deepEqual({ ...metrics, requests: 0 }, { entries: 0, requests: 0, leases: 0 });
    t.diagnostic(`openmetrics: ${JSON.stringify(metrics)}`);
    assert.ok(metrics.requests <= 7, `${metrics.requests} requests`);
    // What is counted is seen where there is some.
    assert.ok((await cost(['check'])).entries >= 3);
  });

  test('is WARNING with the member that is down, and CRITICAL below the majority', async () => {
    await using bench = await LockBench.make(cluster, ACCEPTED);
    const [, second, third] = cluster.members;
    await third.stop();
    const warning = await plugin(bench);
    assert.equal(warning.status, 1);
    assert.ok(warning.text.includes(`${third.endpoint}: connection refused`), warning.text);
    assert.match(warning.text, /\[net-refused\]/);
    assert.equal(warning.numbers.get('members'), '2;3:;2:;0;3');
    await second.stop();
    const critical = await plugin(bench, '--timeout', '30');
    assert.equal(critical.status, 2, critical.text);
    assert.equal(critical.numbers.get('members'), '1;3:;2:;0;3');
    for (const member of [second, third]) member.start();
    await Promise.all([second, third].map((member) => member.healthy()));
  });

  test('is CRITICAL for an alarm that names no member', async () => {
    await using bench = await LockBench.make(cluster);
    const alarm = async (action) => {
      const body = JSON.stringify({ action, memberID: 0, alarm: 'CORRUPT' });
      await fetch(`http://${cluster.members[0].endpoint}/v3/maintenance/alarm`, { method: 'POST', body });
    };
    await alarm('ACTIVATE');
    await bench.refuse('etcd-corrupt');
    const said = await plugin(bench);
    const { stdout } = await runAdmin(['status', '--openmetrics'], bench.environment);
    await alarm('DEACTIVATE');
    assert.equal(said.status, 2);
    assert.match(said.text, /CORRUPT [^[]*\[alarms-raised\]/);
    assert.match(stdout, /^ctdb_etcd_lock_member_alarms\{.*\} 1$/m);
  });

  test('is CRITICAL where the configuration is refused, and a bar in a value stays out of the numbers', async () => {
    await using bench = await LockBench.make(cluster, { lock_ttl: 'so|on' });
    const said = await plugin(bench);
    assert.equal(said.status, 2);
    assert.match(said.text, /lock_ttl is "so\/on"/);
  });

  test(
    'is UNKNOWN for a user who may not read the configuration, or a file that it names',
    { skip: process.getuid() !== 0 && 'needs root' },
    async () => {
      await using bench = await LockBench.make(cluster);
      const secret = join(bench.base, 'secret');
      await writeFile(secret, 'sambapw', { mode: 0o600 });
      await bench.configure({ hosts: cluster.hosts, username: 'samba', password_file: secret });
      await chmod(bench.base, 0o755);
      const asNobody = '--reuid=65534 --regid=65534 --clear-groups'.split(' ');
      const command = [...asNobody, helperProgram(), 'check', '--plugin'];
      for (const mode of [0o600, 0o644]) {
        await chmod(bench.configFile, mode);
        const { status, stdout } = await run('setpriv', command, { env: { ...bench.environment } });
        assert.match(stdout, /^CTDB LOCK UNKNOWN - .*permission denied.*.*\[conf-permission\]/);
        assert.equal(status, 3);
      }
    },
  );

  test('is UNKNOWN for a mistake on its command line, on standard output, where Icinga looks', async () => {
    await using bench = await LockBench.make(cluster);
    for (const args of [['--timeout', 'soon'], ['--timeout'], ['--verbos'], ['--json']]) {
      const said = await plugin(bench, ...args);
      assert.equal(said.status, 3, args.join(' '));
    }
  });

  test('counts no members if its time ends before it has asked them', async () => {
    await using bench = await LockBench.make(cluster, { ...ACCEPTED, netbios_name: undefined });
    const PATH = `${await bench.script('testparm', 'exec sleep 5')}:${bench.environment.PATH}`;
    const { status, text } = await plugin({ environment: { ...bench.environment, PATH } }, '--timeout', '1');
    assert.equal(status, 3);
    assert.match(text, /testparm/);
    assert.doesNotMatch(text, /members answer/);
  });

  test('keeps its time limit, and says that it did not get to an end [real time]', async () => {
    const silent = createServer(() => undefined);
    await new Promise((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const { port } = silent.address();
    const hosts = `127.0.0.1:${port},${cluster.members[0].endpoint}`;
    await using bench = await LockBench.make(cluster, { ...ACCEPTED, hosts });
    const said = await plugin(bench, '--timeout', '1');
    silent.close();
    assert.equal(said.status, 3);
    assert.match(said.text, /^CTDB LOCK UNKNOWN - no result within 1 s; 1 of 2 members answer$/);
  });
});
