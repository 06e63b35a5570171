// The server's SID and the users' passwords outlast the jobs in which CTDB could start without its persistent databases.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { listOf, setUp, Site, typeIn } from './site.ts';

let site, sid;

const initOf = (directory, list) => `ctdb_etcd_lock init --name FILES --out ${directory} ${list.join(' ')}`;
const onAll = (script) => Promise.all(site.nodes.map((node) => node.run(script)));
const sidOn = async (node) => /S-1-5-21[\d-]+/.exec(await node.run('net getlocalsid'))[0];

async function assertSecretsKept() {
  for (const node of site.nodes) {
    assert.equal(await sidOn(node), sid);
    await site.writeThrough(node);
  }
  await site.fromEach('well', site.nodes.slice(0, 1));
}

before(async () => {
  // So that a mount below a machine's root appears in the running machine.
  await runChecked('mount', ['--make-shared', '/run']);
  site = await Site.create('bookworm', 3, await temporaryDirectory('storage'));
  await setUp(site, listOf(3));
  sid = await sidOn(site.nodes[0]);
});
after(() => site.destroyAll());

test('the secrets stay when the cluster starts over with two wiped nodes', async () => {
  for (const name of ['fs1', 'fs2']) await site.destroy(site.node(name));
  for (const number of [1, 2]) await site.prepare(number);
  await site.startOver(initOf('second', listOf(3)), site.node('fs3'));
  await assertSecretsKept();
});

test('a backup, which only root can read, brings the secrets back after a change of node numbers', async () => {
  const node = site.node('fs1');
  await typeIn(node, `umask 022\n${pageBlock('sh back-up')}`);
  assert.equal(await node.run('find ctdb-backup -perm /077'), '');
  assert.equal(
    await node.run('ls ctdb-backup'),
    await node.run('basename -s .0 /var/lib/ctdb/persistent/*.0'),
  );

  await onAll('systemctl stop ctdb');
  // A backup that fails must leave the good one in its place.
  await assert.rejects(node.run(pageBlock('sh back-up')));
  for (const one of site.nodes) await one.run('ctdb_etcd_lock leave --force');
  const [first, ...others] = listOf(3);
  await site.init(initOf('third', [...others, first]));
  await site.start();
  assert.notEqual(await sidOn(node), sid);
  assert.doesNotMatch(await node.run('pdbedit --list'), /alice/);

  // With zeros after its header of 104 bytes, `ctdb restoredb` restores nothing, and exits with 0.
  await node.run(`mkdir -p damaged/ctdb-backup; cd damaged; file=ctdb-backup/passdb.tdb
    head --bytes 104 ../$file >$file; truncate --reference ../$file $file`);
  await assert.rejects(node.run(`cd damaged\n${pageBlock('sh restore')}`), /passdb\.tdb/);
  await site.untilHealthy();

  await typeIn(node, pageBlock('sh restore'));
  await typeIn(node, pageBlock('sh stop-all'));
  await onAll('systemctl start ctdb');
  await site.untilHealthy();
  await assertSecretsKept();
});
