// `join` among live etcd members: how they start, come back, are added and are retired. test/systemd adds systemd and CTDB.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { makeSite } from '../support/join-network.ts';
import { DONE } from '../support/join-sandbox.ts';
import { lacks } from '../support/namespaces.ts';
import { RELEASE_1_2 } from '../support/previous-release.ts';
import { waitFor } from '../support/wait.ts';

const THREE = ['fs1=10.0.0.1', 'fs2=10.0.0.2', 'fs3=10.0.0.3'];
const LOSE_DATA = 'rm -r /var/lib/ctdb-etcd/*';
const PROXY = 'export https_proxy=http://127.0.0.1:9 HTTPS_PROXY=http://127.0.0.1:9';

const addNodes = (site, list) => Promise.all(list.map((text) => site.addNode(...text.split('='))));
const untilServing = (nodes) => Promise.all(nodes.map((node) => node.untilServing()));

async function withLastStopped(site) {
  await site.init(...THREE);
  const nodes = await addNodes(site, THREE);
  await Promise.all(nodes.map((node) => node.run(node.join)));
  await untilServing(nodes);
  await nodes.at(-1).stopMember();
  return nodes;
}

/** The cluster ID, and the members as `NAME`, `NAME learner` or ` learner`. */
async function listOn(node) {
  const fields = await node.etcdctl('member list -w fields');
  const members = [...fields.matchAll(/"Name" : "(.*)"[^]*?"IsLearner" : (\w+)/g)];
  return {
    id: BigInt(/"ClusterID" : (\d+)/.exec(fields)[1]).toString(16),
    members: members.map(([, name, isLearner]) => (isLearner === 'true' ? `${name} learner` : name)).sort(),
  };
}

async function assertRefused(node, id, command = node.join) {
  const files = await node.files();
  const { status, stdout, stderr } = await node.try(command);
  assert.ok(status === 2 && stderr.includes(`[${id}]`), `${command}: ${stdout}${stderr}`);
  assert.ok(!stdout.includes(DONE), stdout);
  assert.equal(await node.files(), files);
  return stderr;
}

/** The members lose their data while the rest is off. Neither a boot nor a `join` may start them. */
async function assertNoSecondHistory(nodes) {
  await Promise.all(nodes.map((node) => node.run(LOSE_DATA).then(node.startMember)));
  const neverStarts = async (node) => {
    const hasExited = async () => (await node.try('systemctl is-active ctdb-etcd')).status !== 0;
    await waitFor(`the member of ${node.name} exits`, hasExited, { withinMs: 30_000, everyMs: 100 });
    await node.run('! ls /var/lib/ctdb-etcd/*/member/wal; rm /run/ctdb-etcd.pid');
    await assertRefused(node, 'join-quorum');
  };
  await Promise.all(nodes.map(neverStarts));
}

describe('members', { skip: lacks('sandbox'), concurrency: 3 }, () => {
  for (const [where, settings] of [
    ['in its usual place', ''],
    ['that local.env has moved', 'ETCD_DATA_DIR=/var/lib/ctdb-etcd-moved'],
  ])
    test(`a clone with data ${where} joins after leave, which spares the original`, async () => {
      using site = await makeSite();
      const two = THREE.slice(0, 2);
      const [fs1, clone] = await addNodes(site, two);
      await site.init(two[0]);
      await fs1.run(`mkdir /etc/ctdb-etcd; echo ${settings} >/etc/ctdb-etcd/local.env; ${fs1.join}`);
      await fs1.untilServing();
      await fs1.stopMember();
      const disk = `${site.directory}/disk.tar`;
      await fs1.run(`tar -cSPf ${disk} /etc/{ctdb*,passwd,group,systemd/system/ctdb*} /var/lib/ctdb-etcd*`);
      await clone.run(`tar -xPf ${disk}; rm ${disk}`);
      await Promise.all([fs1.startMember(), clone.startMember()]);
      await fs1.untilServing();
      await site.init(...two);
      assert.match(await assertRefused(clone, 'join-other-data'), /ctdb_etcd_lock leave/);

      const left = await clone.try('ctdb_etcd_lock leave --force');
      assert.deepEqual([left.status, left.stderr], [0, '']);
      assert.doesNotMatch(left.stdout, /,retired/);
      assert.deepEqual((await listOn(fs1)).members, ['fs1']);
      await clone.run(clone.join);
      await untilServing([fs1, clone]);
      assert.deepEqual((await listOn(fs1)).members, ['fs1', 'fs2']);
    });

  test('three start one cluster, and one that has lost its data comes back only as a new member', async () => {
    using site = await makeSite();
    await site.init(...THREE);
    const nodes = await addNodes(site, THREE);
    const [fs1, fs2, fs3] = nodes;
    assert.match(await fs1.run(`${PROXY}; ${fs1.join}`), /^Next: .*waits for its peers.*10\.0\.0\.2:2380/m);
    await Promise.all([fs2, fs3].map((node) => node.run(`${PROXY}; ${node.join}`)));
    await untilServing(nodes);
    await fs1.run(`${PROXY}; . /etc/ctdb-etcd/etcdctl.sh; etcdctl put x first-history`);
    const first = await listOn(fs1);
    assert.deepEqual(first.members, ['fs1', 'fs2', 'fs3']);
    assert.match(await fs1.run('cat /etc/ctdb/ctdb.conf'), new RegExp(`--cluster-id (0x)?${first.id}\n`));

    // A new machine, which knows nothing of the old one.
    await fs3.stopMember();
    await fs3.run(`${LOSE_DATA} /etc/ctdb-etcd`);
    const other = `ctdb_etcd_lock init --name FILES --out other ${THREE.join(' ')} >/dev/null`;
    for (const command of [`${other}; ctdb_etcd_lock join`, 'ctdb_etcd_lock join --replace'])
      assert.match(await assertRefused(fs3, 'join-other-cluster', `${command} other/fs3.bundle`), /TLS/);
    await assertRefused(fs3, 'join-replace');
    assert.match(await fs3.run(`${fs3.join} --replace`), /remove the old member[^]*as a learner[^]*promote/);
    await fs3.untilServing();
    assert.deepEqual(await listOn(fs1), first);

    await Promise.all(nodes.map((node) => node.stopMember()));
    await assertNoSecondHistory([fs2, fs3]);
    // As after `leave`.
    await fs2.run('cd /var/lib; rm -r /etc/ctdb-etcd; mv ctdb-etcd ctdb-etcd.1700000000');
    await assertRefused(fs2, 'join-quorum');
  });

  test('one member grows to three and shrinks again, and no step costs the quorum or the holder', async () => {
    using site = await makeSite();
    await site.init(THREE[0]);
    const [fs1, fs2, fs3] = await addNodes(site, THREE);
    await fs1.run(fs1.join);
    await fs1.untilServing();
    const { id } = await listOn(fs1);

    await site.init(...THREE.slice(0, 2));
    await assertRefused(fs1, 'join-order');
    await fs2.run('ip rule add to 10.0.0.1 ipproto tcp dport 2380 prohibit');
    await assertRefused(fs2, 'join-peers');
    await fs2.run('ip rule delete to 10.0.0.1');
    // The learner does not start, and the cluster of one keeps its quorum.
    await fs2.run(`echo 'if [ $1 = enable ]; then rm /run/hook; exit 1; fi' >/run/hook; ! ${fs2.join}`);
    assert.deepEqual((await listOn(fs1)).members, [' learner', 'fs1']);
    await assertRefused(fs1, 'join-order');
    await site.init(...THREE);
    await assertRefused(fs3, 'join-learner');
    // It starts, as after a kill of `join` and a reboot.
    await fs2.startMember();
    await fs2.run('until ls /var/lib/ctdb-etcd/*/member/wal; do sleep 0.1; done');
    assert.match(await fs2.run(fs2.join), /promote/);
    await fs3.run(fs3.join);
    await untilServing([fs2, fs3]);
    assert.deepEqual(await listOn(fs3), { id, members: ['fs1', 'fs2', 'fs3'] });
    assert.match(await fs1.run(fs1.join), /\+ hosts = .*10\.0\.0\.3/);

    await site.init(`${THREE[0]},retired`, ...THREE.slice(1));
    await fs3.stopMember();
    await assertRefused(fs2, 'join-quorum');
    await fs3.startMember();
    await fs3.untilServing();

    const record = { host: 'fs2', pid: 1, start_ticks: 1, ttl: 9, refresh: 2, boot_id: '', namespaces: '' };
    const hold = (more) =>
      fs2.etcdctl(`put /_locks/_ctdb/FILES/1 '${JSON.stringify({ ...record, ...more })}'`);
    await hold({ via: '10.0.0.1:2379' });
    assert.match((await fs2.try(`${fs2.join} --dry-run`)).stderr, /\[join-holder\]/);
    const { status, stderr } = await fs2.try(fs2.join);
    assert.ok(status === 2 && stderr.includes('[join-holder]'), stderr);
    assert.equal((await listOn(fs2)).members.length, 3);
    // A holder that starts now knows only the members that stay.
    assert.match(await fs2.run('cat /etc/ctdb/etcd'), /^hosts = \S+\.2:2379, \S+\.3:2379$/m);
    await hold({ via: '10.0.0.1:2379', hosts: '10.0.0.1:2379 10.0.0.3:2379' });
    const removal = /remove the retired member fs1/;
    assert.match(await fs2.run(fs2.join), removal);
    assert.deepEqual(await listOn(fs2), { id, members: ['fs2', 'fs3'] });
    assert.doesNotMatch(await fs3.run(fs3.join), removal);
  });

  test('a new member is waited for, but not by a renewal, nor by the removal that it needs', async () => {
    using site = await makeSite();
    await site.init(...THREE);
    const [fs1, fs2] = await addNodes(site, THREE.slice(0, 2));
    await Promise.all([fs1, fs2].map((node) => node.run(node.join)));
    await untilServing([fs1, fs2]);
    await site.init(...THREE, 'fs4=10.0.0.4');
    await assertRefused(fs1, 'join-order');
    await site.init(...THREE.with(2, `${THREE[2]},retired`), 'fs4=10.0.0.4');
    const { status, stdout, stderr } = await fs1.try(fs1.join);
    assert.ok(status === 0 && stderr.includes('[join-order]'), stderr);
    assert.match(stdout, /remove the retired member fs3/);

    await Promise.all([fs1, fs2].map((node) => node.stopMember()));
    await site.init();
    assert.match(await assertRefused(fs2, 'join-order'), /cannot find out/);
    assert.match(await fs1.run(fs1.join), /update \S+client.pem/);
  });

  test('a cluster of release 1.2 carries on, and gets the mends', { skip: RELEASE_1_2.lacking }, async () => {
    const list = ['fs1=fd00::1', 'fs2=fd00::2', 'fs3=fd00::3'];
    const previous = shellWord(await RELEASE_1_2.build());
    using site = await makeSite();
    const nodes = await addNodes(site, list);
    const [fs1, fs2, fs3] = nodes;
    const joinAsBefore = (node) => node.join.replace('ctdb_etcd_lock', previous);
    await fs1.run(`${previous} init --name FILES --out ${site.directory} ${list.join(' ')}`);
    await Promise.all([fs1.run(joinAsBefore(fs1)), fs2.run(joinAsBefore(fs2)), fs3.run(fs3.join)]);
    await untilServing(nodes);
    const { id } = await listOn(fs1);

    await site.init();
    assert.match(await fs1.run(fs1.join), /close \S+bootstrap.env[^]*systemctl restart ctdb-etcd/);
    // CTDB places public addresses, and Linux sends from them. fs1 and fs3 alone have to find each other.
    await Promise.all(nodes.map((node) => node.stopMember()));
    for (const node of [fs1, fs3]) {
      await node.run(`ip address add ${node.address}00/64 dev eth0 nodad`);
      assert.match(await node.run('ip route get fd00::2'), new RegExp(`src ${node.address}00 `));
      await node.startMember();
    }
    await untilServing([fs1, fs3]);

    await site.init(list[0], `${list[1]},retired`, list[2]);
    assert.match(await fs1.run(fs1.join), /remove the retired member fs2/);
    assert.deepEqual(await listOn(fs1), { id, members: ['fs1', 'fs3'] });

    await Promise.all([fs1, fs3].map((node) => node.stopMember()));
    await assertNoSecondHistory([fs1]);
  });

  test(
    'a node that only release 1.2 has joined does not start a second history',
    { skip: RELEASE_1_2.lacking },
    async () => {
      using site = await makeSite();
      const fs1 = await site.addNode('fs1', '10.0.0.1');
      const old = shellWord(await RELEASE_1_2.build());
      await fs1.run(`${old} init --name FILES --out ${site.directory} ${THREE.join(' ')}
        ${fs1.join.replace('ctdb_etcd_lock', old)}`);
      await fs1.stopMember();
      await fs1.run(LOSE_DATA);
      await assertRefused(fs1, 'join-quorum');
    },
  );

  test('after leave, join names the data that was moved aside, and goes on with it', async () => {
    using site = await makeSite();
    await site.init(THREE[0]);
    const fs1 = await site.addNode('fs1', '10.0.0.1');
    await fs1.run(fs1.join);
    await fs1.etcdctl('put x kept');
    await fs1.run('ctdb_etcd_lock leave --force');
    const [wayBack] = /mv -T \S+ \S+/.exec(await assertRefused(fs1, 'join-quorum'));
    await fs1.run(`${wayBack}; ${fs1.join}`);
    assert.match(await fs1.etcdctl('get x'), /kept/);
  });

  test('a member that etcd has removed is not taken for one that waits', async () => {
    using site = await makeSite();
    const [fs1, , fs3] = await withLastStopped(site);
    await fs3.run(`cp ${site.directory}/fs3.bundle .`);
    await site.init(...THREE.with(2, `${THREE[2]},retired`));
    await fs1.run(fs1.join);
    await assertRefused(fs3, 'join-removed', 'ctdb_etcd_lock join fs3.bundle');
  });

  test('a stopped member is not started with an etcd that the others could not run beside', async () => {
    using site = await makeSite();
    const [, , fs3] = await withLastStopped(site);
    await fs3.run(`printf '#!/bin/sh\\necho etcd Version: 3.99.0' >/run/later; chmod 755 /run/later
      mount --bind /run/later /run/bin/etcd`);
    const { status, stderr } = await fs3.try(fs3.join);
    assert.ok(status === 2 && stderr.includes('[join-version]'), stderr);
    await fs3.run('test ! -e /run/ctdb-etcd.pid');
  });

  test('an etcd that another user can exchange is not run, and a log that local.env moves is found', async () => {
    using site = await makeSite();
    await site.init(THREE[0]);
    const fs1 = await site.addNode('fs1', '10.0.0.1');
    await fs1.run(`cd /run; mkdir -m 1777 sticky; mkdir sticky/in own good; chown nobody own
      printf '#!/bin/sh\\ntouch /run/ran; exec etcd "$@"' >good/etcd; chmod 755 good/etcd
      cp good/etcd sticky/in; cp good/etcd own; install -o nobody good/etcd good/owned; install -m 775 good/etcd good/group
      ln -s ../good/etcd own/link; ln -s /run/own/link good/detour; ln -s loop good/loop; ln -s ../good/etcd good/link`);
    for (const path of ['sticky/in/etcd', 'own/etcd', 'good/owned', 'good/group', 'good/detour', 'good/loop'])
      await assertRefused(fs1, 'join-etcd', `${fs1.join} --etcd /run/${path}`);
    await fs1.run('test ! -e /run/ran');

    const moveLog = (to) => `printf 'ETCD_WAL_DIR="${to}"\\n' >/etc/ctdb-etcd/local.env`;
    await fs1.run(`mkdir /etc/ctdb-etcd; ${moveLog('/var/lib/fast/wal')}; ${fs1.join} --etcd /run/good/link`);
    await fs1.run('ls /var/lib/fast/wal/*.wal');
    await site.init();
    const steps = (await fs1.run(fs1.join)).match(/(?<=^Done: )\S+ \S+/gm);
    assert.deepEqual(steps, [
      'update /etc/ctdb-etcd/client.pem',
      'update /etc/ctdb-etcd/member.pem',
      'close /etc/ctdb-etcd/member.pem.~1~',
      'update /etc/ctdb-etcd/cluster.json',
    ]);
    await fs1.stopMember();
    await fs1.run('mv /var/lib/ctdb-etcd /var/lib/aside');
    await assertRefused(fs1, 'join-other-data');
    await fs1.run('cd /var/lib; mv aside ctdb-etcd; mv fast/wal ctdb-etcd/*/member/');
    await assertRefused(fs1, 'join-other-data');
  });
});
