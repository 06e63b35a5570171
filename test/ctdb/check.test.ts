// What check, its plugin, status and the metrics say about real CTDB.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { FENCE_TITLE } from '../../src/fence/launcher.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';
import { Bed } from './support/bed.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { makeHub } from './support/hub.ts';
import { sendSignal } from './support/node.ts';

const ACCEPTED = ['version-bug', 'ctdb-identity', ...SLOWNESS_IDS];

async function shell(node, script) {
  const { status, stdout, stderr } = await node.run('sh', ['-ec', script], 60_000);
  assert.equal(status, 0, stderr);
  return stdout;
}

const output = async (node, ...args) => (await node.run(HELPER, args, 60_000)).stdout;
const findings = async (node) => JSON.parse(await output(node, 'check', '--json')).results;

async function complaints(node) {
  const labels = (await findings(node)).map(({ verdict, id }) => `${verdict} ${id}`);
  return labels.filter((label) => /^(warning|problem)/.test(label));
}

/** What the plugin, status and the metric say about the fence. */
async function fenceOf(node) {
  const plugin = /^CTDB LOCK (\w+)/.exec(await output(node, 'check', '--plugin', '--timeout', '50'))[1];
  const { fence } = JSON.parse(await output(node, 'status', '--json'));
  const metric = /^ctdb_etcd_lock_fence_running (\d)/m.exec(await output(node, 'status', '--openmetrics'));
  return [plugin, fence?.state, metric?.[1]];
}

/** The plugin's status and line, with a new ctdb.conf that has the mark and the option of ocf:heartbeat:CTDB. */
async function pluginUnderPacemaker(node) {
  await shell(
    node,
    "sed -i -e '1i # CTDB-RA: Auto-generated' -e 's/cluster lock/recovery lock/' /etc/ctdb/ctdb.conf",
  );
  const { status, stdout } = await node.run(HELPER, ['check', '--plugin', '--timeout', '50'], 60_000);
  return `${status} ${stdout}`;
}

const fenceProcess = (node) =>
  waitFor('the fence runs', () => node.processes().find(({ title }) => title === FENCE_TITLE));

void describe('on a cluster of three nodes', () => {
  let bed, node, leader;

  before(async () => {
    const settings = { accept_warnings: ACCEPTED.join() };
    bed = await Bed.make({ release: 'trixie', settings, tunables: { RecoveryDropAllIPs: 86_400 } });
    leader = await bed.ctdb.allOk();
    [node] = bed.ctdb.others(leader);
  });

  after(() => bed[Symbol.asyncDispose]());

  void it('all say that the fence runs, and that it does not while it is stopped', async () => {
    const { pid } = await fenceProcess(node);
    assert.deepEqual(await complaints(node), []);
    assert.deepEqual(await fenceOf(node), ['OK', 'running', '1']);
    assert.match(await output(node, 'status'), /^Fence +runs/m);
    sendSignal(pid, 'SIGSTOP');
    try {
      assert.deepEqual(await complaints(node), ['warning fence-absent', 'warning ctdb-keeps-addresses']);
      assert.deepEqual(await fenceOf(node), ['WARNING', 'absent', '0']);
    } finally {
      sendSignal(pid, 'SIGCONT');
    }
  });

  void it('a tool that fails over a typo in ctdb.conf is not taken for a stopped ctdbd', async () => {
    await shell(node, "sed -i 's/= NOTICE/= LOUD/' /etc/ctdb/ctdb.conf");
    try {
      assert.deepEqual(await complaints(node), ['problem ctdb-refused', 'warning ctdb-unknown']);
      const { ctdb, fence } = JSON.parse(await output(node, 'status', '--json', '--name', 'FSCLUSTER'));
      assert.deepEqual([ctdb.runs, fence.state], [null, 'running']);
      const { state, error } = JSON.parse(await output(node, 'handover', '--before-stop', '--json'));
      assert.equal(state, 'refused');
      assert.match(error, /log level/);
    } finally {
      await shell(node, "sed -i 's/= LOUD/= NOTICE/' /etc/ctdb/ctdb.conf");
    }
  });

  void it('a fence that was killed with its shell is missed, and the remedy starts another', async () => {
    const { pid, parentPid } = await fenceProcess(node);
    for (const one of [parentPid, pid]) sendSignal(one, 'SIGKILL');
    assert.deepEqual(await fenceOf(node), ['WARNING', 'absent', '0']);
    await node.ctdb('recover');
    await fenceProcess(node);
    await bed.ctdb.allOk();
    assert.deepEqual(await fenceOf(node), ['OK', 'running', '1']);
  });

  void it('a keepalive that differs on another node is a warning', async () => {
    await leader.ctdb('setvar', 'KeepaliveLimit', '6');
    const found = await complaints(node).finally(() => leader.ctdb('setvar', 'KeepaliveLimit', '5'));
    assert.deepEqual(found, ['warning ctdb-keepalive-differs']);
  });

  void it('a holder whose recovery daemon hangs is a problem on its own node too', async () => {
    const { pid } = leader.recoverd();
    sendSignal(pid, 'SIGSTOP');
    try {
      // A new holder is given 30 s, and the fence ends this one after 40 s.
      const isTold = async () => (await complaints(leader)).includes('problem ctdb-rival');
      await waitFor('check tells of it', isTold, { withinMs: 40_000 });
    } finally {
      sendSignal(pid, 'SIGCONT');
    }
    leader = await bed.ctdb.allOk();
    [node] = bed.ctdb.others(leader);
    assert.deepEqual(await complaints(leader), []);
  });

  void it('disabled nodes are a warning when no other is left', async (t) => {
    t.after(async () => {
      for (const one of bed.ctdb.nodes) await one.ctdb('enable');
      await bed.ctdb.allOk();
    });
    for (const one of bed.ctdb.others(node)) await one.ctdb('disable');
    assert.deepEqual(await complaints(node), []);
    await node.ctdb('disable');
    assert.deepEqual(await complaints(node), ['warning ctdb-node-down']);
  });

  void it('a node that is down is a warning', async () => {
    const [gone] = bed.ctdb.others(leader, node);
    await gone.ctdb('shutdown');
    await waitFor('the node is given up', async () =>
      (await bed.ctdb.status(node))?.flags[gone.pnn].includes('DISCONNECTED'),
    );
    await bed.ctdb.allOk([leader, node]);
    assert.deepEqual(await complaints(node), ['warning ctdb-node-down']);
    const { nodes } = JSON.parse(await output(node, 'status', '--json'));
    assert.equal(nodes[gone.pnn].state, 'disconnected');
  });

  void it('under Pacemaker, a node in standby is a warning', async () => {
    const [gone] = bed.ctdb.others(leader, node);
    assert.match(await pluginUnderPacemaker(gone), /^1 CTDB LOCK WARNING .*\[ctdb-dead]/);
  });

  void it('CTDB that is enabled and dead on all nodes is critical, unless it has only just been set up', async () => {
    for (const one of [node, leader]) await one.ctdb('shutdown');
    await waitFor('the lock is free', async () => (await node.run(HELPER, ['status'])).status === 1);
    // These nodes have no systemd.
    const plugin = async (startedAtUs) => {
      const unit = `ActiveState=inactive UnitFileState=enabled InactiveExitTimestampMonotonic=${startedAtUs}`;
      await shell(
        node,
        `echo '#!/bin/sh\nprintf "%s\\\\n" ${unit}' >/tmp/systemctl; chmod 755 /tmp/systemctl`,
      );
      return shell(node, `PATH=/tmp:$PATH ${HELPER} check --plugin --timeout 50 || :`);
    };
    assert.match(await plugin(0), /^CTDB LOCK OK/);
    assert.match(await plugin(process.hrtime.bigint() / 1_000n), /^CTDB LOCK CRITICAL .*\[ctdb-dead]/);
    await shell(node, "touch -d '2 hours ago' /etc/ctdb/ctdb.conf");
    assert.match(await plugin(0), /^CTDB LOCK CRITICAL .*\[ctdb-dead]/);
  });

  void it('under Pacemaker, CTDB that is off on all nodes is critical at once', async () => {
    assert.match(
      await pluginUnderPacemaker(node),
      /^2 CTDB LOCK CRITICAL .*crm_resource --cleanup.*\[ctdb-dead]/,
    );
  });
});

for (const release of ['bullseye', 'bookworm', 'trixie', 'forky'])
  void it(`the files of tunables are read as the ctdbd of ${release} reads them`, async () => {
    await makeHub();
    await using ctdb = await CtdbCluster.boot({ release, nodes: 1 });
    const node = ctdb.node(0);
    await shell(
      node,
      `cd /etc/ctdb; mkdir -p tunables.d; echo KeepaliveInterval=2 >tunables.d/a.tunables
      printf 'RecoveryDropAllIPs=86400 # a day\\nKeepaliveLimit=0xc\\nKeepaliveInterval=010\\n' >ctdb.tunables
      echo 'hosts = 127.0.0.1:1' >etcd`,
    );
    const outages = async () => (await findings(node)).filter(({ id }) => id.endsWith('-outage'));
    const fromFiles = await outages();
    await node.startCtdb();
    await waitFor(
      'ctdbd has its tunables',
      async () => (await node.run('ctdb', ['runstate', 'first_recovery'])).status === 0,
    );
    assert.notDeepEqual(fromFiles, []);
    assert.deepEqual(fromFiles, await outages());
    assert.ok((await findings(node)).some(({ id }) => ['fence-pending', 'fence-ok'].includes(id)));
  });
