// A site whose share lies on a volume with GlusterFS's defaults meets `join` and `check`, and follows their remedies.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { FirstShare, follow } from './first-share.ts';
import { GLUSTER_PORTS, serveVolume } from './gluster.ts';
import { exchangeKeys } from './site.ts';

const ID = 'samba-gluster-cache';
const VOLFILE = '/srv/files/.meta/graphs/active/volfile';
const FILES = 'find /etc/ctdb* /etc/systemd/system /var/lib/ctdb* -type f -exec md5sum {} +';

const configure = (node, { global = '', share = '' } = {}) =>
  node.run(`printf '%s\\n' '[global]' 'clustering = yes' 'netbios name = FILES' '${global}' \\
    '[files]' 'path = /srv/files/share' 'read only = no' '${share}' >/etc/samba/smb.conf`);

describe("GlusterFS's write-behind", () => {
  const share = new FirstShare();
  let nodes, node;

  const joinOf = ({ name }, options = '') => `ctdb_etcd_lock join ${options} ${name}.bundle`;
  const idsIn = (output) => output.match(/(?<=\[)samba-[\w-]+/g) ?? [];

  async function assertJoin(status, ids, options = '--dry-run') {
    const said = await node.try(joinOf(node, options));
    assert.deepEqual([said.status, idsIn(said.output)], [status, ids], said.output);
    return said.output;
  }

  async function turnOn() {
    await node.run('gluster volume reset vol performance.write-behind');
    for (const one of nodes) await one.until(`grep performance/write-behind ${VOLFILE}`);
  }

  /** Runs a command through ssh, which waits for all that hold its pipes, while the other bricks are silent. */
  async function inCut(t, command) {
    const rule = `INPUT --protocol tcp --match multiport --source-ports ${GLUSTER_PORTS[1]} --in-interface eth0 --jump DROP`;
    await node.run(`iptables --insert ${rule}`);
    try {
      // The kernel knows the attributes of the mount point for another second.
      await node.until(`stat /srv/files >/dev/null 2>&1 & sleep 1; kill -0 $!`);
      const startMs = Date.now();
      const said = await node.try(`ssh ${node.address} ${command}`);
      t.diagnostic(`${command} took ${Date.now() - startMs} ms`);
      // The command has ended before its reader could.
      await node.run(`pgrep -x awk`);
      return said;
    } finally {
      await node.run(`iptables --delete ${rule}`);
      await node.until(`cat ${VOLFILE} >/dev/null; ! pgrep -x awk`);
    }
  }

  before(async () => {
    ({ nodes } = await share.boot('trixie', GLUSTER_PORTS));
    [node] = nodes;
    await serveVolume(nodes);
    await Promise.all(nodes.map((one) => follow(one, 'share-install')));
    await exchangeKeys(nodes);
    await follow(node, 'share-directory');
    await node.run(pageBlock('sh share-join').split('\n')[0]);
    for (const one of nodes) {
      one.receive(join(node.root, `root/cluster-keys/${one.name}.bundle`));
      await configure(one);
    }
    await turnOn();
  });
  after(() => share.destroy());

  test('the first join refuses, and writes nothing', async () => {
    const files = await node.run(FILES);
    for (const options of ['', '--prepare', '--dry-run']) await assertJoin(2, [ID], options);
    assert.equal(await node.run(FILES), files);
  });

  test('sync always lifts that, with strict sync', async (t) => {
    t.after(() => configure(node));
    await configure(node, { share: 'sync always = yes' });
    await assertJoin(0, []);
    await configure(node, { global: 'strict sync = no', share: 'sync always = yes' });
    await assertJoin(2, [ID]);
  });

  test("so does the remedy's command", async (t) => {
    t.after(turnOn);
    await node.run(/gluster volume set .*? off/.exec(await assertJoin(2, [ID]))[0]);
    await node.until(joinOf(node, '--dry-run'));
    await assertJoin(0, []);
  });

  test('a bind mount of a directory is found, also in quotes, unless it is read-only', async (t) => {
    t.after(() => node.run('umount "/srv/a part"').then(() => configure(node)));
    await node.run('mkdir "/srv/a part"; mount --bind /srv/files/share "/srv/a part"');
    await configure(node, { share: 'path = /srv/a part' });
    await assertJoin(2, [ID]);
    await configure(node, { share: 'path = "/srv/a part"' });
    await assertJoin(2, [ID]);
    await node.run('mount -o remount,bind,ro "/srv/a part"');
    await assertJoin(0, []);
  });

  test('only a share that takes writes counts', async (t) => {
    t.after(() => configure(node));
    for (const [lines, isRefused] of [
      [{ share: 'writeable = no' }, false],
      [{ share: 'writeable = no', global: 'write list = alice' }, true],
      [{ global: 'available = no' }, false],
    ]) {
      await configure(node, lines);
      await (isRefused ? assertJoin(2, [ID]) : assertJoin(0, []));
    }
  });

  test('pass-through lifts the refusal for a mount that was made with it', async (t) => {
    t.after(() => node.run('umount /srv/new').then(() => configure(node)));
    const option = 'vol performance.write-behind-pass-through';
    await node.run(
      `gluster volume set ${option} on; mkdir /srv/new; mount -t glusterfs localhost:/vol /srv/new`,
    );
    await assertJoin(2, [ID]);
    await node.run(`gluster volume reset ${option}`);
    await configure(node, { share: 'path = /srv/new/share' });
    await assertJoin(0, []);
  });

  test('with shares in the registry and no CTDB, join goes on, and says that it cannot tell', async (t) => {
    t.after(() => configure(node));
    await configure(node, { global: 'include = registry' });
    await assertJoin(0, ['samba-unknown']);
  });

  test('so it does in a cut', async (t) => {
    const { status, output } = await inCut(t, joinOf(node, '--dry-run'));
    assert.deepEqual([status, idsIn(output)], [0, ['samba-unknown']], output);
  });

  test("with the remedy's line, all nodes join, and are well", async () => {
    const [line] = /accept_warnings = [\w, -]*\w/.exec(await assertJoin(2, [ID]));
    for (const one of nodes) await one.run(`echo '${line}' >>/etc/ctdb/etcd; ${joinOf(one)}`);
    await follow(node, 'share-start');
    await share.untilWell();
  });

  test('without that line check warns, the monitor does not, and join works', async () => {
    await node.run(`sed -i 's/, ${ID}//' /etc/ctdb/etcd`);
    const { status, output } = await node.try('ctdb_etcd_lock check --brief');
    assert.deepEqual([status, idsIn(output)], [1, [ID]], output);
    await node.until('ctdb_etcd_lock check --plugin');
    await assertJoin(0, [], '');
  });

  test('in a cut check ends, with a note', async (t) => {
    const { output } = await inCut(t, 'ctdb_etcd_lock check');
    assert.match(output, /^note .*\[samba-unknown\]/m);
  });

  test('with write-behind off, all is well', async () => {
    await follow(node, 'gluster-settings');
    await share.untilWell();
  });
});
