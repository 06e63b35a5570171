// `status --openmetrics`, read by what reads it in the field: promtool, Prometheus' own reader of OpenMetrics, node_exporter.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { writeFenceReport } from '../../src/ctdb/fence-report.ts';
import { FENCE_TITLE } from '../../src/fence/launcher.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { runAdmin } from '../support/admin-command.ts';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import {
  ALERTS,
  NEEDS_PROMETHEUS,
  prometheusProgram,
  promtool,
  readOpenMetrics,
} from '../support/monitoring.ts';
import { freePort } from '../support/ports.ts';
import { spawnTied, temporaryDirectory } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';

const PREFIX = 'ctdb_etcd_lock_';
const FENCED = { cause: 'fence-no-etcd', reason: 'etcd is silent', since: '2026-01-01T00:00:00.000Z' };

/** Runs it; every text must be one that all readers take. */
async function metrics(bench, env = {}) {
  const { status, stdout, stderr } = await runAdmin(['status', '--openmetrics'], {
    ...bench.environment,
    ...env,
  });
  const linted = await promtool(['check', 'metrics'], stdout);
  assert.equal(`${linted.stdout}${linted.stderr}`, '', stdout);
  assert.equal(linted.status, 0);
  return { status, text: stdout, stderr, families: await readOpenMetrics(stdout) };
}

/** The one value of a metric, or the one whose labels are those. */
function valueOf({ families }, name, labels = {}) {
  const found = (families.get(PREFIX + name)?.samples ?? []).filter((sample) =>
    Object.entries(labels).every(([label, value]) => sample.labels[label] === value),
  );
  assert.ok(found.length <= 1, `${found.length} samples of ${name}`);
  return found[0]?.value;
}

/** A process that only has that name in /proc. test/ctdb/check.test.ts has the real ones. */
async function processNamed(bench, name, env = {}) {
  const child = spawnTied(join(await bench.script(name, 'read -r _'), name), [], {
    env: { ...process.env, ...env },
  });
  await waitFor(`${name} runs`, () => readFileSync(`/proc/${child.pid}/comm`, 'latin1') === `${name}\n`);
  return { pid: child.pid, [Symbol.dispose]: () => child.kill('SIGKILL') };
}

async function toolFor(bench, ctdbd, runState = 'RUNNING') {
  const answers = `case $* in *getpid) echo ${ctdbd.pid} ;; *runstate) echo ${runState} ;; *) echo 5 ;; esac`;
  return { PATH: `${await bench.script('ctdb', answers)}:${bench.environment.PATH}` };
}

void describe('status --openmetrics, on three members with TLS', NEEDS_PROMETHEUS, () => {
  let settings;
  const endsAtS = Date.now() / 1_000 + 5 * 86_400;
  const cluster = EtcdCluster.forSuite(async () => {
    const authority = await Authority.make(await temporaryDirectory('metrics'), 'ca');
    const server = await authority.issue({ commonName: 'etcd "one"' });
    const client = await authority.issue({ commonName: 'client', validFromDays: -9, validToDays: 5 });
    settings = { protocol: 'https', ca_cert: authority.certFile, cert: client.certFile, key: client.keyFile };
    return { release: '3.5-trixie', members: 3, tls: { caFile: authority.certFile, ...server } };
  });

  test('tells of a lock that is held, and of one that is free', async () => {
    await using bench = await LockBench.make(cluster, settings);
    const bin = await bench.script('ctdb', 'echo 5');
    const free = await metrics(bench);
    assert.equal(free.status, 1);
    assert.deepEqual([valueOf(free, 'up'), valueOf(free, 'held')], [1, 0]);
    assert.equal(valueOf(free, 'lease_remaining_seconds'), undefined);
    const holder = await bench.hold();
    const [key] = await cluster.keys(bench.directory);
    const held = await metrics(bench, { PATH: `${bin}:${bench.environment.PATH}` });
    assert.equal(held.status, 0);
    assert.equal(held.stderr, '');
    assert.equal(valueOf(held, 'held'), 1);
    assert.equal(valueOf(held, 'held_by_this_node'), 1);
    assert.equal(valueOf(held, 'lease_ttl_seconds'), 9);
    const left = valueOf(held, 'lease_remaining_seconds') ?? NaN;
    assert.ok(left >= 5 && left <= 9, `${left} s left`);
    assert.equal(valueOf(held, 'last_renewal_age_seconds'), 9 - left);
    assert.equal(valueOf(held, 'fencing_revision'), Number(key?.createRevision));
    assert.ok((valueOf(held, 'store_revision') ?? 0) >= Number(key?.createRevision));
    const labels = { host: hostname(), pnn: '5', lease: key?.leaseHex ?? '' };
    assert.equal(valueOf(held, 'holder_info', labels), 1);
    const since = valueOf(held, 'held_since_timestamp_seconds') ?? 0;
    assert.ok(Math.abs(Date.now() / 1_000 - since) < 30);
    await holder.release();
  });

  test('tells of each member, and of one that is down', async () => {
    await using bench = await LockBench.make(cluster, settings);
    const [, , third] = cluster.members;
    await third.stop();
    const read = await metrics(bench);
    assert.equal(read.status, 1);
    for (const { endpoint } of cluster.members) {
      assert.equal(valueOf(read, 'member_reachable', { endpoint }), endpoint === third.endpoint ? 0 : 1);
      const size = valueOf(read, 'member_database_bytes', { endpoint });
      assert.equal(size === undefined, endpoint === third.endpoint);
    }
    third.start();
    await third.healthy();
  });

  test('tells when each certificate ends, also of a member that is not trusted', async () => {
    await using bench = await LockBench.make(cluster, settings);
    const read = await metrics(bench);
    const { stdout } = await runAdmin(['check', '--plugin', '--timeout', '60'], bench.environment);
    assert.match(stdout, /\bcert .*client.*, [45] days left; renew .* tls_days=[45];14:;0: /);
    // It is not trusted because of its name.
    await bench.configure({ ...settings, hosts: cluster.hosts, netbios_name: 'X', server_name: 'other' });
    const distrusted = await metrics(bench);
    assert.equal(valueOf(distrusted, 'up'), 0);
    const name = 'certificate_expiry_timestamp_seconds';
    const ours = valueOf(read, name, { kind: 'cert', where: settings['cert'] ?? '', subject: 'client' });
    assert.ok(Math.abs((ours ?? 0) - endsAtS) < 86_400, String(ours));
    assert.ok((valueOf(read, name, { kind: 'ca_cert' }) ?? 0) > endsAtS);
    for (const { endpoint } of cluster.members) {
      const labels = { kind: 'member', where: endpoint, subject: 'etcd "one"' };
      for (const one of [read, distrusted]) assert.ok(valueOf(one, name, labels) > endsAtS);
    }
    assert.equal(read.families.get(PREFIX + name)?.unit, 'seconds');
  });

  test('is not fooled by what others put into the directory', async () => {
    await using bench = await LockBench.make(cluster, settings);
    const record = {
      host: 'evil" 1\n# EOF\\',
      version: '\u001b]0;x\u0007',
      since: 'never',
      ...{ pid: 1, start_ticks: 1, ttl: 9, refresh: 2, boot_id: 'x', namespaces: 'x' },
    };
    await cluster.etcdctl(['put', `${bench.directory}abc`, JSON.stringify(record)]);
    const read = await metrics(bench);
    assert.equal(valueOf(read, 'holder_info', { host: 'evil" 1\\n# EOF\\' }), 1);
    assert.equal(valueOf(read, 'held_by_this_node'), 0);
    assert.ok(!read.text.includes('\u001b'));
  });

  test('is read by node_exporter', async () => {
    await using bench = await LockBench.make(cluster, settings);
    const holder = await bench.hold();
    const { text } = await metrics(bench);
    const directory = await temporaryDirectory('textfile');
    await writeFile(join(directory, 'ctdb_etcd_lock.prom'), text);
    const port = await freePort();
    const exporter = spawnTied(
      prometheusProgram('prometheus-node-exporter'),
      [
        `--web.listen-address=127.0.0.1:${port}`,
        '--collector.disable-defaults',
        '--collector.textfile',
        `--collector.textfile.directory=${directory}`,
      ],
      { stdio: 'ignore' },
    );
    const scraped = await waitFor('node_exporter answers', async () => {
      const answer = await fetch(`http://127.0.0.1:${port}/metrics`).catch(() => undefined);
      return answer?.text();
    });
    exporter.kill();
    assert.match(scraped, /^node_textfile_scrape_error 0$/m);
    assert.match(scraped, /^ctdb_etcd_lock_held 1$/m);
    const samples = text.split('\n').filter((line) => line.startsWith(PREFIX)).length;
    assert.equal(scraped.split('\n').filter((line) => line.startsWith(PREFIX)).length, samples);
    await holder.release();
  });

  test(
    'tells whether the fence of this ctdbd runs',
    { skip: process.getuid() !== 0 && 'needs root' },
    async () => {
      await using bench = await LockBench.make(cluster, settings);
      using ctdbd = await processNamed(bench, 'ctdbd');
      const running = async (...tool) =>
        valueOf(await metrics(bench, await toolFor(bench, ...tool)), 'fence_running');
      using strangersFence = await processNamed(bench, FENCE_TITLE, { CTDBD: '1' });
      assert.equal(await running(ctdbd), 0);
      assert.equal(await running(ctdbd, 'FIRST_RECOVERY'), undefined);
      assert.equal(await running(strangersFence), undefined); // as where /proc does not show ctdbd
      using fence = await processNamed(bench, FENCE_TITLE, { CTDBD: ctdbd.pid });
      assert.equal(await running(ctdbd), 1);
      process.kill(fence.pid, 'SIGSTOP');
      assert.equal(await running(ctdbd), 0);
    },
  );

  test('tells what the fence has reported, as do status and the plugin', async () => {
    await using bench = await LockBench.make(cluster, settings);
    await using ctdbd = await FakeCtdbd.start({});
    const tool = await toolFor(bench, ctdbd.process);
    const say = async (...args) => (await runAdmin(args, { ...bench.environment, ...tool })).stdout;
    assert.equal(valueOf(await metrics(bench, tool), 'fenced'), undefined);
    await writeFenceReport(ctdbd.process.pid, {});
    assert.equal(valueOf(await metrics(bench, tool), 'fenced'), 0);
    assert.equal(JSON.parse(await say('status', '--json')).fenced, null);

    for (const [sight, value] of [[undefined], [{}, 0], [{ blind: 'why' }, 1]]) {
      await writeFenceReport(ctdbd.process.pid, { sight });
      assert.equal(valueOf(await metrics(bench, tool), 'fence_blind'), value);
    }

    await writeFenceReport(ctdbd.process.pid, { fenced: FENCED });
    const read = await metrics(bench, tool);
    assert.equal(valueOf(read, 'fenced'), 1);
    assert.equal(valueOf(read, 'fenced_since_timestamp_seconds', { cause: FENCED.cause }), 1_767_225_600);
    const { node_state, fenced } = JSON.parse(await say('status', '--json'));
    assert.deepEqual([node_state, fenced], ['fenced', FENCED]);
    assert.match(await say('status'), /^Node +fenced .*etcd is silent \[fence-no-etcd\]$/m);
    assert.match(await say('check', '--plugin'), /^CTDB LOCK CRITICAL .*etcd is silent.*\[ctdb-fenced\]/);
  });

  test('docs/reference/metrics.md lists every metric with its meaning, and no other', async () => {
    await using bench = await LockBench.make(cluster, settings);
    await using ctdbd = await FakeCtdbd.start({});
    await writeFenceReport(ctdbd.process.pid, { fenced: FENCED, sight: {} });
    const env = { ...bench.environment, ...(await toolFor(bench, ctdbd.process)) };
    const holder = await bench.hold();
    const { stdout } = await runAdmin(['status', '--openmetrics'], env);
    await holder.release();
    const told = new Map(
      [...stdout.matchAll(/^# HELP (\S+) (.*)$/gm)].map(([, name = '', help = '']) => [name, help]),
    );
    const page = readFileSync(new URL('../../docs/reference/metrics.md', import.meta.url), 'utf8');
    const listed = new Map(
      [...page.matchAll(/^\| `(ctdb_etcd_lock_\w+)`[^|]*\| (.+?) +\|$/gm)].map(([, name = '', help = '']) => [
        name,
        help,
      ]),
    );
    assert.deepEqual(listed, told);
  });
});

test(
  'status --openmetrics without any member that answers, or any configuration, still prints a whole text',
  NEEDS_PROMETHEUS,
  async () => {
    await using cluster = await EtcdCluster.start();
    await using bench = await LockBench.make(cluster);
    await bench.configure({ hosts: '127.0.0.1:1' });
    const silent = await metrics(bench);
    assert.equal(silent.status, 2);
    assert.match(
      silent.stderr,
      /^Cannot find the holder of the lock: etcd at 127\.0\.0\.1:1: connection refused/,
    );
    assert.equal(valueOf(silent, 'up'), 0);
    assert.equal(valueOf(silent, 'held'), undefined);
    assert.equal(valueOf(silent, 'member_reachable', { endpoint: '127.0.0.1:1' }), 0);
    await bench.configure({ lock_ttl: 'soon' });
    const refused = await metrics(bench);
    assert.equal(refused.status, 2);
    assert.equal(valueOf(refused, 'up'), 0);
    assert.match(refused.stderr, /^Cannot read config .*: lock_ttl is "soon", .* \[conf-refused\]\n$/);
  },
);

void describe('the alerts', NEEDS_PROMETHEUS, () => {
  test('are rules, about metrics that there are', async () => {
    const { status, stdout, stderr } = await promtool(['check', 'rules', ALERTS]);
    assert.equal(status, 0, stdout + stderr);
    const source = readFileSync(new URL('../../src/commands/status/metrics.ts', import.meta.url), 'utf8');
    const names = [...readFileSync(ALERTS, 'utf8').matchAll(/ctdb_etcd_lock_(\w+)/g)].map(
      ([, name = '']) => name,
    );
    assert.ok(names.length > 10);
    for (const name of names) assert.ok(source.includes(`  ${name}:`), name);
  });

  test('fire when they should, and are silent about a healthy lock', async () => {
    const cases = join(import.meta.dirname, '../support/alerts.test.yml');
    const { status, stdout, stderr } = await promtool(['test', 'rules', cases]);
    assert.equal(status, 0, stdout + stderr);
  });
});
