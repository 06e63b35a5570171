// `leave` on a node with a history: it takes back what `join` did there, and nothing else.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { DROP_IN_FILES } from '../../src/ctdb/files/drop-in.ts';
import { makeSite } from '../support/join-network.ts';
import { lacks } from '../support/namespaces.ts';
import { PREVIOUS, RELEASE_1_3, RELEASE_1_4 } from '../support/previous-release.ts';

const LEAVE = 'ctdb_etcd_lock leave';
const WITHOUT_MEMBER = ['fs1=10.0.0.1,ctdb-only', 'fs2=10.0.0.2'];
const UNITS = '/etc/systemd/system';
const DROP_IN = `${UNITS}/ctdb.service.d/handover.conf`;

async function makeNode(list = WITHOUT_MEMBER) {
  const site = await makeSite();
  await site.init(...list);
  return { ...(await site.addLoneNode()), [Symbol.dispose]: site[Symbol.dispose] };
}

const filesOf = async (node) => (await node.files()).match(/.*etc\/(ctdb|systemd).*/g);
const joinBy = async (release, node) => node.join.replace('ctdb_etcd_lock', shellWord(await release.build()));

async function assertFails(node, id, command) {
  const { status, stdout, stderr } = await node.try(command);
  assert.ok(status === 2 && (stdout + stderr).includes(`[${id}]`), `${command}: ${stdout}${stderr}`);
  return stderr;
}

describe('leave', { skip: lacks('sandbox'), concurrency: 3 }, () => {
  test('refuses while ctdbd hangs', async () => {
    using node = await makeNode();
    await node.run(`${node.join}; mkfifo /run/reclock`);
    const joined = await filesOf(node);
    await assertFails(node, 'leave-running', `${LEAVE} --force`);
    assert.deepEqual(await filesOf(node), joined);
  });

  const SHARED = `mkdir /run/shared; cd /run/shared; touch ctdb.tunables etcd; echo 10.0.0.1 >nodes
    printf '[cluster]\\ncluster lock = /shared/lock\\n' >ctdb.conf`;
  for (const [how, share] of [
    ['links', 'ln -s /run/shared/* /etc/ctdb'],
    ['a linked directory', 'rmdir /etc/ctdb; ln -s /run/shared /etc/ctdb'],
    ['a mounted directory', 'mount --bind /run/shared /etc/ctdb'],
  ])
    test(`keeps files that the nodes share by ${how}, unless it is told that all leave`, async () => {
      using node = await makeNode();
      const shared = () => node.run('md5sum /run/shared/*');
      await node.run(`${SHARED}; ${share}`);
      const original = await shared();
      await node.run(`${node.join}; ${LEAVE} --force --shared`);
      assert.equal(await shared(), original);

      await node.run(node.join);
      const joined = await shared();
      const { status, stderr } = await node.try(`${LEAVE} --force; test ! -e /etc/ctdb-etcd`);
      assert.equal(await shared(), joined);
      assert.equal(status, 0, stderr);
      assert.match(stderr, /\[setup-kept\][^]*disable --now ctdb.*\[leave-ctdb\]/);
    });

  test('changes nothing if a file is edited while it asks, and lists its steps once', async () => {
    using node = await makeNode();
    await node.run(node.join);
    const ask = (meanwhile) => `rm -f shown; touch shown
      { until grep -q y/N shown; do sleep 0.1; done; ${meanwhile}; echo y; } | script -qefc '${LEAVE}' shown`;
    await assertFails(node, 'setup-changed', ask("echo 'transport = tcp' >>/etc/ctdb/ctdb.conf"));
    await node.run('grep cluster-id /etc/ctdb/ctdb.conf; ls /etc/ctdb-etcd/cluster.json /etc/ctdb/nodes');
    assert.equal((await node.run(ask('true'))).match(/ca\.pem/g).length, 1);
    assert.equal(await node.run('cat /etc/ctdb/ctdb.conf'), '[cluster]\ntransport = tcp\n');
  });

  test('a step does not write over what was edited during an earlier step', async () => {
    using node = await makeNode(['fs1=10.0.0.1']);
    await node.run(`echo 'if [ $1 = enable ]; then echo "[logging]" >/etc/ctdb/ctdb.conf; fi' >/run/hook`);
    await assertFails(node, 'setup-changed', node.join);
    assert.match(
      await node.run(`${node.join} >/dev/null; cat /etc/ctdb/ctdb.conf`),
      /logging[^]*cluster lock/,
    );
  });

  test('keeps a nodes file and a drop-in that were edited after join', async () => {
    using node = await makeNode();
    await node.run(`${node.join}; echo 10.0.0.9 >>/etc/ctdb/nodes; echo Nice=1 >>${DROP_IN}`);
    const edited = () => node.run(`cat /etc/ctdb/nodes ${DROP_IN}`);
    const before = await edited();
    assert.match((await node.try(`${LEAVE} --force`)).stderr, /\[leave-ctdb\][^]*\[setup-kept\]/);
    assert.equal(await edited(), before);
  });

  test('removes the drop-in that the removal of the package has left', async () => {
    using node = await makeNode();
    const bare = await filesOf(node);
    const postrm = readFileSync(new URL('../../packaging/debian/postrm', import.meta.url), 'utf8');
    await node.run(`${node.join}; cat >${DROP_IN} ${/<<'END'[^]*?^END/m.exec(postrm)[0]}\n${LEAVE} --force`);
    assert.deepEqual(await filesOf(node), bare);
  });

  for (const release of [undefined, RELEASE_1_3, RELEASE_1_4, PREVIOUS])
    test(
      `gives back the keys and the drop-in of a site${release ? `, also after release ${release.version}` : ''}`,
      { skip: release?.lacking },
      async () => {
        using node = await makeNode();
        await node.run(`mkdir -p /etc/ctdb-etcd ${UNITS}/ctdb.service.d; echo '[Unit]' >${DROP_IN}
          cd /etc/ctdb-etcd; echo own | tee ca.pem client.pem member.pem; chown nobody client.pem`);
        const original = await filesOf(node);
        await node.run(`${LEAVE} --force`);
        assert.deepEqual(await filesOf(node), original);
        await node.run(`${release ? await joinBy(release, node) : node.join}; ${LEAVE} --force`);
        assert.deepEqual(await filesOf(node), original);
      },
    );

  for (const release of [undefined, RELEASE_1_3, RELEASE_1_4]) {
    const after = release ? `, after release ${release.version}` : '';
    const options = { skip: release?.lacking };

    test(`keeps the backups that the site has made, and removes those of join${after}`, options, async () => {
      using site = await makeSite();
      await site.init(...WITHOUT_MEMBER);
      const node = await site.addLoneNode();
      const join = release ? await joinBy(release, node) : node.join;
      // The first two could be from join, by their text.
      await node.run(`mkdir /etc/ctdb-etcd; cd /etc/ctdb; printf '10.0.0.1\\n10.0.0.2\\n' >nodes.~1~
        echo '[cluster]' >ctdb.conf.~1~; echo own >/etc/ctdb-etcd/ca.pem.~1~`);
      const later = 'echo 10.0.0.9 >/etc/ctdb/nodes.~9~';
      await node.run(later);
      const original = await filesOf(node);
      await node.run(`rm /etc/ctdb/nodes.~9~; ${join}`);
      await site.init(...WITHOUT_MEMBER, 'fs3=10.0.0.3,ctdb-only');
      await node.run(`${join}; test -e /etc/ctdb/nodes.~2~; ${later}; ${LEAVE} --force`);
      assert.deepEqual(await filesOf(node), original);
    });

    test(`keeps a ca.pem to which the site has added its own CA${after}`, options, async () => {
      using node = await makeNode();
      await node.run(`${release ? await joinBy(release, node) : node.join}; cd /etc/ctdb-etcd
        openssl req -x509 -newkey ed25519 -nodes -keyout /dev/null -subj /CN=site >>ca.pem`);
      const both = await node.run('cat /etc/ctdb-etcd/ca.pem');
      await node.run(`${LEAVE} --force`);
      assert.equal(await node.run('cat /etc/ctdb-etcd/*'), both);
    });
  }

  test(
    'join replaces the units of release 1.3, and leave removes them',
    { skip: RELEASE_1_3.lacking },
    async () => {
      using node = await makeNode();
      const bare = await filesOf(node);
      await node.run(
        `${await joinBy(RELEASE_1_3, node)}; sleep 1000 &>/dev/null & echo $! >/run/ctdb-etcd-handover.pid`,
      );
      await node.run(node.join);
      for (const [name, text] of Object.entries(DROP_IN_FILES))
        assert.equal(await node.run(`cat ${UNITS}/${name}`), text);
      await node.run(`test ! -e /run/ctdb-etcd-handover.pid -a ! -e ${UNITS}/ctdb-etcd-handover.service`);
      await node.run(`${LEAVE} --force`);
      assert.deepEqual(await filesOf(node), bare);
    },
  );

  test('keeps the units that a site has copied from release 1.3', { skip: RELEASE_1_3.lacking }, async () => {
    using node = await makeNode();
    const join = await joinBy(RELEASE_1_3, node);
    await node.run(
      `mkdir -p ${UNITS}; cp -r ${shellWord(RELEASE_1_3.tree)}/packaging/systemd/ctdb* ${UNITS}`,
    );
    const original = await filesOf(node);
    await node.run(`${join}; ${node.join}; ${LEAVE} --force`);
    assert.deepEqual(await filesOf(node), original);
  });

  const LOCAL = 'mkdir /etc/ctdb-etcd; echo >/etc/ctdb-etcd/local.env';
  for (const [where, setUp] of [
    ['on a mount point', 'mkdir /var/lib/ctdb-etcd; mount -t tmpfs tmpfs /var/lib/ctdb-etcd'],
    ['in ETCD_DATA_DIR', `${LOCAL} ETCD_DATA_DIR=/var/lib/fast`],
    ['with its log in ETCD_WAL_DIR', `${LOCAL} ETCD_WAL_DIR=/var/lib/fast/wal`],
  ])
    test(`moves data ${where} aside: the member can come back, and a new cluster starts empty`, async () => {
      using node = await makeNode(['fs1=10.0.0.1']);
      const other = 'ctdb_etcd_lock join other/fs1.bundle';
      await node.run(`${setUp}; ${node.join}; ctdb_etcd_lock init --name FILES --out other fs1=10.0.0.1`);
      await node.etcdctl('put x kept');
      await assertFails(node, 'join-other-data', other);
      await node.run(`${LEAVE} --force`);
      const [wayBack] = /mv -T .*(?= ; and repeat)/.exec(await assertFails(node, 'join-quorum', node.join));
      await node.run(`${wayBack}; ${node.join}`);
      assert.match(await node.etcdctl('get x'), /kept/);
      await node.run(`${LEAVE} --force; ${other}`);
      assert.equal(await node.etcdctl('get x'), '');
    });
});
