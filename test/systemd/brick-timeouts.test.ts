// A serving cluster whose bricks have Gluster's own timeouts follows the remedy of `check`. test/ctdb plays the cut.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { waitFor } from '../support/wait.ts';
import { FirstShare, follow, smbclient } from './first-share.ts';
import { GLUSTER_PORTS, serveVolume } from './gluster.ts';
import { WAIT_MS } from './machine.ts';
import { Writer } from './writer.ts';

const ID = 'samba-gluster-timeout';
const MOUNT_PID = "pgrep -f '^/usr/sbin/glusterfs .* /srv/files$'";
const TIMEOUTS = pageBlock('sh gluster-settings').match(/(server|network)\.\S+/g);

async function findingsOn(node) {
  const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json')).output);
  return results.filter(({ area }) => area === 'samba');
}

const verdictsOn = async (node) => (await findingsOn(node)).map(({ verdict, id }) => `${verdict} ${id}`);

describe("the timeouts of GlusterFS's bricks", () => {
  const share = new FirstShare();
  let nodes, client;

  before(async () => {
    ({ nodes, client } = await share.boot('trixie', GLUSTER_PORTS));
    await serveVolume(nodes);
  });
  after(() => share.destroy());

  /** The longest time until a brick probes its connection from this node's mount, in whole seconds. */
  async function nextProbeS(node) {
    const sockets = await node.run(`pid=$(${MOUNT_PID})
      ss -Htnp state established 'not dport 24007' | grep "pid=$pid,"`);
    const ends = [...sockets.matchAll(/([\d.]+:\d+) +(([\d.]+):\d+)/g)];
    assert.equal(ends.length, 3, sockets);
    const times = await Promise.all(
      ends.map(async ([, own, brick, address]) => {
        const server = nodes.find((one) => one.address === address);
        const timer = await server.until(`ss -Htno src ${brick} dst ${own} | grep keepalive`);
        return Number(/keepalive,(\d+)(?:sec|\.)/.exec(timer)?.[1] ?? 0);
      }),
    );
    return Math.max(...times);
  }

  async function untilSettled() {
    await share.untilWell();
    await nodes[0].until("ctdb -X ip all >ips; ! grep -F '|-1|' ips");
  }

  test('with the settings of Storage, the first share ends with All is well, and no note', async () => {
    await share.followPage();
    await share.untilWell();
    for (const node of nodes) assert.deepEqual(await verdictsOn(node), []);
  });

  test('without the timeouts check warns on every node, and the monitor does not', async () => {
    for (const name of TIMEOUTS) await nodes[0].run(`gluster volume reset vol ${name}`);
    await Promise.all(nodes.map((node) => follow(node, 'gluster-remount')));
    for (const node of nodes) {
      await node.until('ctdb nodestatus all; ctdb_etcd_lock check --plugin');
      assert.deepEqual(await verdictsOn(node), [`warning ${ID}`]);
    }
  });

  test('a glusterd that hangs gives a note, whose command works afterwards', async () => {
    const [node] = nodes;
    await node.run('systemctl kill --kill-whom main --signal STOP glusterd');
    const found = await findingsOn(node).finally(() =>
      node.run('systemctl kill --kill-whom main --signal CONT glusterd'),
    );
    assert.deepEqual(
      found.map(({ verdict, id }) => `${verdict} ${id}`),
      ['note samba-unknown'],
    );
    assert.match(await node.until(/gluster volume get.*/.exec(found[0].remedy)[0]), /tcp-user-timeout +42/);
  });

  test('the remedy gives each mount new connections, loses no record, and ends the warning', async (t) => {
    const [{ remedy }] = await findingsOn(nodes[0]);
    t.diagnostic(remedy);
    const site = { admin: client, storage: join(nodes[0].root, 'srv/disk/brick/share') };
    const writer = await Writer.start(site, smbclient('192.0.2.101'));
    await writer.during(t, () => nodes[0].run(remedy.match(/gluster volume set [^;]+/g).join('\n')));
    for (const node of nodes) {
      await untilSettled();
      const isOld = async () => (await nextProbeS(node)) > 1;
      await waitFor('the mount still has its old connections', isOld, { withinMs: WAIT_MS, everyMs: 1_000 });
      await writer.during(t, () => node.run(/systemctl stop.*/.exec(remedy)[0]));
    }
    await untilSettled();
    await writer.finish(t);
    for (const node of nodes) {
      assert.deepEqual(await verdictsOn(node), []);
      assert.ok((await nextProbeS(node)) <= 1);
    }
    await share.assertAllServe();
  });

  test('a mount that is in use keeps its connections and leaves CTDB off, until the line is run again', async () => {
    const node = nodes[1];
    const pid = await node.run(MOUNT_PID);
    await node.run("systemd-run --unit user sh -c 'cd /srv/files; sleep infinity'");
    await node.until('[ $(readlink /proc/$(systemctl show user -P MainPID)/cwd) = /srv/files ]');
    const { status, output } = await node.try(pageBlock('sh gluster-remount'));
    assert.notEqual(status, 0, output);
    assert.notEqual((await node.try('systemctl is-active ctdb')).status, 0);
    assert.equal(await node.run(MOUNT_PID), pid);
    await node.run('systemctl stop user');
    await follow(node, 'gluster-remount');
    await node.until(`! kill -0 ${pid}`);
    await share.untilWell();
  });
});
