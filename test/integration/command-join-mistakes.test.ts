// Mistakes of an administrator with which `join` could harm a cluster that runs.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { etcdProgram } from '../support/etcd-cluster.ts';
import { makeSite } from '../support/join-network.ts';
import { DONE } from '../support/join-sandbox.ts';
import { lacks } from '../support/namespaces.ts';
import { PREVIOUS, RELEASE_1_3, RELEASE_1_11 } from '../support/previous-release.ts';
import { clockAhead } from './clock-ahead.ts';

const THREE = ['fs1=10.0.0.1', 'fs2=10.0.0.2', 'fs3=10.0.0.3'];
const WITHOUT_MEMBER = ['fs1=10.0.0.1,ctdb-only', 'fs2=10.0.0.2', 'fs3=10.0.0.3,ctdb-only'];
const CTDB_RUNS = "ctdb-config get cluster 'cluster lock' >/run/reclock";

async function startCluster(site, list) {
  await site.init(...list);
  const nodes = await Promise.all(list.map((text) => site.addNode(...text.split('='))));
  await Promise.all(nodes.map((node) => node.run(node.join)));
  await Promise.all(nodes.map((node) => node.untilServing()));
  return nodes;
}

async function assertRefused(node, id, command = node.join) {
  const files = await node.files();
  const { status, stdout, stderr } = await node.try(command);
  assert.ok(status === 2 && stderr.includes(`[${id}]`), `${command}: ${stdout}${stderr}`);
  assert.ok(!stdout.includes(DONE), stdout);
  assert.equal(await node.files(), files);
  return stderr;
}

describe('join', { skip: lacks('sandbox'), concurrency: 3 }, () => {
  test('refuses a new member whose etcd is older than the cluster, or two releases ahead', async () => {
    using site = await makeSite();
    const [fs1] = await startCluster(site, THREE.slice(0, 1));
    await fs1.run('until grep -q "cluster version" /run/etcd.log; do sleep 0.1; done');
    await site.init(...THREE.slice(0, 2));
    const fs2 = await site.addNode('fs2', '10.0.0.2');
    await fs2.run(`install ${shellWord(etcdProgram('3.4', 'etcd'))} /run/bin/old
      printf '#!/bin/sh\\necho etcd Version: 3.99.0' >/run/bin/new; chmod 755 /run/bin/new`);
    for (const options of ['old', 'old --dry-run', 'new'])
      await assertRefused(fs2, 'join-version', `${fs2.join} --etcd /run/bin/${options}`);
    assert.doesNotMatch(await fs1.etcdctl('member list'), /10\.0\.0\.2/);
  });

  test('--prepare for another etcd leaves the keys of the running lock alone', async () => {
    using site = await makeSite();
    await site.init(...WITHOUT_MEMBER);
    const fs1 = await site.addLoneNode();
    const other = (name, list) =>
      `ctdb_etcd_lock init --name FILES --out ${name} ${list} &>/dev/null; ctdb_etcd_lock join ${name}/fs1.bundle`;
    await fs1.run(`${fs1.join}; ${CTDB_RUNS}`);
    const files = await fs1.files();
    const { stderr } = await fs1.try(
      `${other('a', `${WITHOUT_MEMBER[0]} new=10.0.0.9,etcd-only`)} --prepare`,
    );
    assert.match(stderr, /10\.0\.0\.9.*\[join-unready\]/);
    assert.equal(await fs1.files(), files);
    await assertRefused(fs1, 'join-running', `${other('b', THREE[0])} --prepare`);
    await assertRefused(fs1, 'join-running', other('c', `${THREE[0]},etcd-only ${THREE[1]}`));
    assert.match(await fs1.run('rm /run/reclock; ctdb_etcd_lock join a/fs1.bundle'), /update \S+client.pem/);
  });

  test('retires no node that the local ctdbd is connected to, by address or by number', async () => {
    using site = await makeSite();
    await site.init(...WITHOUT_MEMBER);
    const fs1 = await site.addLoneNode();
    await fs1.run(`${fs1.join}; ${CTDB_RUNS}`);
    await site.init(...WITHOUT_MEMBER.with(2, 'fs3=10.0.0.3,retired'));
    const status = (network, isDisconnected) =>
      `printf '|Node|IP|Disconnected|\\n|0|${network}.1|0|\\n|2|${network}.3|${isDisconnected}|\\n' >/run/nodestatus`;
    for (const network of ['10.0.0', '10.1.0'])
      await assertRefused(fs1, 'join-retired', `${status(network, 0)}; ${fs1.join}`);
    assert.match(await fs1.run(`${status('10.0.0', 1)}; ${fs1.join}`), /\+ #10.0.0.3/);
  });

  test('without a local ctdbd, it asks the port of the retired node', async () => {
    using site = await makeSite();
    const [fs1, fs2] = await startCluster(site, THREE.slice(0, 2));
    await site.init(THREE[0], `${THREE[1]},retired`);
    await fs2.run(`${shellWord(process.execPath)} -e 'net.createServer().listen(4379)' &>/dev/null & echo $! >/run/ctdb.pid
      until ss -Hltn | grep -q 4379; do sleep 0.1; done`);
    await assertRefused(fs1, 'join-retired');
    await fs2.run('systemctl stop ctdb; iptables -A INPUT -p tcp --dport 4379 -j DROP');
    assert.match(await assertRefused(fs1, 'join-retired'), /cannot find out/);
    await fs2.run('iptables -F');
    assert.match(await fs1.run(fs1.join), /remove the retired member fs2/);
  });

  test('a new machine refuses a bundle from before a growth, and names the steps of a growth', async () => {
    using site = await makeSite();
    const [fs1, , fs3] = await startCluster(site, THREE);
    await fs1.etcdctl('put /_locks/_ctdb/FILES/1 holder');
    await fs3.run(`cp ${site.directory}/fs3.bundle three`);
    await site.init(...THREE, 'fs4=10.0.0.4');
    const fs4 = await site.addNode('fs4', '10.0.0.4');
    const { stdout, stderr } = await fs4.try(fs4.join);
    await fs3.run(`cp ${site.directory}/fs3.bundle four`);
    await fs3.stopMember();
    await fs3.run('rm -r /var/lib/ctdb-etcd /etc/ctdb-etcd /etc/ctdb/*');
    assert.match(await assertRefused(fs3, 'join-stale', 'ctdb_etcd_lock join --replace three'), /fs4/);
    assert.match(stdout, /ctdb reloadnodes[^]*enable --now ctdb/);
    assert.equal(stderr, '');

    // etcd's members do not show this one.
    await site.init(...THREE, 'fs4=10.0.0.4', 'fs5=10.0.0.5,ctdb-only');
    await fs1.run(fs1.join);
    assert.match(await assertRefused(fs3, 'join-stale', 'ctdb_etcd_lock join --replace four'), /fs5/);
    assert.doesNotMatch(await fs3.run(`${fs3.join} --replace`), /reloadnodes/);
  });

  test('replaces no member that runs, and fails for one that crashes after a snapshot', async () => {
    using site = await makeSite();
    const [fs1, , fs3] = await startCluster(site, THREE);
    await site.init(...THREE.with(2, 'fs3=10.0.0.13'));
    const twin = await site.addNode('fs3', '10.0.0.13');
    await assertRefused(twin, 'join-replace', `${twin.join} --replace`);
    await site.init(...THREE);

    await fs3.run(`${fs3.join}; cp -a /var/lib/ctdb-etcd /var/lib/snapshot`);
    // Only a raft leader that has seen the longer log makes the member panic.
    await fs3.run(`. /etc/ctdb-etcd/etcdctl.sh; id=$(etcdctl member list | grep fs1 | cut -d, -f1)
      etcdctl move-leader $id; etcdctl put x y; ETCDCTL_ENDPOINTS=https://10.0.0.3:2379 etcdctl get x`);
    await fs3.stopMember();
    // As systemd does it.
    await fs3.run(`cd /var/lib; rm -r ctdb-etcd; mv snapshot ctdb-etcd
      (while :; do systemctl enable --now ctdb-etcd; tail -s 0.1 --pid $(cat /run/ctdb-etcd.pid) -f /dev/null
        touch /run/ctdb-etcd.restarted; sleep 2; done) &>/dev/null & echo $! >/run/loop.pid
      until [ -e /run/ctdb-etcd.restarted ]; do sleep 0.1; done; grep -q 'out of range' /run/etcd.log`);
    const [discard] = /systemctl stop .*(?= ; then)/.exec(await assertRefused(fs3, 'join-crashing'));
    await fs3.run(`systemctl stop loop; ${discard}; ${fs3.join} --replace`);
    await fs3.untilServing();
    assert.equal((await fs1.etcdctl('member list')).match(/, started/g).length, 3);
  });

  for (const release of [undefined, RELEASE_1_3])
    test(
      `orders bundles by the runs of init, although the clock ${release ? `of release ${release.version} ` : ''}was ahead`,
      { skip: release?.lacking },
      async () => {
        using site = await makeSite();
        const fs1 = await site.addLoneNode();
        const program = shellWord((await release?.build()) ?? 'ctdb_etcd_lock');
        await fs1.run(`${clockAhead('10 hours')} ${program} init --name FILES --out ${site.directory} ${WITHOUT_MEMBER.join(' ')}
          ${fs1.join.replace('ctdb_etcd_lock', program)}; cp -a ${site.directory} first`);
        await site.init();
        assert.match(await fs1.run(fs1.join), /update \S+client.pem/);
        if (release !== undefined) return;
        await assertRefused(fs1, 'join-stale', 'ctdb_etcd_lock join first/fs1.bundle');
        await fs1.run(`cp /etc/ctdb-etcd/cluster.json first; ctdb_etcd_lock init --out first
          ctdb_etcd_lock join first/fs1.bundle`);
      },
    );

  test(
    'this release and the previous one read the bundles and the journal of each other',
    { skip: PREVIOUS.lacking },
    async () => {
      using site = await makeSite();
      const fs1 = await site.addLoneNode();
      const previous = shellWord(await PREVIOUS.build());
      await fs1.run(
        `${previous} init --name FILES --out ${site.directory} ${WITHOUT_MEMBER.join(' ')}; ${fs1.join}`,
      );
      await site.init();
      assert.match(await fs1.run(fs1.join.replace('ctdb_etcd_lock', previous)), /update \S+client.pem/);
      await fs1.run(`${previous} init --out ${site.directory}; ${fs1.join}`);
      await fs1.run(`${previous} leave --force; test ! -e /etc/ctdb-etcd`);
    },
  );

  test(
    'the present format of the bundle is no change but to cluster.json',
    { skip: RELEASE_1_11.lacking },
    async () => {
      using site = await makeSite();
      const fs1 = await site.addLoneNode();
      const old = shellWord(await RELEASE_1_11.build());
      const oldJoin = fs1.join.replace('ctdb_etcd_lock', old);
      await fs1.run(
        `${old} init --name FILES --out ${site.directory} ${WITHOUT_MEMBER.join(' ')}; ${oldJoin}`,
      );
      await fs1.run("ctdb-config get cluster 'cluster lock' >/run/reclock");
      const stepsOfJoin = async () => (await fs1.run(`${fs1.join} 2>&1`)).match(/^Done: \S+ \S+|restart/gm);
      // The text of the script differs between the releases too.
      assert.deepEqual(
        await stepsOfJoin(),
        ['etcdctl.sh', 'cluster.json'].map((name) => `Done: update /etc/ctdb-etcd/${name}`),
      );
      assert.equal(await stepsOfJoin(), null);
      await fs1.run(`grep '"ctdb_etcd_lock 2"' /etc/ctdb-etcd/cluster.json`);
    },
  );

  test("warns of a site's short keepalive before the downtime, and its remedy works", async () => {
    using site = await makeSite();
    await site.init(...WITHOUT_MEMBER);
    const fs1 = await site.addLoneNode();
    const keepalive = (limit) =>
      `printf 'KeepaliveInterval=1\\nKeepaliveLimit=${limit}\\n' >/etc/ctdb/ctdb.tunables`;
    assert.equal((await fs1.try(`${keepalive(12)}; ${fs1.join} --dry-run`)).stderr, '');
    await fs1.run(keepalive(3));
    for (const option of ['--dry-run', '--prepare', ''])
      assert.match((await fs1.try(`${fs1.join} ${option}`)).stderr, /--profile fast.*\[join-keepalive\]/);
    await site.init('--profile', 'fast');
    assert.equal((await fs1.try(`${fs1.join} --dry-run`)).stderr, '');
  });
});
