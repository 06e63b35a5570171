// What `check` finds on real members: things broken one at a time, and mended as it says. Most of it runs in this process;
// test/integration/check-connection.test.ts has the connections, and test/unit/commands/check the verdicts.
import assert from 'node:assert/strict';
import { chmod, copyFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { runAdmin, runOnTerminal } from '../support/admin-command.ts';
import { Authority } from '../support/certificates.ts';
import { CheckedNode, withId } from '../support/check-in-process.ts';
import { ETCD_RELEASES, EtcdCluster, etcdProgram } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE, needsEtcdOption, releaseThatTakes } from '../support/etcd-programs.ts';
import { GUIDE_IDS } from '../support/failure-guide.ts';
import { addLogins, ROOT } from '../support/live-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram, SYSTEM_PATH } from '../support/mutex-parent.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { freePort } from '../support/ports.ts';
import { run, runChecked, temporaryDirectory } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';
import { fillDatabase } from './fill-database.ts';

// A lock string knows no quotes, and the path of the checkout can have a space.
const HELPER = join(await temporaryDirectory('helper'), 'ctdb_etcd_lock');
await symlink(helperProgram(), HELPER);

/** The findings, each of which has an entry in the failure guide, and a remedy when it is a warning or a problem. */
async function check(node, configFile) {
  const json = await node.check(configFile);
  for (const { verdict, id, text, remedy } of json.results) {
    assert.ok(GUIDE_IDS.includes(id), `the failure guide has no ${id}`);
    if (verdict === 'problem' || verdict === 'warning') assert.ok(remedy !== null, `no remedy for: ${text}`);
    assert.doesNotMatch(remedy ?? '', /ctdb_etcd_lock check/, `it sends to itself: ${text}`);
    // A line for ctdb.conf says which lock it is, or is not there.
    assert.doesNotMatch(`${text} ${remedy}`, / lock = !(?!\S+ --directory \S+ --cluster-id [0-9a-f]+)/);
  }
  return json;
}

const verdictsOf = (json, id) => withId(json, id).map(({ verdict }) => verdict);

const DIRECTORY = '/_locks/_ctdb/CHECK/';
const ON = (cluster) => ({ hosts: cluster.hosts, netbios_name: 'CHECK' });

for (const release of ETCD_RELEASES) {
  test(`etcd ${release} has no problem [real time]`, async () => {
    await using cluster = await EtcdCluster.start({ release });
    const json = await check(await CheckedNode.make(ON(cluster)));
    assert.notEqual(json.verdict, 'broken', JSON.stringify(json.results));
    for (const id of ['connect-ok', 'permission-ok', 'renewal-ok', 'election-ok'])
      assert.deepEqual(verdictsOf(json, id), ['ok'], id);
  });
}

void describe('a cluster without logins', needsEtcdOption('--enable-v2'), () => {
  const args = ['--enable-v2=true', '--quota-backend-bytes=1048576'];
  const cluster = EtcdCluster.forSuite({ release: releaseThatTakes('--enable-v2'), members: 3, args });

  test('the packed program shows people what it finds, and the holder does not notice', async () => {
    await using bench = await LockBench.make(cluster);
    const revision = async () =>
      /"revision":(\d+)/.exec(await cluster.etcdctl(['get', '/', '--write-out=json']))?.[1];
    const free = await revision();
    assert.match(
      (await runAdmin(['check'], bench.environment)).stdout,
      /^ok {7}holder +nobody holds the lock$/m,
    );
    // Every put and delete raises the revision of the store; leases do not.
    assert.deepEqual([await revision(), await bench.leftovers()], [free, []]);
    const holder = await bench.hold();
    const held = await revision();
    const { shown } = await runOnTerminal(['check'], bench.environment, '');
    assert.ok(shown.includes('\u001b[32mok'));
    assert.match(shown, /connecting to etcd/);
    assert.match(shown, new RegExp(`held by \\S+, pid ${holder.pid}`));
    const plain = await runOnTerminal(['check'], { ...bench.environment, NO_COLOR: '1' }, '');
    assert.ok(!plain.shown.includes('\u001b[32m'));
    assert.deepEqual([await revision(), (await cluster.leases()).length], [held, 1]);
    assert.equal((await holder.release()).status, 0);
    assert.equal(holder.stderr, '');
  });

  test(
    'a user who can read the configuration can run check',
    { skip: process.getuid() !== 0 && 'needs root' },
    async () => {
      const node = await CheckedNode.make(ON(cluster));
      await Promise.all([chmod(node.base, 0o755), chmod(join(node.base, 'etcd'), 0o644)]);
      const asNobody = ['--reuid=65534', '--regid=65534', '--clear-groups', helperProgram(), 'check'];
      const env = { PATH: SYSTEM_PATH, CTDB_BASE: node.base };
      assert.equal((await run('setpriv', asNobody, { env })).status, 1); // the bugs of this old release
      await chmod(join(node.base, 'etcd'), 0o600);
      const refused = await run('setpriv', asNobody, { env });
      assert.equal(refused.status, 2);
      assert.match(refused.stdout, /^problem {2}config .*\[conf-permission\]$/m);
    },
  );

  test('one dead member of three is a warning, two are a problem', async () => {
    const node = await CheckedNode.make(ON(cluster));
    const all = await check(node);
    await cluster.member(2).stop();
    const one = await check(node);
    await cluster.member(1).stop();
    const two = await check(node);
    for (const index of [1, 2]) cluster.member(index).start();
    await Promise.all(cluster.members.map((member) => member.healthy()));
    assert.equal(one.verdict, 'warnings');
    const dead = withId(one, 'net-refused').map(({ verdict, endpoint }) => [verdict, endpoint]);
    assert.deepEqual(dead, [['warning', cluster.member(2).endpoint]]);
    assert.equal(two.verdict, 'broken');
    // How many members the lock can still lose.
    const spare = (json) =>
      /\d+$/.exec(json.results.find(({ id }) => /^members-(ok|few)$/.test(id))?.text)?.[0];
    assert.deepEqual([spare(all), spare(one)], ['1', '0']);
  });

  test('members that only this node cannot reach are not called too few', async () => {
    const hosts = [
      cluster.member(0).endpoint,
      `127.0.0.1:${await freePort()}`,
      `127.0.0.1:${await freePort()}`,
    ];
    const json = await check(await CheckedNode.make({ ...ON(cluster), hosts: hosts.join() }));
    assert.equal(json.verdict, 'warnings');
    assert.match(withId(json, 'members-few')[0].text, /^1 of 3 .* has a quorum/);
  });

  test("the Python helper's lock in API v2 is a warning, also of status", async () => {
    const node = await CheckedNode.make(ON(cluster));
    const url = `http://${cluster.member(0).endpoint}/v2/keys${DIRECTORY}1`;
    await fetch(url, { method: 'PUT', body: new URLSearchParams({ value: 'node1' }) });
    assert.deepEqual(verdictsOf(await check(node), 'python-lock'), ['warning']);
    const { stdout, stderr } = await runAdmin(['status'], { CTDB_BASE: node.base });
    assert.match(stdout, /^State .*Python/m);
    assert.match(stderr, /\[warn-python]/);
    await fetch(url, { method: 'DELETE' });
    assert.deepEqual(verdictsOf(await check(node), 'python-lock'), []);
  });

  test('a client of etcd that holds the lock is a problem, because no node can lead', async () => {
    const [, lease] = /lease (\w+) granted/.exec(await cluster.etcdctl(['lease', 'grant', '60']));
    await cluster.etcdctl(['put', `${DIRECTORY}${lease}`, '', `--lease=${lease}`]);
    const json = await check(await CheckedNode.make(ON(cluster)));
    await cluster.etcdctl(['lease', 'revoke', lease]);
    assert.deepEqual(verdictsOf(json, 'holder-foreign'), ['problem']);
  });

  /** What `check` makes of a cluster lock in ctdb.conf. */
  for (const [what, conf, verdict, id] of [
    ['this helper with its identity', `!${HELPER} --name CHECK --cluster-id @ID -v`, 'ok', 'ctdb-ok'],
    ['not there', '!/x/ctdb_etcd_lock', 'problem', 'ctdb-program'],
    ['with a file that is not there', `!${HELPER} -c /nowhere`, 'problem', 'conf-missing'],
    ['with another name', `!${HELPER} --name OTHER`, 'problem', 'conf-identity'],
    ['with another cluster', `!${HELPER} --cluster-id deadbeef`, 'problem', 'etcd-cluster'],
  ]) {
    test(`a cluster lock that is ${what}: ${id}`, async () => {
      const node = await CheckedNode.make(ON(cluster));
      const line = conf.replace('@ID', `0x${await cluster.clusterId()}`);
      await node.write('ctdb.conf', `[cluster]\n cluster lock = ${line}\n`);
      const json = await check(node);
      assert.equal(verdictsOf(json, id)[0], verdict, JSON.stringify(json.results));
      assert.equal(json.verdict === 'broken', verdict === 'problem');
    });
  }

  const FULL = '--directory /_locks/_ctdb/CHECK --cluster-id @ID';
  for (const [what, options, changes, verdict] of [
    ['the same lock', FULL, { lock_ttl: 20 }, 'note'],
    ['the same lock as a bare lock string', '', {}, 'note'],
    ['another name', FULL, { netbios_name: 'CHECKS' }, 'warning'],
    ['another prefix than a bare lock string', '', { lock_prefix: '/other' }, 'warning'],
    ['another etcd cluster', FULL.replace('@ID', 'deadbeef'), {}, 'warning'],
  ]) {
    test(`a new file that selects ${what} gets a ${verdict}`, async () => {
      const node = await CheckedNode.make(ON(cluster));
      const line = `!${HELPER} ${options.replace('@ID', `0x${await cluster.clusterId()}`)}`;
      await node.write('ctdb.conf', `[cluster]\n cluster lock = ${line}\n`);
      const { base } = await CheckedNode.make({ ...ON(cluster), ...changes });
      assert.deepEqual(verdictsOf(await check(node, join(base, 'etcd')), 'ctdb-file'), [verdict]);
    });
  }

  test("a new file is also compared with the expected_cluster_id in CTDB's file", async () => {
    const node = await CheckedNode.make({ ...ON(cluster), expected_cluster_id: 'deadbeef' });
    await node.write('ctdb.conf', `[cluster]\n cluster lock = !${HELPER}\n`);
    const { base } = await CheckedNode.make(ON(cluster));
    assert.deepEqual(verdictsOf(await check(node, join(base, 'etcd')), 'ctdb-file'), ['warning']);
  });

  test('a leader of CTDB that holds another lock is a problem, and a holder with another lock_ttl a warning', async () => {
    await using bench = await LockBench.make(cluster, { lock_ttl: 20 });
    const node = await CheckedNode.make({ ...ON(cluster), netbios_name: bench.name });
    const line = `!${HELPER} --directory /_locks/_ctdb/${bench.name} --cluster-id 0x${await cluster.clusterId()}`;
    await node.write('ctdb.conf', `[cluster]\n cluster lock = ${line}\n`);
    node.programs.ctdb = (args) => (args.includes('getreclock') ? `${line}\n` : '0\n');
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-rival'), ['problem']);
    node.programs.ctdb = (args) => (args.includes('getreclock') ? `${line}\n` : 'UNKNOWN\n');
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-leaderless'), ['problem']);
    await bench.hold();
    const json = await check(node);
    assert.deepEqual([verdictsOf(json, 'ctdb-rival'), verdictsOf(json, 'holder-ttl')], [[], ['warning']]);
  });

  test("other nodes' checks of the lock, which take it in turn, do not hide a leader with another lock", async () => {
    await using bench = await LockBench.make(cluster);
    const node = await CheckedNode.make({ ...ON(cluster), netbios_name: bench.name });
    await node.write('ctdb.conf', `[cluster]\n cluster lock = !${HELPER}\n`);
    let holder = await bench.hold();
    node.programs.ctdb = async (args) => {
      if (args.includes('leader')) {
        await holder.release();
        holder = await bench.hold();
      }
      return args.includes('getreclock') ? `!${HELPER}\n` : '0\n';
    };
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-rival'), ['problem']);
  });

  test('a mistake in ctdb.conf is found while etcd is down', async () => {
    const node = await CheckedNode.make({ hosts: '127.0.0.1:1', netbios_name: 'CHECK' });
    await node.write('ctdb.conf', `[cluster]\n cluster lock = ${HELPER}\n`);
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-bang'), ['problem']);
  });

  test('the line that check prints, put into ctdb.conf, leaves nothing to be said', async () => {
    const node = await CheckedNode.make(ON(cluster));
    await node.write('ctdb.conf', `[cluster]\n cluster lock = !${HELPER} -vv\n`);
    const [{ remedy }] = withId(await check(node), 'ctdb-identity');
    await node.write('ctdb.conf', `[cluster]\n ${/ (cluster lock = .*)$/.exec(remedy)?.[1]}\n`);
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-ok'), ['ok']);
    await node.write('ctdb.conf', '# CTDB-RA: Auto-generated\n[cluster]\n recovery lock = /lock\n');
    assert.match(
      withId(await check(node), 'ctdb-other')[0].remedy,
      / ctdb_recovery_lock .* --directory \S+CHECK /,
    );
  });

  test('a lock without a name where smb.conf has the registry, for which testparm waits, is a warning', async () => {
    const node = await CheckedNode.make({ hosts: cluster.hosts });
    for (const [lines, ...verdicts] of [
      ['registry shares = no\n; registry shares = yes'],
      ['registry shares = yes', 'warning'],
      ['Registry  Shares=True\r', 'warning'],
      ['config backend = registry', 'warning'],
      ['include = registry', 'warning'],
    ]) {
      await node.write('smb.conf', `[global]\n ${lines}\n`);
      assert.deepEqual(verdictsOf(await check(node), 'name-registry'), verdicts, lines);
    }
    await node.configure(ON(cluster));
    assert.deepEqual(verdictsOf(await check(node), 'name-registry'), []);
  });

  test('check goes by the file and the name that the lock string names', async () => {
    const node = await CheckedNode.make(ON(cluster));
    const other = await node.write('other', `hosts = ${cluster.hosts}\n`);
    await node.write('ctdb.conf', `[cluster]\n cluster lock = !${HELPER} -c ${other} --name ELSEWHERE\n`);
    for (const file of [undefined, other]) {
      const [name] = withId(await check(node, file), 'name-ok');
      assert.match(name.text, /\/ELSEWHERE$/);
    }
    const own = await check(node, join(node.base, 'etcd'));
    assert.ok(own.results.some(({ area, text }) => area === 'ctdb' && /ELSEWHERE/.test(text)));
    await node.write('other', 'lock_ttl = soon\n');
    assert.equal((await check(node, join(node.base, 'etcd'))).verdict, 'broken');
  });

  test('CTDB that runs with another lock is a warning, and so is a script in the place of the program', async () => {
    const node = await CheckedNode.make(ON(cluster));
    await node.write('ctdb.conf', `[cluster]\n cluster lock = !${HELPER}\n`);
    node.programs.ctdb = '/clusterfs/lock\n';
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-restart'), ['warning']);

    const program = await node.write('ctdb_etcd_lock', '#!/bin/sh\n');
    await node.write('ctdb.conf', `[cluster]\n cluster lock = !${program}\n`);
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-program'), ['problem']); // not executable
    await chmod(program, 0o755);
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-script'), ['warning']);
    await copyFile(HELPER, program);
    assert.deepEqual(verdictsOf(await check(node), 'ctdb-copy'), ['note']);
  });

  test('a configuration that other users can write is a warning with its chmod', async () => {
    const node = await CheckedNode.make(ON(cluster));
    const file = join(node.base, 'etcd');
    await chmod(file, 0o666);
    const [found] = withId(await check(node), 'config-writable');
    assert.deepEqual([found?.verdict, found?.remedy], ['warning', `run chmod go-w ${file}`]);
  });

  test('a full database is a problem, and the recipe of docs/reference/etcd.md mends it', async () => {
    const node = await CheckedNode.make(ON(cluster));
    await fillDatabase(cluster);
    await cluster.member(0).stop();
    const json = await check(node);
    assert.deepEqual([json.verdict, ...verdictsOf(json, 'etcd-full')], ['broken', 'problem']);
    const PATH = `${dirname(etcdProgram(cluster.release, 'etcdctl'))}:${process.env['PATH']}`;
    const env = { PATH, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: cluster.hosts };
    // While a member is down, the steps of "Defragment" take the place of one line. Like a terminal, this goes on after a failure.
    const defragment = `members=$(etcdctl endpoint status | tr -d ,)
      read -r leader _ < <(awk '$6 == "true"' <<< "$members")
      read -r other id _ < <(awk '$6 == "false"' <<< "$members")
      ETCDCTL_ENDPOINTS=$other etcdctl defrag --command-timeout=10m &&
        ETCDCTL_ENDPOINTS=$leader etcdctl move-leader $id &&
        ETCDCTL_ENDPOINTS=$leader etcdctl defrag --command-timeout=10m || exit`;
    const recipe = pageBlock('sh full').replace(/^etcdctl defrag.*/m, () => defragment);
    await runChecked('bash', ['-c', recipe], { env, limitMs: 120_000 });
    // It can raise the alarm again, because its own database is still full.
    cluster.member(0).start();
    const { endpoint } = cluster.member(0);
    const isBack = async () => (await cluster.tryEtcdctl(['get', 'x'], { endpoints: endpoint })).status === 0;
    await waitFor('the member is back', isBack);

    await cluster.etcdctl(['del', '--prefix', '/fill']);
    await runChecked('bash', ['-euo', 'pipefail', '-c', pageBlock('sh full')], { env });
    assert.deepEqual(verdictsOf(await check(node), 'alarms-ok'), ['ok']);
  });
});

void describe('a cluster with TLS and logins', () => {
  let cluster;
  let strangers;
  let sound;
  let strangeCa;
  before(async () => {
    const directory = await temporaryDirectory('check');
    const authority = await Authority.make(directory, 'ca');
    strangeCa = (await Authority.make(directory, 'strange')).certFile;
    const client = await authority.issue({ commonName: 'client' });
    cluster = await EtcdCluster.start({
      release: LATEST_RELEASE,
      members: 3,
      tls: {
        caFile: authority.certFile,
        ...(await authority.issue({ commonName: 'etcd' })),
        clientCertAuth: true,
      },
      // The quickest check of a password: check warns of a slow login, which a busy machine makes of the default cost.
      args: ['--bcrypt-cost=4', '--quota-backend-bytes=4194304'],
    });
    await addLogins(cluster, client);
    for (const command of [
      'user add reader:sambapw',
      'role add look',
      'role grant-permission --prefix=true look read /_locks/_ctdb/',
      'user grant-role reader look',
    ])
      await cluster.etcdctl(command.split(' '), { ...client, ...ROOT });
    const password = join(directory, 'password');
    await writeFile(password, 'sambapw\n', { mode: 0o600 });
    sound = {
      ...ON(cluster),
      ...{ protocol: 'https', ca_cert: authority.certFile, cert: client.certFile, key: client.keyFile },
      ...{ username: 'samba', password_file: password },
    };
    // Each with the defaults that etcd has: one and the same cluster ID and member ID.
    const args = [
      '--name=default',
      '--initial-cluster-token=etcd-cluster',
      '--initial-cluster=default=http://localhost:2380',
      '--initial-advertise-peer-urls=http://localhost:2380',
    ];
    strangers = await Promise.all([1, 2, 3].map(() => EtcdCluster.start({ release: LATEST_RELEASE, args })));
  });
  after(() => Promise.all([cluster, ...strangers].map((one) => one.stop())));

  for (const [what, settings, area, id] of [
    ['nothing', () => ({}), 'tls', undefined],
    ['the authority', () => ({ ca_cert: strangeCa }), 'tls', 'tls-authority'],
    ['the password', () => ({ password_file: undefined, password: 'wrong' }), 'login', 'auth-wrong'],
    ['the role, which may only read', () => ({ username: 'reader' }), 'permission', 'auth-permission'],
    ['the port', () => ({ hosts: '127.0.0.1:1' }), 'connect', 'net-refused'],
    ['a value', () => ({ lock_ttl: 'soon' }), 'config', 'conf-refused'],
    [
      'a host, which is of another cluster',
      () => ({ hosts: `${cluster.hosts},http://${strangers[0].hosts}` }),
      'cluster',
      'cluster-several',
    ],
  ]) {
    test(`broken: ${what}; said: ${id ?? 'all is well'}`, async () => {
      const json = await check(
        await CheckedNode.make({
          ...sound,
          accept_warnings: ['version-bug', ...SLOWNESS_IDS].join(),
          ...settings(),
        }),
      );
      const problems = json.results.filter(({ verdict }) => verdict === 'problem');
      if (id === undefined) {
        assert.equal(json.verdict, 'ok', JSON.stringify(json.results));
        assert.equal(withId(json, 'login-ok').length, 3);
        const ofMembers = withId(json, 'tls-days').filter(({ endpoint }) => endpoint !== '');
        assert.equal(ofMembers.length, 3);
        for (const { text } of ofMembers)
          assert.match(text, /^TLSv1\.3, certificate of "etcd" by "ca", \d+ days left$/);
      } else {
        assert.equal(json.verdict, 'broken');
        assert.ok(
          problems.some((found) => found.id === id && found.area === area),
          JSON.stringify(problems),
        );
      }
    });
  }

  test('an alarm is seen by a plugin whose user etcd does not tell of it', async () => {
    const { base } = await CheckedNode.make(sound);
    await fillDatabase(cluster, { certFile: sound.cert, keyFile: sound.key, ...ROOT });
    assert.match(
      (await runAdmin(['check', '--plugin'], { CTDB_BASE: base })).stdout,
      /CRITICAL - NOSPACE .*alarms-raised/,
    );
  });

  test('members that were never made one cluster are a problem each', async () => {
    const hosts = strangers.map((one) => one.hosts).join();
    const json = await check(await CheckedNode.make({ hosts, netbios_name: 'CHECK' }));
    assert.deepEqual(verdictsOf(json, 'store-another'), ['problem', 'problem'], JSON.stringify(json.results));
    assert.deepEqual(await strangers[0].leases(), []);
  });
});

test('logins that end soon, as their tokens say, are a warning', async () => {
  const directory = await temporaryDirectory('check-jwt');
  const [key, pub] = [join(directory, 'jwt-key.pem'), join(directory, 'jwt.pem')];
  await runChecked('openssl', ['genrsa', '-out', key, '2048']);
  await runChecked('openssl', ['rsa', '-in', key, '-pubout', '-out', pub]);
  const args = [`--auth-token=jwt,pub-key=${pub},priv-key=${key},sign-method=RS256,ttl=10s`];
  await using cluster = await EtcdCluster.start({ release: LATEST_RELEASE, args });
  await addLogins(cluster);
  const node = await CheckedNode.make({ ...ON(cluster), username: 'samba', password: 'sambapw' });
  assert.deepEqual(verdictsOf(await check(node), 'login-short'), ['warning']);
});
