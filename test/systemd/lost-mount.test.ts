// A node of the first share loses its mount of GlusterFS while clients write through it: "A lost mount" in docs/storage.md.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { waitFor } from '../support/wait.ts';
import { FirstShare, follow, PUBLIC_ADDRESSES, publicAddressOf, smbclient } from './first-share.ts';
import { GLUSTER_PORTS, serveVolume } from './gluster.ts';
import { WAIT_MS } from './machine.ts';

const MOUNT_PROCESS = "'^/usr/sbin/glusterfs .* /srv/files$'";
const UNMOUNT = 'umount --lazy /srv/files';
const LOSSES = {
  'the storage is unmounted': UNMOUNT,
  "Gluster's client gets SIGTERM": `pkill -TERM -f ${MOUNT_PROCESS}`,
  // This one leaves a mount that fails every call.
  "Gluster's client is killed": `pkill -KILL -f ${MOUNT_PROCESS}`,
};
const OWN_ADDRESS = '192.0.2.2';
/** smbclient prints the speed, in brackets, once the file is written and closed. */
const ACKNOWLEDGED = /(?<=putting file hello.txt as \\)\S+(?= \()/g;

describe('a lost mount of GlusterFS', () => {
  const share = new FirstShare();
  let nodes, node, client;
  let count = 0;

  before(async () => {
    ({ nodes, client } = await share.boot('bookworm', GLUSTER_PORTS));
    // The page's commands run there, so it would have any directory that they made by mistake.
    node = nodes[1];
    // The worst case: the client's user may write to the bare mount point.
    await node.run('install -d -o 2000 -m 777 /srv/files');
    await serveVolume(nodes);
    await share.followPage();
  });
  after(() => share.destroy());

  /** Writes a new file in a new session. Resolves to its name if the server has acknowledged it. */
  async function put(address) {
    const name = `file-${(count += 1)}`;
    const { status } = await client.try(`timeout 10 ${smbclient(address)} -c 'put hello.txt ${name}'`);
    return status === 0 ? name : undefined;
  }

  /** One session writes file after file. Resolves to a function that ends it, and gives the acknowledged names. */
  async function keepWriting(address) {
    const name = `session-${(count += 1)}`;
    const commands = `seq inf | xargs -I N sh -c "echo put hello.txt ${name}-N; sleep 0.5"`;
    await client.run(`systemd-run --unit ${name} --remain-after-exit --same-dir \
      sh -c '${commands} | ${smbclient(address)} >${name} 2>&1'`);
    await client.until(`grep average ${name}`);
    return async () => (await client.run(`systemctl stop ${name}; cat ${name}`)).match(ACKNOWLEDGED);
  }

  /** Resolves to what was on the node's own disk. */
  async function mountAgain() {
    await node.run('if findmnt /srv/files; then systemctl stop ctdb; umount /srv/files; fi');
    const stranded = await node.run('find /srv/files -mindepth 1 -printf "%P\\n" -delete');
    await node.run('systemctl start /srv/files; systemctl start ctdb');
    await node.until('ctdb -T 5 nodestatus all');
    return stranded;
  }

  async function assertSurvives(t, loss, path) {
    const address = await publicAddressOf(node);
    await client.until(`timeout 10 ${smbclient(address)} -c ls`);
    const endSession = await keepWriting(address);
    const lostMs = Date.now();
    await node.run(loss);
    await node.until('! ls /srv/files/share');
    // The public address can move before a client has tried it.
    const names = [await put(OWN_ADDRESS)];
    const isServedElsewhere = async () => {
      const hasMoved = (await node.try(PUBLIC_ADDRESSES)).output === '';
      names.push(await put(address));
      return hasMoved && names.at(-1) !== undefined;
    };
    await waitFor(`another node serves ${address}`, isServedElsewhere, { withinMs: WAIT_MS, everyMs: 500 });
    const pauseS = (Date.now() - lostMs) / 1_000;
    assert.match((await node.try('ctdb scriptstatus')).output, /not (available|mounted)/);
    const acknowledged = [...names.filter(Boolean), ...(await endSession())];
    t.diagnostic(`served again after ${pauseS.toFixed(1)} s; ${acknowledged.length} files acknowledged`);

    assert.equal(await mountAgain(), '');
    for (const name of acknowledged) assert.equal(await nodes[0].run(`cat ${path}/${name}`), 'hello\n');
    assert.ok(await put(OWN_ADDRESS));
  }

  test('a second run of the block for the mount adds no second entry', async () => {
    await node.try(pageBlock('sh gluster-mount'));
    assert.equal(await node.run('cat /etc/fstab /proc/mounts | grep -c /srv/files'), '2\n');
  });

  for (const [title, loss] of Object.entries(LOSSES))
    test(`${title}: the address moves, and no acknowledged file is lost`, (t) =>
      assertSurvives(t, loss, '/srv/files/share'));

  test('a second file system is taken down while a client of another share stays connected', async () => {
    const onAll = (script) => Promise.all(nodes.map((one) => one.run(script)));
    await onAll(`mkdir /srv/old; echo 'none /srv/old tmpfs mode=777 0 0' >>/etc/fstab; mount /srv/old
      cp /etc/samba/smb.conf .; printf '[old]\npath = /srv/old\n' >>/etc/samba/smb.conf; smbcontrol smbd reload-config`);
    await onAll(pageBlock('sh share-unit').replace('/srv/files', '/srv/files /srv/old'));
    const toShare = (name) => smbclient(OWN_ADDRESS).replace('/files', `/${name}`);
    await client.until(`${toShare('old')} -c ls`);
    for (const name of ['files', 'old']) {
      await client.run(`systemd-run --unit ${name} --same-dir \
        sh -c '(until [ -e go ]; do sleep 0.2; done; echo tcon old) | ${toShare(name)} >${name}.said 2>&1'`);
      await node.until(`smbstatus --shares | grep -w ^${name}`);
    }

    await onAll('cp smb.conf /etc/samba');
    await follow(node, 'close-share');
    await node.until('! smbstatus --shares | grep -w ^old');
    assert.match(await client.until('touch go; grep tcon files.said'), /NT_STATUS_BAD_NETWORK_NAME/);
    for (const one of nodes) await follow(one, 'share-unit');
    await onAll("umount /srv/old; sed -i '/srv.old/d' /etc/fstab");
    await share.assertAllServe();
  });

  describe('on a site that shares the mount point itself', () => {
    before(async () => {
      for (const one of nodes)
        await one.run(`sed -i 's|path = .*|path = /srv/files|' /etc/samba/smb.conf
          chown alice /srv/files; smbcontrol smbd reload-config`);
    });

    test("without the watch, a file lands on the node's own disk, which the block reports and keeps", async () => {
      await node.run(UNMOUNT);
      const name = await put(OWN_ADDRESS);
      await node.until('ctdb event run 30 legacy monitor; ctdb nodestatus');
      await node.run('systemctl start /srv/files');
      for (const one of nodes) assert.equal(/own disk/.test(await follow(one, 'watch-mounts')), one === node);
      assert.equal(await mountAgain(), `${name}\n`);
    });

    for (const [title, loss] of Object.entries(LOSSES))
      test(`with the watch, ${title}: the address moves, and no acknowledged file is lost`, (t) =>
        assertSurvives(t, loss, '/srv/files'));
  });
});
