// The commands read the files that CTDB and its helper read, wherever they are.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startEtcd } from './support/bed.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { Judge } from './support/judge.ts';

// Stands for a build with another prefix: CTDB's own programs, with another directory of the same length compiled in.
const INSTALL = `mount -t tmpfs tmpfs /usr/local
cd /usr
for program in sbin/ctdbd bin/ctdb libexec/ctdb/ctdb-path libexec/ctdb/ctdb-config libexec/ctdb/ctdb-eventd; do
  install -D $program local/samba/$program
  sed -i s,/etc/ctdb,/tmp/ctdb,g local/samba/$program
done
cp -a /etc/ctdb /tmp/ctdb
echo 'locks_dir = stale' >> /etc/ctdb/etcd`;

async function shell(node, script) {
  const { status, stderr } = await node.run('sh', ['-ec', script]);
  assert.equal(status, 0, stderr);
}

/** The texts of what `check` finds, by identifier. */
async function check(node, ...variables) {
  const { stdout } = await node.run('env', [...variables, HELPER, 'check', '--json'], 60_000);
  return Object.fromEntries(JSON.parse(stdout).results.map(({ id, text }) => [id, text]));
}

const ONE_NODE = { nodes: 1, lockArguments: '--directory /_locks/other/FILES' };

test('check finds a CTDB under /usr/local/samba, stopped or running', async () => {
  await using etcd = await startEtcd();
  await using ctdb = await CtdbCluster.boot({ etcd, ...ONE_NODE });
  const node = ctdb.node(0);
  await shell(node, `${INSTALL}\nmount --bind /dev/null /usr/bin/ctdb`);
  assert.match((await check(node))['config-read'], /"\/tmp\/ctdb\/etcd"/);

  // Now the distribution's CTDB is installed as well, and comes first in PATH.
  const judge = new Judge(ctdb);
  await shell(
    node,
    'umount /usr/bin/ctdb; cd /usr/local/samba; CTDB_EVENTD=$PWD/libexec/ctdb/ctdb-eventd sbin/ctdbd',
  );
  await judge.awaitLine(/^Took cluster lock/);
  const found = await check(node);
  assert.match(found['config-read'], /"\/tmp\/ctdb\/etcd"/);
  assert.match(found['ctdb-identity'], /"\/tmp\/ctdb\/ctdb.conf"/);
  assert.ok(
    'holder-ok' in found && 'ctdb-running' in found && !('ctdb-base' in found),
    JSON.stringify(found),
  );
  assert.match((await check(node, 'CTDB_BASE=/etc/ctdb'))['ctdb-base'], /\/tmp\/ctdb/);
});

test("CTDB_BASE in ctdbd's environment moves the helper's file, but not ctdb.conf", async () => {
  await using etcd = await startEtcd();
  await using ctdb = await CtdbCluster.boot({ etcd, ...ONE_NODE, release: 'forky' });
  const node = ctdb.node(0);
  const judge = new Judge(ctdb);
  await shell(node, 'cp -a /etc/ctdb /tmp/base; rm /tmp/base/ctdb.conf; CTDB_BASE=/tmp/base ctdbd');
  await judge.awaitLine(/^Took cluster lock/);
  const found = await check(node);
  assert.match(found['config-read'], /"\/tmp\/base\/etcd"/);
  assert.ok('holder-ok' in found && 'ctdb-running' in found, JSON.stringify(found));
});
