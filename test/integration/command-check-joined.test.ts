// `check` and `status` on machines that `join` has set up, with a real member.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { before, describe, test } from 'node:test';
import { sampleConfig } from '../../packaging/release/sample-config.ts';
import { shellWord } from '../../src/base/shell-word.ts';
import { runAdmin } from '../support/admin-command.ts';
import { NEEDS_FUSE, withFuseOn } from '../support/fuse.ts';
import { makeSandbox } from '../support/join-sandbox.ts';
import { lacks } from '../support/namespaces.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';
import { clockAhead } from './clock-ahead.ts';

let directory;

/** A machine with the package's sample that has joined as the first of these nodes. Only its own address leads anywhere. */
async function joined(name, ...nodes) {
  const init = ['init', '--name', 'FILES', '--out', `${directory}/${name}`, ...nodes];
  assert.equal((await runAdmin(init, { PATH: process.env.PATH })).status, 0);
  const node = await makeSandbox('10.0.0.1');
  writeFileSync(`${directory}/sample`, sampleConfig());
  await node.run(`install -m 640 ${directory}/sample /etc/ctdb/etcd`);
  await node.run(`ctdb_etcd_lock join ${directory}/${name}/${name}.bundle`);
  return node;
}

/** The warnings and problems. */
async function complaints(node, prefix = '') {
  const { results } = JSON.parse((await node.try(`${prefix} ctdb_etcd_lock check --json`)).stdout);
  return results.filter(
    ({ verdict, id }) => ['warning', 'problem'].includes(verdict) && !SLOWNESS_IDS.includes(id),
  );
}

const labels = (findings) => findings.map(({ verdict, id }) => `${verdict} ${id}`);

/** The only member of a cluster, once it serves. It has no other complaint than `members-few`. */
async function loneMember(name) {
  const node = await joined(name, `${name}=10.0.0.1,etcd-only`, 'fs1=10.0.0.2,ctdb-only');
  await waitFor(
    'status finds the lock free',
    async () => (await node.try('ctdb_etcd_lock status')).status === 1,
  );
  return node;
}

/** Asserts that `check` has one more complaint than `members-few`: the warning of a risk, which says that. */
async function assertAtRisk(node, says, prefix) {
  const found = (await complaints(node, prefix)).filter(({ id }) => id !== 'members-few');
  assert.deepEqual(labels(found), ['warning joined-at-risk']);
  assert.match(found[0].text, says);
}

describe('after join', { skip: lacks('sandbox') }, () => {
  before(async () => {
    directory = await temporaryDirectory('bundles');
  });

  test('an etcd-only machine is judged as a member, and its expired certificates name init and join', async () => {
    using node = await loneMember('vote');
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);

    const expired = await complaints(node, clockAhead('6 years'));
    assert.deepEqual(labels(expired), ['problem tls-ended', 'problem tls-expired']);
    for (const { remedy } of expired) assert.match(remedy, / init .* join /);

    await node.run('echo lock_ttl = soon >>/etc/ctdb/etcd');
    assert.match((await node.try('ctdb_etcd_lock check')).stdout, /lock_ttl is "soon"/);
    await node.run('rm /etc/ctdb/etcd');
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);

    await node.run('echo damaged >/etc/ctdb-etcd/cluster.json');
    assert.deepEqual(labels(await complaints(node)), ['problem setup-damaged']);
  });

  test('a warning names what the running member lacks for its next start', async () => {
    using node = await loneMember('start');
    for (const [breakage, says, repair] of [
      ['mv /run/bin /run/aside', /\/run\/bin\/etcd/, 'mv /run/aside /run/bin'],
      [
        'install -m 700 /bin/true /run/own; mount --bind /run/own /run/bin/etcd',
        /etcd.*users/,
        'umount /run/bin/etcd',
      ],
      [
        'mv /etc/systemd/system/ctdb-etcd.service /run',
        /ctdb-etcd\.service/,
        'mv /run/ctdb-etcd.service /etc/systemd/system',
      ],
      [
        'mv /var/lib/ctdb-etcd /var/lib/aside',
        /\/var\/lib\/ctdb-etcd\//,
        'mv /var/lib/aside /var/lib/ctdb-etcd',
      ],
      ['ln -s nowhere /etc/ctdb-etcd/local.env', /local\.env/, 'rm /etc/ctdb-etcd/local.env'],
    ]) {
      await node.run(breakage);
      await assertAtRisk(node, says);
      await node.run(repair);
    }
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);
  });

  test('less than 256 MB for the data or for the log is a warning', async () => {
    using node = await loneMember('space');
    await node.run('mkdir /run/small /run/large; mount -t tmpfs -o size=255000000 tmpfs /run/small');
    await node.run('mount -t tmpfs -o size=257000000 tmpfs /run/large');
    const place = (data, wal) =>
      node.run(`printf 'ETCD_DATA_DIR=/run/${data}\\nETCD_WAL_DIR=/run/${wal}\\n' >/etc/ctdb-etcd/local.env`);
    await place('small', 'large');
    await assertAtRisk(node, /^\/run\/small .* 256 MB/);
    await place('large', 'small');
    await assertAtRisk(node, /^\/run\/small .* 256 MB/);
    await place('large', 'large');
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);
  });

  test('a disk that runs out of inodes is a warning, and one that counts none is not', async () => {
    using node = await loneMember('inodes');
    await node.run(`mkdir /run/wal; echo ETCD_WAL_DIR=/run/wal >/etc/ctdb-etcd/local.env
      mount -t tmpfs -o size=1G,nr_inodes=0 tmpfs /run/wal`);
    assert.equal(await node.run("stat -f -c '%d of %c' /run/wal"), '0 of 0\n');
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);
    await node.run('mount -t tmpfs -o size=1G,nr_inodes=200 tmpfs /run/wal');
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);
    await node.run('touch /run/wal/{1..199}');
    await assertAtRisk(node, /^\/run\/wal .*inodes/);
  });

  test("the kernel's CephFS, which reports -1 free inodes, raises no warning", async () => {
    using node = await loneMember('ceph');
    const stat = '#!/bin/sh\n[ $1 != --file-system ] && exec /usr/bin/stat "$@"; echo 1000 4194304 12 -1';
    await node.run(`echo ${shellWord(stat)} >/run/bin/stat; chmod +x /run/bin/stat`);
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);
  });

  test('check exits with a warning while the disk of the log hangs', NEEDS_FUSE, async () => {
    using node = await loneMember('hang');
    await node.run('mkdir /run/wal; echo ETCD_WAL_DIR=/run/wal >/etc/ctdb-etcd/local.env');
    const hang =
      'kill -USR1 $(cat /run/fuse); until grep -q stopped /proc/$(cat /run/fuse)/status; do :; done';
    const prefix = [...withFuseOn('/run/wal', '/run/fuse'), 'sh', '-c', `${hang}; exec "$@"`, 'sh'];
    await assertAtRisk(node, /\/run\/wal: no answer/, prefix.map(shellWord).join(' '));
  });

  test("without root, check notes that it cannot see the member's disk, and still misses its program", async () => {
    using node = await loneMember('user');
    await node.run(
      'setfacl -m u:65534:r /etc/ctdb/etcd /etc/ctdb-etcd/client.pem; chmod 700 /var/lib/ctdb-etcd; mv /run/bin /run/aside',
    );
    await node.run('install /usr/libexec/ctdb/ctdb_etcd_lock $(which systemctl) /run');
    const user = 'PATH=/run:$PATH setpriv --reuid=65534 --regid=65534 --clear-groups';
    const { results } = JSON.parse((await node.try(`cd /; ${user} /run/ctdb_etcd_lock check --json`)).stdout);
    const found = results.filter(({ id }) => id === 'joined-at-risk');
    assert.deepEqual(labels(found), ['warning joined-at-risk', 'note joined-at-risk']);
    assert.match(`${found[1].text} ${found[1].remedy}`, /\/var\/lib\/ctdb-etcd.* root/);
  });

  test('the settings for etcd 3.5 are outdated once the member runs 3.6, and those for 3.6 never are', async () => {
    using node = await loneMember('later');
    // The version is made up, and the setting gets its name of 3.5 whichever etcd runs.
    await node.run('sed -i s/^ETCD_PEER_SKIP/ETCD_EXPERIMENTAL_PEER_SKIP/ /etc/ctdb-etcd/etcd.env');
    const script = `const { inspectJoined } = await import('${import.meta.resolve('../../src/commands/check/joined-facts.ts')}');
      for (const version of [undefined, '3.5.30', '3.6.0', '3.10.1']) {
        const probes = [{ endpoint: '10.0.0.1:2379', version }];
        const joined = await inspectJoined({ run: async () => ({ kind: 'missing' }) }, { probes });
        console.log(joined.outdatedFiles.join());
      }`;
    const outdated = () =>
      node.run(`${shellWord(process.execPath)} --input-type=module -e ${shellWord(script)}`);
    assert.equal(await outdated(), `\n\n${'/etc/ctdb-etcd/etcd.env\n'.repeat(2)}`);
    await node.run('sed -i s/EXPERIMENTAL_// /etc/ctdb-etcd/etcd.env');
    assert.equal(await outdated(), '\n\n\n\n');
  });

  test('on a terminal of 80 columns, no command leaves a line for the terminal to break', async () => {
    using node = await makeSandbox('10.0.0.1');
    for (const command of [
      'init --name FILES --out /run/a-directory-for-the-bundles fs1=10.0.0.1 fs2=10.0.0.2',
      'join /run/a-directory-for-the-bundles/fs2.bundle',
      'join /run/a-directory-for-the-bundles/fs1.bundle',
      'status --directory nowhere',
      'status',
    ]) {
      const { stdout } = await node.try(
        `script -qc 'stty cols 80; NO_COLOR=1 ctdb_etcd_lock ${command}' /dev/null`,
      );
      assert.match(stdout, /^.{60,80}\r\n +\S/m);
      assert.doesNotMatch(stdout, /.{81}/);
    }
  });

  test('a member whose peers have not joined is said to wait for them, on port 2380 [real time]', async () => {
    using node = await joined('fs1', 'fs1=10.0.0.1', 'fs2=10.0.0.2', 'fs3=10.0.0.3');
    await waitFor(
      'the member listens',
      async () => (await node.try(': </dev/tcp/10.0.0.1/2379')).status === 0,
    );
    const [found, status] = await Promise.all([complaints(node), node.try('ctdb_etcd_lock status')]);
    const { text, remedy } = found.find(({ endpoint }) => endpoint === '10.0.0.1:2379');
    assert.match(`${text} ${remedy}`, /waits for its peers.*2380/);
    assert.match(status.stderr, /10\.0\.0\.1:2379: .*waits for its peers.*2380/);
  });
});
