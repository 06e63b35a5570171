// Nodes come and go, by the recipes of docs/jobs.md.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { listOf, setUp, Site } from './site.ts';
import { Writer } from './writer.ts';

const namesOf = ({ nodes }) => nodes.map(({ name }) => name).sort();

/** Follows a recipe. Afterwards every node is a member, and a new node serves. Only a handover or its node's end moves the lock. */
async function change(t, site, recipe, subject, list) {
  const [old, startMs] = [await site.state(site.nodes[0]), performance.now()];
  const now = await site.follow(recipe, subject, list);
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
  t.diagnostic(`${recipe}: ${seconds} s to ${JSON.stringify(now)}`);
  const lock = site.node(old.holder) === undefined ? now : old;
  assert.deepEqual(now, { ...lock, clusterId: old.clusterId, members: namesOf(site) });
  if (recipe === 'grow') await site.writeThrough(subject);
}

// So that a mount below a machine's root appears in the running machine.
before(() => runChecked('mount', ['--make-shared', '/run']));

describe('while a client writes', () => {
  let site, writer;

  before(async () => {
    site = await Site.create('trixie', 5, await temporaryDirectory('storage'));
    await setUp(site, listOf(1));
    writer = await Writer.start(site);
  });
  after(() => site.destroyAll());

  test('one member grows to three and to five, with the lock kept', async (t) => {
    for (const count of [2, 3, 4, 5]) {
      const node = await site.prepare(count);
      await writer.during(t, () => change(t, site, 'grow', node, listOf(count)));
    }
  });

  test('a node whose CTDB still runs is not retired', async () => {
    const old = await site.state();
    await site.init(`ctdb_etcd_lock init --out cluster-keys ${listOf(5, 'fs1').join(' ')}`);
    await assert.rejects(site.runOn(site.node('fs2'), 'ctdb_etcd_lock join fs2.bundle'), /\[join-retired\]/);
    assert.deepEqual(await site.state(), old);
  });

  test('the leader is retired alive', async (t) => {
    await site.node('fs1').run('ctdb_etcd_lock handover --to fs1');
    await writer.during(t, () => change(t, site, 'retire', site.node('fs1'), listOf(5, 'fs1')));
  });

  test('a dead node is retired, with the lock kept', (t) =>
    writer.during(t, async () => {
      const old = await site.state();
      const dead = site.nodes.findLast(({ name }) => name !== old.holder);
      await site.destroy(dead);
      await site.nodes[0].until(`ctdb status | grep '${dead.address} .*DISCONNECTED'`);
      await site.untilHealthy();
      await change(t, site, 'retire', undefined, listOf(5, 'fs1', dead.name));
      assert.equal((await site.state()).lockRevision, old.lockRevision);
      await site.fromEach('well');
    }));

  test('no record is lost', (t) => writer.finish(t));
});

describe('a hardware refresh', () => {
  let site;
  before(async () =>
    setUp((site = await Site.create('bookworm', 6, await temporaryDirectory('storage'))), listOf(3)),
  );
  after(() => site.destroyAll());

  test("all three machines are exchanged, and CTDB's records stay", async (t) => {
    await site.nodes[0].run('ctdb attach life.tdb persistent; ctdb pstore life.tdb key kept');
    await change(t, site, 'grow', await site.prepare(4));
    await change(t, site, 'retire', site.node('fs1'));
    for (const [count, ...retired] of [
      [5, 'fs1'],
      [6, 'fs1', 'fs2'],
    ]) {
      await change(t, site, 'grow', await site.prepare(count), listOf(count, ...retired));
      const old = `fs${count - 3}`;
      await change(t, site, 'retire', site.node(old), listOf(count, ...retired, old));
    }
    for (const [index, node] of site.nodes.entries()) {
      assert.equal(await node.run('ctdb pnn'), `${index + 3}\n`);
      assert.match(await node.run('ctdb pfetch life.tdb key'), /^kept/);
    }
    await site.fromEach('well');
  });

  test('all nodes stop, and start again', async () => {
    await site.fromEach('stop-all', site.nodes.slice(-1));
    for (const node of site.nodes) await node.run('! pgrep -x "ctdbd|smbd"');
    await Promise.all(site.nodes.map((node) => node.run('systemctl start ctdb')));
    await site.fromEach('well');
    await site.writeThrough(site.nodes[0]);
  });
});

describe('after a disaster', () => {
  let site;
  before(async () =>
    setUp((site = await Site.create('trixie', 3, await temporaryDirectory('storage'))), listOf(3)),
  );
  after(() => site.destroyAll());

  test('a dead node is replaced, and serves', async () => {
    await site.destroy(site.node('fs3'));
    const node = await site.prepare(3);
    await site.init('ctdb_etcd_lock init --out cluster-keys');
    await site.runOn(node, pageBlock('sh replace'));
    await site.fromEach('well');
    await site.writeThrough(node);
  });

  test('a lone survivor serves, and grows to three again with the lock kept', async (t) => {
    for (const name of ['fs2', 'fs3']) await site.destroy(site.node(name));
    await site.nodes[0].until('! ctdb_etcd_lock status');
    const startMs = performance.now();
    await site.startOver(pageBlock('sh survivor'));
    t.diagnostic(`from init to healthy: ${((performance.now() - startMs) / 1_000).toFixed(0)} s`);
    await site.writeThrough(site.nodes[0]);
    await change(t, site, 'grow', await site.prepare(2), listOf(3).with(2, 'fs3=10.0.0.3,ctdb-only'));
    await change(t, site, 'grow', await site.prepare(3), listOf(3));
    await site.fromEach('well');
  });

  test("a stolen node's certificate can write to etcd, until the cluster has a new CA", async () => {
    const stolen = site.node('fs3');
    await stolen.run('systemctl disable --now ctdb ctdb-etcd');
    const write = '. /etc/ctdb-etcd/etcdctl.sh; etcdctl --insecure-skip-tls-verify put x y';
    await stolen.until(write);
    site.nodes = site.nodes.filter((node) => node !== stolen);
    try {
      await site.startOver(pageBlock('sh new-ca'));
      await site.nodes[0].run(`${write}; ctdb nodestatus all`);
      await assert.rejects(stolen.run(write));
      await site.writeThrough(site.nodes[1]);
    } finally {
      await stolen.destroy();
    }
  });
});
