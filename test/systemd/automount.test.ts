// A site that did not begin with the first share follows "No automount" of docs/storage.md, and docs/change-lock.md.
// It has a lock file, the usual line for GlusterFS in fstab, and a share that is the mount point itself.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { followUnitLink, turnAutomountOff } from './automount.ts';
import { FirstShare, follow, PASSWORD } from './first-share.ts';
import { GLUSTER_PORTS, serveVolume } from './gluster.ts';
import { exchangeKeys, typeIn } from './site.ts';

const FSTAB = 'localhost:/vol /srv/files glusterfs defaults,_netdev,noauto,x-systemd.automount 0 0';
// A container has no autofs, so the start of the mount stands in for the first access.
const OLD_SITE = `umount /srv/files; sed -i '/glusterfs/c ${FSTAB}' /etc/fstab
  systemctl daemon-reload; systemctl start /srv/files
  printf '10.0.0.%s\\n' 1 2 3 >/etc/ctdb/nodes
  sed -i '/^\\[cluster\\]/a cluster lock = /srv/files/.lock' /etc/ctdb/ctdb.conf`;

const linesOf = (block) => pageBlock(`sh ${block}`).trim().split('\n');

describe('a site with a lock file and an automount', () => {
  const share = new FirstShare();
  let nodes, client;

  const onAll = (script) => Promise.all(nodes.map((node) => node.run(script.replace('fs1', node.name))));
  const untilHealthy = (node) => node.until('ctdb -T 5 nodestatus all; ctdb -T 5 ipreallocate');

  before(async () => {
    ({ nodes, client } = await share.boot('bookworm', GLUSTER_PORTS));
    const [first] = nodes;
    await serveVolume(nodes);
    await client.run('apt-get install --yes --no-install-recommends smbclient');
    await onAll(pageBlock('sh share-install') + OLD_SITE);
    await exchangeKeys(nodes);
    const atMountPoint = (block) => pageBlock(`sh ${block}`).replace('/srv/files/share', '/srv/files');
    await typeIn(first, atMountPoint('share-samba'));
    await onAll('systemctl enable --now ctdb');
    await untilHealthy(first);
    await typeIn(first, atMountPoint('share-user'), [PASSWORD, PASSWORD]);
    await follow(client, 'share-client', [PASSWORD]);
    await share.assertAllServe();
  });
  after(() => share.destroy());

  async function reboot(node) {
    await node.shutDown();
    await node.boot();
    await untilHealthy(node);
    await node.until("[ $(gluster volume heal vol info | grep -cx 'Number of entries: 0') = 3 ]");
  }

  async function changeLock() {
    const [first] = nodes;
    for (const node of nodes) await followUnitLink(node, 'change-lock.md', 'Change from another lock');
    await first.run(linesOf('share-join')[0]);
    for (const node of nodes) node.receive(join(first.root, `root/cluster-keys/${node.name}.bundle`));
    const prepare = pageBlock('sh migrate-prepare');
    await Promise.all(nodes.map((node) => node.until(prepare.replaceAll('fs1', node.name))));
    for (const line of linesOf('migrate')) await onAll(line);
    await share.untilWell();
  }

  test('a node whose automount is turned off serves the files after its reboot', async () => {
    const [node] = nodes;
    await turnAutomountOff(node);
    await reboot(node);
    await share.assertAllServe();
    assert.equal(await follow(node, 'mount-test'), 'fuse.glusterfs\n');
  });

  test('after the change of the lock, so does a node that has kept noauto', async () => {
    const [, ...others] = nodes;
    for (const node of others) await node.run('sed -i s/,x-systemd.automount// /etc/fstab');
    await changeLock();
    await reboot(others[0]);
    await share.untilWell();
    await share.assertAllServe();
  });
});
