// The event script of the packages, under real CTDB: off until enabled, then it says in CTDB's log what would break the next
// election, and neither a hung check nor what it finds makes a node unhealthy, unless that is asked for.
import assert from 'node:assert/strict';
import { copyFileSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Authority, replaceFile } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { metricsOf, sumOf } from '../support/etcd-metrics.ts';
import { ADDED_RELEASES, DEFAULT_RELEASE, etcdVersion } from '../support/etcd-programs.ts';
import { MAIN_THREAD } from '../support/main-thread.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';
import { Bed } from './support/bed.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { startAgain } from './support/events.ts';
import { ETCD_ADDRESSES, makeHub } from './support/hub.ts';
import { Judge } from './support/judge.ts';
import { Network } from './support/network.ts';
import { CTDB_RELEASES, sendSignal } from './support/node.ts';

const SCRIPT = fileURLToPath(new URL('../../packaging/events/46.etcdlock.script', import.meta.url));
const PLACE = '/usr/share/ctdb/events/legacy';
const SAYS = /^46\.etcdlock: CTDB LOCK/;

/** Puts the script where the packages put it; the root file system itself stays as it is. */
async function install(node) {
  copyFileSync(SCRIPT, join(node.plan.shared, '46.etcdlock.script'));
  const layers = `lowerdir=${PLACE},upperdir=/tmp/events/upper,workdir=/tmp/events/work`;
  const { status, stderr } = await node.run('/bin/bash', [
    '-ec',
    `mkdir -p /tmp/events/upper /tmp/events/work
     mount -t overlay overlay -o ${layers} ${PLACE}
     install -m 755 /shared/46.etcdlock.script ${PLACE}/`,
  ]);
  assert.equal(status, 0, stderr);
}

function setOptions(node, options) {
  const lines = Object.entries(options).map(([name, value]) => `CTDB_ETCD_LOCK_${name}=${value}\n`);
  writeFileSync(join(node.plan.directory, 'etc/events/legacy/46.etcdlock.options'), lines.join(''));
}

/** `ctdb scriptstatus` has the script, and it is OK. */
async function assertScriptIsOk(node, test) {
  const { stdout } = await node.run('/usr/bin/ctdb', ['scriptstatus']);
  test.diagnostic(`ctdb scriptstatus:\n${stdout.trimEnd()}`);
  assert.match(stdout, /^46\.etcdlock +OK +\d/m);
}

const flagsOf = async (bed, node) => (await bed.ctdb.status(node))?.flags[node.pnn];

for (const release of CTDB_RELEASES) {
  void it(`the event script on the CTDB of ${release}`, async (test) => {
    await using bed = await Bed.make({ release });
    const { ctdb, etcd } = bed;
    const leader = await ctdb.allOk();
    const [node] = ctdb.others(leader);
    assert.ok(node !== undefined);
    const judge = new Judge(ctdb);
    const said = (from) => node.log.grep(SAYS, from).map(({ text }) => text);

    await install(node);
    await node.ctdb('setvar', 'MonitorInterval', '2');
    assert.doesNotMatch(await node.ctdb('event', 'status', 'legacy', 'monitor'), /46\.etcdlock/);
    setOptions(node, { INTERVAL: 4 });
    await node.ctdb('event', 'script', 'enable', 'legacy', '46.etcdlock');
    const listed = await node.ctdb('event', 'script', 'list', 'legacy');
    assert.match(listed, /46\.etcdlock/);

    // All is well: it runs, it has a result, and it says nothing.
    const state = join(node.plan.directory, 'lib/scripts/service/etcdlock');
    const result = join(state, 'result');
    const resultIs = (pattern) =>
      waitFor(
        `the result is ${String(pattern)}`,
        () => {
          try {
            const text = readFileSync(result, 'utf8');
            return pattern.test(text) ? text : undefined;
          } catch {
            return undefined;
          }
        },
        { withinMs: 60_000 },
      );
    // etcd 3.4.23 has a bug that check warns of.
    await resultIs(/^CTDB LOCK (OK|WARNING) - /);
    const statusOf = async () =>
      (await node.ctdb('event', 'status', 'legacy', 'monitor'))
        .split('\n')
        .filter((line) => /46\.etcdlock|OUTPUT|CTDB LOCK/.test(line))
        .join('\n');
    await waitFor('the status has the script', async () => /46\.etcdlock +OK/.test(await statusOf()), {
      withinMs: 30_000,
    });

    // A member dies: a line, the node stays healthy.
    let from = node.log.end;
    const member = etcd.member(2);
    await member.stop();
    const { text } = await node.log.awaitLine(/^46\.etcdlock: CTDB LOCK WARNING - .*\[net-refused\]/, from);
    test.diagnostic(text);
    await assertScriptIsOk(node, test);
    assert.ok(text.length < 1_000);
    assert.equal(await flagsOf(bed, node), 'OK');
    // The same is said again after an hour: not with the next results, but when the hour has passed.
    const complaint = join(state, 'complaint');
    const next = async () => {
      const before = statSync(result).mtimeMs;
      await waitFor('another check has ended', () => statSync(result).mtimeMs > before, { withinMs: 60_000 });
    };
    for (let count = 0; count < 4; count += 1) await next();
    // Another line may come: the first check can have met etcd's election.
    const repeated = said(from).filter((line, nth, all) => line === all[nth - 1]);
    assert.deepEqual(repeated, []);
    from = node.log.end;
    const [saidAt = '', words = ''] = readFileSync(complaint, 'utf8').split('\n');
    writeFileSync(complaint, `${Number(saidAt) - 3_600}\n${words}\n`);
    await node.log.awaitLine(SAYS, from);

    // Asked for, it makes the node unhealthy, and healthy again when that is over.
    setOptions(node, { INTERVAL: 4, UNHEALTHY: 'warning' });
    await waitFor('the node is unhealthy', async () => (await flagsOf(bed, node)) === 'UNHEALTHY', {
      withinMs: 60_000,
    });
    setOptions(node, { INTERVAL: 4, UNHEALTHY: 'critical' });
    await waitFor('the node is healthy', async () => (await flagsOf(bed, node)) === 'OK', {
      withinMs: 60_000,
    });
    member.start();
    await member.healthy();

    // A check that hangs: the monitor event goes on, says so, and starts no second one.
    from = node.log.end;
    setOptions(node, { INTERVAL: 6 });
    // By its name: for a moment it is still setsid. The runtime renames it during its start.
    const checks = () =>
      node
        .processes()
        .filter(
          ({ command, title }) =>
            ['ctdb_etcd_lock', MAIN_THREAD].includes(title) && command.includes('check --plugin'),
        )
        .map(({ pid }) => pid);
    // One that has printed its result is not missed by the script, so it goes on.
    const stopCheck = () => {
      const [pid, child] = checks();
      if (pid === undefined || child !== undefined) return undefined;
      sendSignal(pid, 'SIGSTOP');
      if (statSync(join(state, 'running'), { throwIfNoEntry: false })?.size === 0) return pid;
      sendSignal(pid, 'SIGCONT');
      return undefined;
    };
    // A member that does not answer makes each check last for seconds, so that one can be stopped before its end.
    member.freeze();
    await next();
    const hung = await waitFor('a check is stopped', stopCheck, { withinMs: 60_000, everyMs: 20 });
    member.thaw();
    await node.log.awaitLine(/^46\.etcdlock: CTDB LOCK UNKNOWN - .*\/proc\/\d+\/stack/, from, {
      withinMs: 120_000,
    });
    assert.deepEqual(checks(), [hung]);
    await assertScriptIsOk(node, test);
    assert.equal(await flagsOf(bed, node), 'OK');
    sendSignal(hung, 'SIGKILL');
    await node.log.awaitLine(/^46\.etcdlock: CTDB LOCK UNKNOWN - .*ctdb_etcd_lock check/, from);
    await next();

    // Nothing of all this disturbed the lock.
    await node.ctdb('event', 'script', 'disable', 'legacy', '46.etcdlock');
    await waitFor('no check runs', () => checks().length === 0, { withinMs: 30_000 });
    assert.equal(await ctdb.allOk(), leader);
    await judge.assertTidy(leader);
    judge.assertNoComplaint();
    assert.deepEqual(
      judge.lines(/Start election|Cluster lock helper terminated|monitor event timed out/),
      [],
    );
  });
}

void it('the warning that all nodes are unhealthy does not keep them so', async () => {
  const settings = { accept_warnings: ['version-bug', 'ctdb-identity', ...SLOWNESS_IDS].join() };
  await using bed = await Bed.make({ settings, tunables: { MonitorInterval: 2 } });
  const { ctdb } = bed;
  const [judge, fault] = [new Judge(ctdb), join(ctdb.shared, 'fault')];
  writeFileSync(fault, '');
  for (const node of ctdb.nodes) {
    await install(node);
    setOptions(node, { INTERVAL: 4, UNHEALTHY: 'warning' });
    const script = '#!/bin/sh\n[ $1 != monitor ] || [ ! -e /shared/fault ]\n';
    writeFileSync(join(node.plan.directory, 'etc/events/legacy/50.fault.script'), script, { mode: 0o755 });
    await node.ctdb('event', 'script', 'enable', 'legacy', '46.etcdlock');
  }
  for (const node of ctdb.nodes) {
    await judge.awaitLine(/^46\.etcdlock: .*\[ctdb-node-down]/, [node]);
    // A result counts only when the next one confirms it.
    const resultAtMs = () =>
      statSync(join(node.plan.directory, 'lib/scripts/service/etcdlock/result'), { throwIfNoEntry: false })
        ?.mtimeMs;
    const toldAtMs = Date.now();
    await waitFor('another check has ended', () => resultAtMs() > toldAtMs, { withinMs: 60_000 });
  }
  rmSync(fault);
  await ctdb.allOk();
});

// With CTDB's own MonitorInterval of 15 s, and the script's own interval.
void describe('with CTDB_ETCD_LOCK_UNHEALTHY=critical', () => {
  const PATIENCE = { withinMs: 120_000, everyMs: 250 };
  const FAILED = /^monitor event failed/;
  let bed;

  const inState = (node, name) => join(node.plan.directory, 'lib/scripts/service/etcdlock', name);
  const writeScript = (node, name, text) =>
    writeFileSync(join(node.plan.directory, 'etc/events/legacy', name), `#!/bin/sh\n${text}\n`, {
      mode: 0o755,
    });

  before(async () => {
    // A check waits 4 s for a leader. With the default of 5 s, only one that begins with a slow shutdown would find none.
    bed = await Bed.make({ leaderTimeoutS: 10 });
    for (const node of bed.ctdb.nodes) {
      await install(node);
      setOptions(node, { UNHEALTHY: 'critical' });
      const wait = `while [ -e /shared/gate ]; do : >/shared/waits${node.pnn}; sleep 0.1; done`;
      writeScript(node, '45.gate.script', `[ $1 != monitor ] || ${wait}`);
      await node.ctdb('event', 'script', 'enable', 'legacy', '46.etcdlock');
    }
  });
  after(() => bed[Symbol.asyncDispose]());

  /** The worst case: each of the nodes begins a check as soon as `fault` has resolved. */
  async function checkAfter(nodes, fault) {
    const [gate, ...waits] = ['gate', ...nodes.map(({ pnn }) => `waits${pnn}`)].map((name) =>
      join(bed.ctdb.shared, name),
    );
    for (const file of waits) rmSync(file, { force: true });
    writeFileSync(gate, '');
    await waitFor('the monitor events wait', () => waits.every(existsSync), PATIENCE);
    for (const node of nodes) rmSync(inState(node, 'started'), { force: true });
    await fault().finally(() => rmSync(gate));
  }

  /** Resolves when a monitor event on each of the nodes has read a result that is new, and not critical. */
  async function untilGood(nodes, sinceMs) {
    const isGood = (node) =>
      statSync(inState(node, 'result'), { throwIfNoEntry: false })?.mtimeMs > sinceMs &&
      !readFileSync(inState(node, 'result'), 'utf8').startsWith('CTDB LOCK CRITICAL');
    await waitFor('the results are good', () => nodes.every(isGood), PATIENCE);
  }

  const outageOf = (lengthS) => ({
    begin: () => Promise.all(bed.etcd.members.map((member) => member.stop('SIGKILL'))),
    end: async () => {
      await delay(lengthS * 1_000);
      for (const member of bed.etcd.members) member.start();
    },
  });

  /** Each gets the leader. */
  const FAULTS = {
    "the leader's event shutdown takes 8 s": (leader) => ({
      begin: async () => {
        writeScript(leader, '47.slow.script', '[ $1 != shutdown ] || { : >/shared/slow; sleep 8; }');
        void leader.run('ctdb', ['shutdown']);
        await waitFor('the event runs', () => existsSync(join(bed.ctdb.shared, 'slow')), PATIENCE);
      },
      repair: () => startAgain(leader),
    }),
    'the leader loses its power': (leader) => ({
      begin: () => leader.cable.cut().then(() => leader.killEverything()),
      repair: () => leader.cable.mend().then(() => leader.startCtdb()),
    }),
    'etcd is away for 2 s': () => outageOf(2),
    'etcd is away for 15 s': () => outageOf(15),
  };

  for (const [name, faultOf] of Object.entries(FAULTS))
    void it(`no node becomes unhealthy when ${name}`, async (test) => {
      const { ctdb } = bed;
      const leader = await ctdb.allOk();
      const { begin, end, repair } = faultOf(leader);
      const nodes = repair === undefined ? ctdb.nodes : ctdb.others(leader);
      const judge = new Judge(ctdb);
      let sinceMs;
      await checkAfter(nodes, () => begin().then(() => (sinceMs = Date.now())));
      await end?.();
      try {
        await untilGood(nodes, sinceMs);
      } finally {
        await repair?.();
        test.diagnostic(
          `${judge.lines(/CTDB LOCK CRITICAL/).length} critical results, ${judge.lines(FAILED).length} nodes unhealthy`,
        );
      }
      await ctdb.allOk();
      assert.deepEqual(judge.lines(FAILED), []);
    });

  void it('a node with a lasting fault becomes unhealthy, and is back within a minute of its end', async (test) => {
    const { ctdb } = bed;
    const [node] = ctdb.others(await ctdb.allOk());
    const judge = new Judge(ctdb);
    const network = new Network(ctdb);
    const untilFlags = async (flags) => {
      const fromMs = Date.now();
      await waitFor(`the node is ${flags}`, async () => (await flagsOf(bed, node)) === flags, PATIENCE);
      test.diagnostic(`${flags} after ${Math.round((Date.now() - fromMs) / 1_000)} s`);
      return Date.now() - fromMs;
    };
    await checkAfter([node], () => network.cut(node, 'etcd'));
    await untilFlags('UNHEALTHY');
    await network.heal();
    assert.ok((await untilFlags('OK')) < 60_000);
    assert.deepEqual(judge.lines(FAILED, ctdb.others(node)), []);
  });
});

const QUOTA_BYTES = 16 * 2 ** 20;

for (const release of [DEFAULT_RELEASE, ...ADDED_RELEASES]) {
  const version = etcdVersion(release);
  void it(`what breaks the next election is said with etcd ${version}: a certificate, a lock string, a full database`, async (test) => {
    await makeHub();
    const folder = await temporaryDirectory('event-script');
    const authority = await Authority.make(folder, 'authority');
    const names = ETCD_ADDRESSES.map((address) => `IP:${address}`);
    // Of the members; it ends within the 14 days.
    const pair = await authority.issue({ names, validToDays: 10 });
    await using etcd = await EtcdCluster.start({
      release,
      members: 3,
      address: (index) => ETCD_ADDRESSES[index] ?? '',
      tls: { caFile: authority.certFile, ...pair },
      args: [`--quota-backend-bytes=${QUOTA_BYTES}`],
    });
    await using ctdb = await CtdbCluster.boot({
      etcd,
      settings: { protocol: 'https', ca_cert: '/shared/ca.pem' },
    });
    const node = ctdb.node(0);
    copyFileSync(authority.certFile, join(node.plan.shared, 'ca.pem'));
    await Promise.all(ctdb.nodes.map((one) => one.startCtdb()));
    const leader = await ctdb.allOk();
    const judge = new Judge(ctdb);

    let from = node.log.end;
    const isSaid = async (pattern) => {
      const { text } = await node.log.awaitLine(pattern, from);
      test.diagnostic(text);
      assert.ok(text.length < 1_000);
      assert.deepEqual((await ctdb.status(node))?.flags[0], 'OK');
      from = node.log.end;
    };
    await install(node);
    await node.ctdb('setvar', 'MonitorInterval', '2');
    setOptions(node, { INTERVAL: 2 });
    await node.ctdb('event', 'script', 'enable', 'legacy', '46.etcdlock');
    await isSaid(/^46\.etcdlock: CTDB LOCK WARNING - .* 9 days.*\[tls-ends\]/);
    await assertScriptIsOk(node, test);

    // etcd reads the files with each connection.
    const renewed = await authority.issue({ names });
    await replaceFile(pair.keyFile, renewed.keyFile);
    await replaceFile(pair.certFile, renewed.certFile);
    await node.log.awaitLine(/^46\.etcdlock: CTDB LOCK (?!.*tls-ends)/, from);

    const conf = join(node.plan.directory, 'etc/ctdb.conf');
    const before = readFileSync(conf, 'utf8');
    writeFileSync(conf, before.replace(HELPER, `${HELPER} -v`));
    await isSaid(/^46\.etcdlock: CTDB LOCK WARNING - .*\[ctdb-restart\]/);
    writeFileSync(conf, before);
    await node.log.awaitLine(SAYS, from);

    // Four fifths of the quota, where etcd says what that is.
    // A put can also fail because the machine is busy, which is not the end of the space.
    const isFull = async (count) =>
      (await etcd.tryEtcdctl(['put', `/filler/${count}`, 'x'.repeat(100_000)])).stderr.includes(
        'database space exceeded',
      );
    let filler = 0;
    from = node.log.end;
    if (ADDED_RELEASES.includes(release)) {
      const size = async () => sumOf(await metricsOf(etcd.member(0)), 'etcd_mvcc_db_total_size_in_bytes');
      while ((await size()) < QUOTA_BYTES * 0.82) assert.ok(!(await isFull((filler += 1))));
      await isSaid(/^46\.etcdlock: CTDB LOCK WARNING - .*\b16\.0 MiB.*\[database-large\]/);
    }
    while (!(await isFull((filler += 1)))) assert.ok(filler < 400);
    await isSaid(/^46\.etcdlock: CTDB LOCK CRITICAL - .*NOSPACE/);
    await assertScriptIsOk(node, test);

    // None of this disturbed the lock.
    assert.equal(await ctdb.allOk(), leader);
    assert.deepEqual(
      judge.lines(/Start election|Cluster lock helper terminated|monitor event timed out/),
      [],
    );
  });
}
