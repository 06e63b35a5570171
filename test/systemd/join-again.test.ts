// Nodes that release 1.3 has joined, with real systemd and CTDB: the next `join`, two mistakes, and `leave`.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { built, DEB } from '../package/built.ts';
import { RELEASE_1_3 } from '../support/previous-release.ts';
import { Machine } from './machine.ts';

const LIST = 'fs1=10.0.0.1 fs2=10.0.0.2 fs3=10.0.0.3';
const OLD = './ctdb_etcd_lock';
const MEMBER = '$(systemctl show -P MainPID ctdb-etcd)';
const HEALTHY = '. /etc/ctdb-etcd/etcdctl.sh; etcdctl endpoint health';

let nodes = [];
const onAll = (action) => Promise.all(nodes.map(action));

function joinOn(node, options = '', program = 'ctdb_etcd_lock') {
  node.receive(join(nodes[0].root, `root/files/${node.name}.bundle`));
  return node.run(`${program} join ${options} ${node.name}.bundle`);
}

describe('nodes of release 1.3', { skip: RELEASE_1_3.lacking }, () => {
  before(async () => {
    const previous = await RELEASE_1_3.build();
    nodes = await Promise.all([1, 2, 3].map((i) => Machine.create('bookworm', `fs${i}`, `10.0.0.${i}`)));
    await onAll((node) => {
      node.receive(process.env.DEB ?? built(DEB));
      node.receive(previous);
      return node.run('apt-get install -y etcd-server etcd-client; dpkg -i *.deb');
    });
    await nodes[2].run('mkdir /var/lib/ctdb-etcd disk; mount --bind disk /var/lib/ctdb-etcd');
    await nodes[0].run(`${OLD} init --name FILES --out files ${LIST}`);
    for (const node of nodes) await joinOn(node, '', OLD);
    await onAll((node) => node.run('systemctl enable --now ctdb'));
    await nodes[0].until('ctdb -T 5 nodestatus all');
  });
  after(() => onAll((node) => node.destroy()));

  test('join brings the new units and moves no lock, and the restarted member has no privileges', async () => {
    const holder = async () => JSON.parse(await nodes[0].until('ctdb_etcd_lock status --json')).holder;
    const { create_revision } = await holder();
    for (const node of nodes) {
      await node.run('systemctl is-active ctdb-etcd-handover');
      assert.match(await joinOn(node), /^Next: .* systemctl restart ctdb-etcd$/m);
      assert.equal((await node.try('systemctl is-active ctdb-etcd-handover')).output, 'inactive\n');
    }
    assert.equal((await holder()).create_revision, create_revision);
    await nodes[2].run('systemctl restart ctdb-etcd');
    await nodes[2].until(HEALTHY);
    assert.match(await nodes[2].run(`ps -o user:20=,group:20= -p ${MEMBER}`), /^ctdb-etcd +ctdb-etcd$/m);
    assert.match(await nodes[2].run(`cat /proc/${MEMBER}/status`), /^Groups:\s*$[^]*^CapPrm:\s0+$/m);
  });

  test('a node that is connected is not retired', async () => {
    await nodes[0].run(`ctdb_etcd_lock init --out files ${LIST},retired`);
    await assert.rejects(joinOn(nodes[0]), /\[join-retired\]/);
    await nodes[0].run('cp /etc/ctdb-etcd/cluster.json files; ctdb_etcd_lock init --out files');
  });

  test('join fails while the member crashes in a loop, and its remedy works', async () => {
    const node = nodes[2];
    await node.run(`. /etc/ctdb-etcd/etcdctl.sh; etcdctl move-leader $(etcdctl member list | grep fs1 | cut -d, -f1)
      systemctl stop ctdb-etcd; cp -a disk snapshot; systemctl start ctdb-etcd`);
    await node.until(`${HEALTHY}; etcdctl put x y; ETCDCTL_ENDPOINTS=https://10.0.0.3:2379 etcdctl get x`);
    await node.run(
      'systemctl stop ctdb-etcd; rm -r disk/*; cp -a snapshot/* disk; systemctl start ctdb-etcd',
    );
    await node.until('test $(systemctl show -P NRestarts ctdb-etcd) -gt 0');
    const { message } = await joinOn(node).catch((error) => error);
    assert.match(message, /\[join-crashing\]/);
    await node.run(/systemctl stop .*(?= ; then)/.exec(message)[0]);
    await joinOn(node, '--replace');
    await node.until(HEALTHY);
  });

  test('leave removes the units of both releases, with the data on a mount point', async () => {
    await nodes[2].run('systemctl stop ctdb; ctdb_etcd_lock leave --force');
    assert.equal(await nodes[2].run("find /etc -path '*ctdb-etcd*' -o -path '*ctdb.service.d*'"), '');
  });
});
