// A cluster that is well survives the next restart of its members, or `check` says that it would not. The nodes have etcd 3.4,
// and send from their public addresses.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { assertKnowsPeersByCertificate } from '../support/join-peers.ts';
import { runChecked } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { listOf, memberRestartMs, sendFromPublicAddresses, Site, sourceOf } from './site.ts';

const ETCDCTL = '. /etc/ctdb-etcd/etcdctl.sh; etcdctl';
const ALL_SERVE = `${ETCDCTL} endpoint health --cluster`;

async function complaints(node) {
  const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json 2>/dev/null')).output);
  return results.filter(
    ({ verdict, id }) => ['warning', 'problem'].includes(verdict) && !SLOWNESS_IDS.includes(id),
  );
}

async function assertAtRisk(t, node, says) {
  const found = await complaints(node);
  assert.deepEqual(
    found.map(({ verdict, id }) => `${verdict} ${id}`),
    ['warning joined-at-risk'],
  );
  t.diagnostic(`${found[0].text}; ${found[0].remedy}`);
  assert.match(found[0].text, says);
}

// So that a mount below a machine's root appears in the running machine.
before(() => runChecked('mount', ['--make-shared', '/run']));

describe('a cluster that is well', () => {
  let site, fs1, fs2, fs3;

  before(async () => {
    site = await Site.create('bookworm', 3);
    for (const number of [1, 2, 3]) await site.install(number);
    [fs1, fs2, fs3] = site.nodes;
    for (const node of site.nodes) {
      await node.run('apt-get install -y --no-install-recommends ethtool iptables');
      await sendFromPublicAddresses(node);
    }
    await site.init(`ctdb_etcd_lock init --name FILES --out files ${listOf(3).join(' ')}`);
    await site.start();
    for (const node of site.nodes) await sourceOf(node);
    assert.deepEqual(await complaints(fs3), []);
  });
  after(() => site.destroyAll());

  test('is warned when the package of etcd is removed', async (t) => {
    await fs3.run('apt-get remove -y etcd-server');
    t.after(() => fs3.run('apt-get install -y --no-install-recommends etcd-server'));
    await assertAtRisk(t, fs3, /\/usr\/bin\/etcd/);
  });

  test('is warned when the member is not enabled', async (t) => {
    await fs3.run('systemctl disable ctdb-etcd');
    t.after(() => fs3.run('systemctl enable ctdb-etcd'));
    await assertAtRisk(t, fs3, /ctdb-etcd\.service/);
  });

  test("is warned when the disk of a member's log is full for all but root", async (t) => {
    const [image, disk] = [join(fs3.directory, 'disk'), '/var/lib/ctdb-etcd/disk'];
    await fs3.run(`mkdir ${disk}; echo ETCD_WAL_DIR=${disk} >/etc/ctdb-etcd/local.env`);
    // Root has half of it to itself.
    await runChecked('mkfs.ext4', ['-q', '-m', '50', image, '700M']);
    await runChecked('mount', ['-o', 'loop', image, join(fs3.root, disk)]);
    t.after(async () => {
      await runChecked('umount', [join(fs3.root, disk)]);
      await fs3.run(`rmdir ${disk}; rm /etc/ctdb-etcd/local.env`);
    });
    assert.deepEqual(await complaints(fs3), []);
    await fs3.run(
      `fallocate --length $(df --block-size=1 --output=avail ${disk} | tail -n 1) ${disk}/filler`,
    );
    await assertAtRisk(t, fs3, /ctdb-etcd\/disk .*free space/);
  });

  test('takes a peer from a public address, but only with the certificate of a member', async () => {
    await assertKnowsPeersByCertificate(fs1, await sourceOf(fs1), fs2.address);
  });

  test('gets each member back after its restart, and keeps the lock', async (t) => {
    const { lockRevision } = await site.state();
    for (const node of site.nodes) {
      const startMs = Date.now();
      await node.run('systemctl restart ctdb-etcd');
      await node.until(ALL_SERVE);
      t.diagnostic(`${node.name} serves after ${((Date.now() - startMs) / 1_000).toFixed(1)} s`);
      await node.until(`ss -Htn state established src ${await sourceOf(node)} dport :2380 | grep .`);
    }
    assert.equal((await site.state()).lockRevision, lockRevision);
    for (const node of site.nodes) assert.deepEqual(await complaints(node), []);
  });

  test('keeps a member whose group gets another number, through a renewal and a restart', async () => {
    await fs3.run('groupmod -g 777 ctdb-etcd');
    await site.init('ctdb_etcd_lock init --out files');
    assert.match(await site.runOn(fs3, 'ctdb_etcd_lock join fs3.bundle'), /update \S+member\.pem/);
    await fs3.until(ALL_SERVE);
    await fs3.run('systemctl restart ctdb-etcd');
    assert.equal(await fs3.run("stat -c '%u:%g %a' /etc/ctdb-etcd/member.pem"), '0:777 640\n');
    await fs3.until(ALL_SERVE);
  });

  test("gives a running member its key back at a renewal, if the key has got root's group", async () => {
    await fs3.run('chgrp root /etc/ctdb-etcd/member.pem');
    await site.init('ctdb_etcd_lock init --out files');
    await site.runOn(fs3, 'ctdb_etcd_lock join fs3.bundle');
    assert.equal(await fs3.run('stat -c %G /etc/ctdb-etcd/member.pem'), 'ctdb-etcd\n');
    await fs3.until(ALL_SERVE);
  });

  test('is told of a member that keeps exiting, also while systemd prepares its next start', async (t) => {
    const dropIns = '/run/systemd/system/ctdb-etcd.service.d';
    t.after(async () => {
      await fs3.run(
        `rm -r ${dropIns} /etc/ctdb-etcd/local.env; systemctl daemon-reload; systemctl restart ctdb-etcd`,
      );
      await fs3.until(ALL_SERVE);
    });
    // That phase takes a moment. Here it lasts while the file exists.
    await fs3.run(`mkdir -p ${dropIns}; cd ${dropIns}
      printf '[Service]\\nExecStartPre=sh -c "while [ -e ${dropIns}/hold ]; do sleep 1; done"\\n' >hold.conf
      echo ETCD_HEARTBEAT_INTERVAL=soon >/etc/ctdb-etcd/local.env; systemctl daemon-reload; systemctl restart ctdb-etcd`);
    await fs3.until(`[ $(systemctl show -P NRestarts ctdb-etcd) -ge 2 ]; touch ${dropIns}/hold`);
    await fs3.until('[ $(systemctl show -P SubState ctdb-etcd) = start-pre ]');
    const own = (await complaints(fs3)).find(({ endpoint }) => endpoint === `${fs3.address}:2379`);
    assert.equal(own.id, 'joined-member');
  });

  test('restarts a raft leader that waits on a connection from a removed address, long before 90 s', async (t) => {
    const statuses = JSON.parse(await fs1.run(`${ETCDCTL} endpoint status -w json`));
    const leader = site.nodes[statuses.findIndex(({ Status }) => Status.leader === Status.header.member_id)];
    const source = await sourceOf(leader);
    await leader.run('systemctl stop ctdb');
    // Every 4 s it asks its peers for their versions. That request is now stuck in the queue.
    await leader.until(`ss -Htn state established src ${source} dport :2380 | awk '$2 > 0' | grep .`);
    const startMs = Date.now();
    await leader.run('systemctl restart ctdb-etcd');
    const tookMs = await memberRestartMs(leader, startMs);
    t.diagnostic(`${(tookMs / 1_000).toFixed(1)} s`);
    assert.ok(tookMs < 45_000);
    await leader.until(ALL_SERVE);
  });
});
