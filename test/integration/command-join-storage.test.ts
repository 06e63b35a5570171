// Which `join` refuses GlusterFS's write-behind, and which commands ask the mount and its pool. test/systemd has a real volume.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { NEEDS_FUSE } from '../support/fuse.ts';
import { makeSite } from '../support/join-network.ts';
import { ROLES, standIn } from '../support/joined-node.ts';
import { lacks } from '../support/namespaces.ts';

const ID = 'samba-gluster-cache';
const LATE = 'samba-gluster-timeout';
const ACCEPT = `echo 'accept_warnings = ${ID}' >>/etc/ctdb/etcd`;

// Nothing serves this mount, so a stand-in for awk answers in its place.
const MOUNT = `mkdir /run/files
  mount -i -t fuse.glusterfs -o fd=3,rootmode=40000,user_id=0,group_id=0 localhost:/vol /run/files 3<>/dev/fuse`;
const AWK = `case $2 in /run/files/*) touch /run/asked; . /run/volume ;; *) exec /usr/bin/awk "$@" ;; esac`;
const CLIENT = 'vol-client-0 fs1:/brick';
const [ON, OFF, BROKEN] = [`echo ${CLIENT} on`, `echo ${CLIENT}`, 'exit 2'].map(
  (one) => `echo ${one} >/run/volume`,
);

const GLUSTER = `touch /run/asked /run/pool-asked
  case $2 in info) echo Brick1: fs1:/brick ;; get) printf '%s 1\\n' server.keepalive-time server.keepalive-interval
    echo features.cache-invalidation off
    echo network.ping-timeout 20; echo server.tcp-user-timeout $(cat /run/timeout) ;; esac`;

async function nodeOnGluster(list = ROLES['with CTDB and a member']) {
  const site = await makeSite();
  await site.init(...list);
  const node = await site.addLoneNode();
  await standIn(node, 'awk', AWK);
  await standIn(node, 'testparm', String.raw`printf '[data]\n\tpath = /run/files/data\n\tread only = No\n'`);
  await standIn(node, 'gluster', GLUSTER);
  await node.run(`${MOUNT}; ${ON}; echo 20 >/run/timeout`);
  return { ...node, site, [Symbol.dispose]: site[Symbol.dispose] };
}

async function assertRefused(node, options = '') {
  const files = await node.files();
  const { status, stdout, stderr } = await node.try(`${node.join} ${options}`);
  assert.deepEqual([status, stdout, await node.files()], [2, '', files]);
  assert.match(stderr, new RegExp(`\\[data\\].*gluster volume set vol .*\\[${ID}\\]`, 's'));
}

const asks = async (node, command) =>
  (await node.try(`rm -f /run/asked; ${command} || true; test -e /run/asked`)).status === 0;

async function verdictsOf(node, pattern = /^samba-/) {
  const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json')).stdout);
  return results.filter(({ id }) => pattern.test(id)).map(({ verdict, id }) => `${verdict} ${id}`);
}

describe("GlusterFS's write-behind", { skip: lacks('sandbox') || NEEDS_FUSE.skip }, () => {
  test('refuses the first join, also while CTDB runs, and after --prepare', async () => {
    using node = await nodeOnGluster();
    for (const options of ['', '--prepare', '--dry-run']) await assertRefused(node, options);
    await node.run(`${OFF}; ${node.join} --prepare; ${ON}; echo /lock >/run/reclock`);
    await assertRefused(node);
  });

  test('can be accepted before the first join, which adds its own entry, and leave takes only that back', async () => {
    using node = await nodeOnGluster();
    await node.run(`${ACCEPT}; ${node.join} --prepare`);
    assert.deepEqual(await verdictsOf(node, /^(joined|warn|name)-/), ['warning joined-prepared']);
    await node.run(node.join);
    assert.match(
      await node.run('cat /etc/ctdb/etcd'),
      new RegExp(`^accept_warnings = version-bug, ${ID}$`, 'm'),
    );
    assert.deepEqual(await verdictsOf(node), [`note ${ID}`]);
    assert.equal(
      await node.run('ctdb_etcd_lock leave --force >&2; cat /etc/ctdb/etcd'),
      `accept_warnings = ${ID}\n`,
    );
  });

  test('is not looked for by the join of a node that has joined, whatever it has lost, until it leaves', async () => {
    using node = await nodeOnGluster(ROLES['without a member']);
    await node.run(`${OFF}; ${node.join}; ${ON}; cp -a /etc/ctdb-etcd /etc/ctdb /run`);
    for (const loss of [
      '',
      '/etc/ctdb-etcd/cluster.json',
      '/etc/ctdb-etcd/*',
      '/etc/ctdb-etcd/journal.json /etc/systemd/system/ctdb.service.d',
      // As after a run that was interrupted when it had changed only ctdb.conf.
      '/etc/ctdb/etcd /etc/ctdb-etcd/cluster.json',
    ]) {
      await node.run(`cp -a /run/ctdb-etcd /run/ctdb /etc; rm -f /run/asked
        ${loss && `rm -r ${loss}`}
        ${node.join}; test ! -e /run/asked`);
    }
    await node.run(`rm -r ${node.site.directory}/*`);
    await node.site.init(...ROLES['without a member']);
    await node.run(`${node.join}; ctdb_etcd_lock leave --force`);
    await assertRefused(node);
  });

  test('does not matter on a machine without CTDB', async () => {
    using node = await nodeOnGluster(ROLES['without CTDB']);
    await node.run(`${node.join}; test ! -e /run/asked`);
    assert.equal(await asks(node, 'ctdb_etcd_lock check'), false);
  });

  test('refuses nothing where the mount does not tell, and both commands say so', async () => {
    using node = await nodeOnGluster();
    assert.match(await node.run(`${BROKEN}; ${node.join} 2>&1`), /\[samba-unknown\]/);
    assert.deepEqual(await verdictsOf(node), ['note samba-unknown', 'note samba-unknown']);
  });

  test('is a warning of check, also with the old lock and without the fence, and nothing else asks the mount', async () => {
    using node = await nodeOnGluster();
    await node.run(`${OFF}; ${node.join}; ${ON}`);
    await node.untilServing();
    assert.equal(await asks(node, 'ctdb_etcd_lock check'), true);
    for (const words of ['check --plugin', 'status', 'status --openmetrics'])
      assert.equal(await asks(node, `ctdb_etcd_lock ${words}`), false, words);
    await node.run(
      "echo 'fence = no' >>/etc/ctdb/etcd; sed -i 's|lock = .*|lock = /lock|' /etc/ctdb/ctdb.conf",
    );
    assert.deepEqual(await verdictsOf(node), [`warning ${ID}`]);
  });

  test('bricks that wait too long refuse no join, and are a warning of check that can be accepted', async () => {
    using node = await nodeOnGluster();
    await node.run(`${OFF}; echo 42 >/run/timeout; ${node.join}; test ! -e /run/pool-asked`);
    await node.untilServing();
    assert.deepEqual(await verdictsOf(node), [`warning ${LATE}`]);
    await node.run(`sed -i 's/^accept_warnings.*/&, ${LATE}/' /etc/ctdb/etcd`);
    assert.deepEqual(await verdictsOf(node), [`note ${LATE}`]);
  });
});
