// The manual, done as it says: etcd, a cluster of CTDB from a lock file to the package and back,
// from the helper in Python to the package, a member replaced, members restarted, a backup restored, a database that is full. There are no real
// machines: `systemctl` starts and stops CTDB itself, and onnode goes to the nodes without ssh.
import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { enableAuthentication } from '../support/existing-etcd.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { runChecked } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { built, DEB } from './built.ts';
import { HELPER } from './root.ts';
import { Site } from './site.ts';

const NODES = 3;
const LOCK_FILE = '/shared/lock';
/** A machine with other things to do can be slow now and then, which is not what is looked for here. */
const BUSY = ['connect-slow', 'renewal-slow', 'login-slow', 'net-silent', 'members-few'];

let site;
let nodes;

/** Runs what onnode and the like run: on all nodes, where the administrator is. */
function onAll(command) {
  const bin = join(site.directory, 'bin');
  return runChecked('bash', ['-euo', 'pipefail', '-c', command], {
    env: {
      PATH: `${bin}:${process.env['PATH'] ?? ''}`,
      CTDB_BASE: join(site.directory, 'node0/etc'),
      ONNODE_SSH: join(bin, 'ssh'),
    },
    limitMs: 120_000,
  });
}

function writeProgram(path, body) {
  writeFileSync(path, `#!/bin/bash\n${body}\n`);
  chmodSync(path, 0o755);
}

/** What an administrator does on every node. */
async function everywhere(script) {
  for (const node of nodes) {
    const { status, output } = await site.onNode(node, script);
    assert.equal(status, 0, output);
  }
}

const setLock = (lock) =>
  everywhere(`sed -i 's|cluster lock = .*|cluster lock = ${lock}|' /etc/ctdb/ctdb.conf`);

async function findingsOn(node) {
  const { output } = await site.onNode(node, 'ctdb_etcd_lock check --json');
  return JSON.parse(output).results;
}

/** The value of the line `cluster lock` that `check` prints while ctdb.conf has another one. */
async function lineOfCheck() {
  const findings = await findingsOn(nodes[0] ?? assert.fail());
  const remedy = findings.find(({ id }) => id === 'ctdb-other' || id === 'ctdb-identity')?.remedy ?? '';
  return /cluster lock = (!\S+(?: --?[\w-]+ [\w./-]+)*)/.exec(remedy)?.[1] ?? assert.fail(remedy);
}

async function checked(node) {
  return (await findingsOn(node))
    .filter(({ verdict, id }) => (verdict === 'problem' || verdict === 'warning') && !BUSY.includes(id))
    .map(({ id }) => id);
}

async function assertChecked(ids) {
  for (const node of nodes) assert.deepEqual(await checked(node), ids);
}

async function status() {
  const { status: state, output: said } = await site.onNode(
    nodes[0] ?? assert.fail(),
    'ctdb_etcd_lock status --json',
  );
  return { state, said };
}

/** Stops CTDB everywhere, does something, starts it again, and waits until all nodes are OK. */
async function inOneStop(change) {
  await onAll('onnode all systemctl stop ctdb');
  await waitFor('CTDB is gone', () => nodes.every((node) => node.ctdbd() === undefined), {
    withinMs: 60_000,
  });
  await change();
  await onAll('onnode -p all systemctl start ctdb');
  await site.allOk(nodes);
}

/** The holder's fencing number, when one of the nodes holds the lock in etcd. */
async function assertHeldByLeader() {
  const { state, said } = await status();
  assert.equal(state, 0, said);
  const { output } = await site.onNode(nodes[0] ?? assert.fail(), 'ctdb leader');
  const { ctdb, holder } = JSON.parse(said);
  assert.deepEqual([ctdb.leader, ctdb.agrees], [Number(output), true]);
  return holder.create_revision;
}

/** What is there in v2, which does not list what begins with "_" unless it is asked for by name. */
const inV2 = () => site.admin('ETCDCTL_API=2 etcdctl ls --recursive /_locks/_ctdb 2>&1 || true');

void describe('the pages about etcd and migration', () => {
  before(async () => {
    site = await Site.make('without TLS');
    const bin = join(site.directory, 'bin');
    mkdirSync(bin);
    symlinkSync(join(site.root.path, 'usr/bin/onnode'), join(bin, 'onnode'));
    writeProgram(
      join(site.root.path, 'usr/sbin/systemctl'),
      'case $* in\n"start ctdb") exec /usr/sbin/ctdbd ;;\n"stop ctdb") exec ctdb shutdown ;;\nesac\nexit 1',
    );
    const booted = [];
    for (let pnn = 0; pnn < NODES; pnn += 1) booted.push(await site.bootNode(pnn, NODES));
    nodes = booted;
    const ways = nodes.map((node, pnn) => {
      const entry = node.entry('/bin/bash', ['-c']).join(' ');
      return `${node.plan.addresses[pnn] ?? ''}) exec nsenter ${entry} "$*" ;;`;
    });
    // onnode gives ssh's -n first.
    writeProgram(
      join(bin, 'ssh'),
      `shift\naddress=$1\nshift\ncase $address in\n${ways.join('\n')}\nesac\nexit 255`,
    );
    await everywhere(
      `sed -i 's|# no cluster lock yet|cluster lock = ${LOCK_FILE}|' /etc/ctdb/ctdb.conf; rm -f /etc/ctdb/etcd`,
    );
  });
  after(() => site[Symbol.asyncDispose]());

  test('the site has an etcd of three members', async () => {
    await site.startMembers();
    const members = await site.admin('etcdctl member list');
    for (const i of [1, 2, 3]) {
      const name = `etcd${i}`;
      const place = `http://${name}.example.com`;
      assert.ok(members.includes(`started, ${name}, ${place}:2380, ${place}:2379`), members);
    }
  });

  test('a cluster goes over from a lock file in one stop, and back', async () => {
    await onAll('onnode -p all systemctl start ctdb');
    await site.allOk(nodes);
    const theirs = site.root.fingerprint(HELPER);

    await site.root.dpkg('--install', built(DEB));
    await everywhere(
      "echo 'hosts = etcd1.example.com, etcd2.example.com, etcd3.example.com' > /etc/ctdb/etcd",
    );
    await assertChecked(['ctdb-other']);
    await site.allOk(nodes);
    assert.equal((await status()).state, 1, 'the lock in etcd is free until then');

    const ours = await lineOfCheck();
    assert.ok(ours.startsWith(`!${HELPER} --directory /_locks/_ctdb/FILES --cluster-id `), ours);
    await inOneStop(async () => {
      await setLock(ours);
      await assertChecked([]);
    });
    await assertHeldByLeader();
    // "The file can be deleted once all nodes run."
    await everywhere(`rm -f ${LOCK_FILE}`);
    await everywhere('ctdb recover');
    await site.allOk(nodes);

    await inOneStop(() => setLock(LOCK_FILE));
    assert.equal((await status()).state, 1);
    assert.ok(existsSync(join(site.directory, 'shared/lock')));
    await site.root.dpkg('--remove', 'ctdb-etcd-lock');
    assert.equal(site.root.fingerprint(HELPER), theirs, 'the helper in Python has its place again');
  });

  test('a cluster goes over from the helper in Python, with its configuration as it is', async () => {
    await inOneStop(async () => {
      await setLock(`!${HELPER}`);
      await everywhere("echo 'host = etcd1.example.com' > /etc/ctdb/etcd");
    });
    assert.match(await inV2(), /^\/_locks\/_ctdb\/FILES\/\d+$/m);

    await inOneStop(async () => {
      await site.root.dpkg('--install', built(DEB));
      // It works; what it warns about is one host instead of all, and a line that does not name the lock.
      await assertChecked(['members-missing', 'members-missing', 'ctdb-identity']);
    });
    await assertHeldByLeader();
    const remove = 'ETCDCTL_API=2 etcdctl rm --recursive /_locks/_ctdb/FILES';
    assert.match(await inV2(), /^\/_locks\/_ctdb\/FILES$/m);
    await site.admin(remove);
    assert.equal(await inV2(), '');
    await everywhere(
      "echo 'hosts = etcd1.example.com, etcd2.example.com, etcd3.example.com' > /etc/ctdb/etcd",
    );
    await inOneStop(async () => setLock(await lineOfCheck()));
    await assertChecked([]);
  });

  test('a dead member is replaced with etcdctl', async () => {
    const revision = await assertHeldByLeader();
    await site.stopMember(3);
    const [dead] = /^\w+(?=, started, etcd3,)/m.exec(await site.admin('etcdctl member list'));
    const said = await site.admin(`rm -r data3\netcdctl member remove ${dead}
      etcdctl member add etcd3 --peer-urls=http://etcd3.example.com:2380`);
    await site.startMembers([3], said.match(/^ETCD_.*$/gm).join('\n'));
    await waitFor('check finds nothing', async () => (await checked(nodes[0])).length === 0, {
      withinMs: 60_000,
      everyMs: 500,
    });
    assert.equal(await assertHeldByLeader(), revision);
  });

  test('the members are restarted one at a time, and the holder does not notice', async () => {
    const revision = await assertHeldByLeader();
    const isWell = 'etcdctl endpoint health --cluster';
    for (const i of [1, 2, 3]) {
      await site.stopMember(i);
      await assert.rejects(site.admin(isWell), `etcd${i} is down, and that is seen`);
      await site.startMembers([i]);
      await waitFor('all members are well', () => site.admin(isWell).catch(() => undefined), {
        withinMs: 60_000,
        everyMs: 250,
      });
    }
    assert.equal(await assertHeldByLeader(), revision);
  });

  test('etcd is restored from a backup, with CTDB stopped', async () => {
    await site.admin('etcdctl put /before x');
    // The backup has the key of a holder, as one that is made with CTDB running.
    await assertHeldByLeader();
    await site.admin('ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS%%,*} etcdctl snapshot save backup.db');
    await site.admin('etcdctl put /after x');

    await inOneStop(async () => {
      assert.equal((await status()).state, 1);
      for (const i of [1, 2, 3]) await site.stopMember(i);
      for (const i of [1, 2, 3]) await site.admin(site.restoreCommand(i));
      await site.startMembers();
      await site.admin('etcdctl endpoint health --cluster');
      // The namespace of a stopped member, which has the address of the new one, is gone a moment later.
      for (const node of nodes) {
        await waitFor('check finds nothing', async () => (await checked(node)).length === 0, {
          withinMs: 60_000,
          everyMs: 500,
        });
      }
    });
    assert.equal(await site.admin('etcdctl get --prefix --keys-only /before'), '/before\n\n');
    assert.equal(await site.admin('etcdctl get --prefix --keys-only /after'), '');
    await assertHeldByLeader();
  });

  test('a full database leaves the holder alone, and is mended by the printed commands', async () => {
    const revision = await assertHeldByLeader();
    await site.admin(
      "head -c 1000000 /dev/zero | tr '\\0' x > fill; for i in $(seq 40); do etcdctl put /fill < fill || break; done",
    );
    const said = ['alarms-raised', 'database-large', 'etcd-full'];
    for (const node of nodes) assert.deepEqual(await checked(node), said);
    await site.admin(pageBlock('sh full'));
    assert.equal(await site.admin('etcdctl alarm list'), '');
    await assertChecked([]);
    assert.equal(await assertHeldByLeader(), revision);
  });

  test('authentication is turned on while CTDB runs, and only the handover moves the lock', async () => {
    const first = await assertHeldByLeader();
    // This etcd has no TLS.
    await site.admin(pageBlock('sh users').replaceAll(/^export .*/gm, ''));
    for (const node of nodes) site.copy('ctdb-password', node, '/etc/ctdb/etcd-password', 0o600);
    await everywhere(
      `grep -E '^(username|password_file)' >> /etc/ctdb/etcd <<< '${pageBlock('ini password')}'`,
    );
    assert.equal(await assertHeldByLeader(), first);
    await onAll('onnode 0 ctdb_etcd_lock handover');
    await site.allOk(nodes);
    const second = await assertHeldByLeader();
    for (const node of nodes) assert.deepEqual(new Set(await checked(node)), new Set(['login-off']));

    await site.admin(`echo secret > root-password; ${enableAuthentication()}; touch auth-is-on`);
    // A holder without the password would be gone after lock_ttl.
    await delay(10_000);
    // With authentication, each etcd before 3.5.37 has bugs that count.
    for (const node of nodes)
      assert.deepEqual(
        (await checked(node)).filter((id) => id !== 'version-bug'),
        [],
      );
    assert.equal(await assertHeldByLeader(), second);
  });

  test('the log of CTDB says that the lock was never lost', () => {
    for (const node of nodes)
      assert.doesNotMatch(
        readFileSync(node.log.file, 'utf8'),
        /\[lost-\w+\]|Banning node|Lock helper terminated unexpectedly|inconsistent/i,
      );
  });
});
