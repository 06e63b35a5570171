// From a lock file to etcd and back by the commands of docs/change-lock.md, while a client writes. Then the package goes.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { built, DEB } from '../package/built.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { RELEASE_1_2 } from '../support/previous-release.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { Machine } from './machine.ts';

const LOCK_FILE = '/srv/files/.lock';
const LIST = 'fs1=10.0.0.1 fs2=10.0.0.2 fs3=10.0.0.3';
const INSTALL = 'dpkg -i ctdb-etcd-lock_*.deb';
const PURGE = 'apt-get purge -y ctdb-etcd-lock';

const PACKAGES = ['samba samba-vfs-modules ethtool', 'etcd-server etcd-client'];
const SITE = `systemctl disable --now smbd nmbd
printf '10.0.0.%s\\n' 1 2 3 >/etc/ctdb/nodes
echo 10.0.0.101/24 eth0 >/etc/ctdb/public_addresses
echo KeepaliveLimit=6 >/etc/ctdb/ctdb.tunables
sed -i '/^\\[cluster\\]/a recovery lock = ${LOCK_FILE}' /etc/ctdb/ctdb.conf
cat >/etc/samba/smb.conf <<END
[global]
clustering = yes
netbios name = FILES
map to guest = bad user
guest account = root
[files]
path = /srv/files
read only = no
guest ok = yes
END
ctdb event script enable legacy 50.samba
cp -a /etc etc.before`;

// Writes numbered files, and notes the number and the time of each that the server has acknowledged.
const WRITER = `for ((n = 0; ; n++)); do
  echo $n >record
  if timeout 10 smbclient //10.0.0.101/files -U% -c "put record $n"; then echo $n $(date +%s%3N) >>acknowledged; fi
  sleep 0.3
done`;

/** What `leave` does not restore: the copies that userdel keeps, and the standalone etcd that `join` has disabled. */
const EXPECTED_DIFFERENCES =
  /^(?:(?:passwd|group|g?shadow|sub[ug]id)-|systemd\/system\/(?:.*\/)?etcd2?\.service|rc\d\.d\/[KS]\d+etcd)$/;

const machines = [];
let nodes, client, storage;

const onAll = (script) => Promise.all(nodes.map((node) => node.run(script.replaceAll('fs1', node.name))));
const commandsOf = (block) => pageBlock(`sh ${block}`).trim().replace(/ *#.*/g, '').split('\n');

async function addMachine(name, number) {
  const machine = await Machine.create('bookworm', name, `10.0.0.${number}`);
  machines.push(machine);
  return machine;
}

async function addNode(number) {
  const node = await addMachine(`fs${number}`, number);
  // One directory of this machine stands in for the cluster file system.
  mkdirSync(join(node.root, 'srv/files'));
  await runChecked('mount', ['--bind', storage, join(node.root, 'srv/files')]);
  node.receive(process.env.DEB ?? built(DEB));
  for (const names of PACKAGES) await node.run(`apt-get install -y --no-install-recommends ${names}`);
  await node.run(SITE);
  return node;
}

async function init(program, directory) {
  await nodes[0].run(`${program} init --name FILES --out ${directory} ${LIST}`);
  for (const node of nodes) node.receive(join(nodes[0].root, `root/${directory}/${node.name}.bundle`));
}

const acknowledged = () =>
  readFileSync(join(client.root, 'root/acknowledged'), 'utf8')
    .match(/^\d+ \d+(?=\n)/gm)
    .map((line) => line.split(' ').map(Number));

async function untilServing() {
  await nodes[0].until('ctdb -T 5 nodestatus all; ctdb -T 5 status | grep NORMAL');
  await client.until(`[ "$(tail -n 1 acknowledged | cut -d ' ' -f 2)" -gt ${Date.now()} ]`);
}

/** The client's longest pause from the start of `action` until all nodes are healthy. */
async function pauseDuring(action) {
  const first = acknowledged().length - 1;
  await action();
  await untilServing();
  const times = acknowledged()
    .slice(first)
    .map(([, atMs]) => atMs);
  return Math.max(...times.slice(1).map((atMs, index) => atMs - times[index])) / 1_000;
}

/** Runs each command on all nodes, and waits until the client writes again. */
async function changeLock(t, commands) {
  const seconds = await pauseDuring(async () => {
    for (const command of commands) await onAll(command);
  });
  t.diagnostic(`downtime: ${seconds.toFixed(1)} s`);
}

async function assertNoTrace(t) {
  for (const node of nodes) {
    const { output } = await node.try('diff -rq --no-dereference etc.before /etc');
    const paths = (output.match(/.+/g) ?? []).map((line) =>
      line
        .replace(/^Only in (\S+): /, '$1/')
        .replace(/^Files (\S+) .*/, '$1')
        .replace(/^(etc\.before|\/etc)\//, ''),
    );
    const running = await node.run(
      "systemctl list-units --type service --state active,activating,failed --plain --no-legend | cut -d ' ' -f 1",
    );
    if (node === nodes[0])
      t.diagnostic(`/etc differs in: ${paths.join(' ')}; services: ${running.match(/\S+/g).join(' ')}`);
    assert.deepEqual(
      paths.filter((path) => !EXPECTED_DIFFERENCES.test(path)),
      [],
    );
    assert.doesNotMatch(running + (await node.run('ps -e -o args')), /etcd/);
    await node.run('test -d /var/lib/ctdb-etcd.*/*/member/wal; rm -r /var/lib/ctdb-etcd.*');
  }
}

describe('a cluster with a lock file', () => {
  before(async () => {
    // So that a mount below a machine's root appears in the running machine.
    await runChecked('mount', ['--make-shared', '/run']);
    storage = await temporaryDirectory('storage');
    [client, ...nodes] = await Promise.all([addMachine('client', 50), ...[1, 2, 3].map(addNode)]);
    await onAll('systemctl start ctdb');
    await client.run(`apt-get install -y --no-install-recommends smbclient; touch acknowledged
      cat >writer <<'END'\n${WRITER}\nEND\nsystemd-run --same-dir bash writer`);
    await untilServing();
  });
  after(() => Promise.all(machines.map((machine) => machine.destroy())));

  test('is prepared while it serves, and CTDB notices nothing', async (t) => {
    const generation = () => nodes[0].run('ctdb status | grep Generation');
    const old = await generation();
    const seconds = await pauseDuring(async () => {
      await onAll(INSTALL);
      await init('ctdb_etcd_lock', 'files');
      const [dryRun, prepare] = commandsOf('migrate-prepare');
      assert.match((await onAll(dryRun))[0], /- recovery lock = /);
      assert.equal((await nodes[0].try(prepare)).status, 1);
      await Promise.all(nodes.map((node) => node.until(prepare.replace('fs1', node.name))));
      const { status, output } = await nodes[0].try('ctdb_etcd_lock check');
      assert.deepEqual([status, output.match(/\[[a-z-]+\]/g)], [1, ['[joined-prepared]']]);
    });
    t.diagnostic(`longest pause: ${seconds.toFixed(1)} s`);
    assert.equal(await generation(), old);
  });

  test('changes to etcd, and keeps its tuning', async (t) => {
    await changeLock(t, commandsOf('migrate'));
    await nodes[0].run(
      'ctdb_etcd_lock status; ctdb getvar KeepaliveLimit | grep 6; ctdb getvar RecoveryDropAllIPs | grep 86400',
    );
    for (const node of nodes) await node.until('ctdb_etcd_lock check');
    assert.match((await nodes[0].try('ctdb_etcd_lock leave --force')).output, /\[leave-running\]/);
  });

  test('goes back, with the limit that takes the addresses from a node that is cut off', async (t) => {
    const [stop, leave, start] = commandsOf('migrate-back');
    await changeLock(t, [stop, `${leave} --force`, start]);
    await onAll(`ctdb getreclock | grep -x ${LOCK_FILE}; ctdb getvar RecoveryDropAllIPs | grep '= 120$'`);
  });

  test('has no trace left after apt purge', async (t) => {
    await onAll(PURGE);
    await assertNoTrace(t);
  });

  test('has every file that the client has written', async (t) => {
    await client.run('systemctl stop "run-*.service"');
    t.diagnostic(`${acknowledged().length} files`);
    for (const [number] of acknowledged())
      assert.equal(readFileSync(join(storage, `${number}`), 'utf8'), `${number}\n`);
  });

  describe('that release 1.2 has joined', { skip: RELEASE_1_2.lacking }, () => {
    before(async () => {
      const program = await RELEASE_1_2.build();
      for (const node of nodes) node.receive(program);
      await onAll(`${INSTALL}; systemctl stop ctdb`);
      await init('./ctdb_etcd_lock', 'old');
      await onAll('./ctdb_etcd_lock join fs1.bundle');
      await onAll('systemctl start ctdb');
      await nodes[0].until('ctdb_etcd_lock status');
    });

    test('is told of leave when the package goes first, and no unit fails or starts the Python helper', async () => {
      const node = nodes[2];
      assert.match(await node.run(PURGE), /ctdb_etcd_lock leave/);
      await node.shutDown();
      await node.boot();
      await node.run(`systemctl start ctdb; systemctl is-active ctdb-etcd`);
      assert.equal((await node.try('systemctl is-active ctdb')).output, 'inactive\n');
      assert.doesNotMatch(
        await node.run('systemctl --failed; systemctl list-unit-files "*handover*" || true'),
        /ctdb/,
      );
      await node.run(INSTALL);
    });

    test('leaves node by node, warned from the one that ends the quorum, and without a trace', async (t) => {
      await onAll('systemctl stop ctdb');
      await nodes[0].until(pageBlock('sh endpoint'));
      const warned = [];
      for (const node of nodes)
        warned.push((await node.run('ctdb_etcd_lock leave --force')).includes('[leave-quorum]'));
      assert.deepEqual(warned, [false, true, true]);
      await onAll(PURGE);
      await assertNoTrace(t);
    });
  });
});
