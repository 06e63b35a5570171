// Two nodes whose configuration is right on each, and wrong for both: never two locks. And a lock that nobody could ever get.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { checkLock } from '../support/check-lock.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { HelperBase } from '../support/helper-base.ts';
import { lacks, onHost } from '../support/namespaces.ts';
import { NEEDS_OWN_ADDRESS, OWN_ADDRESS } from '../support/own-address.ts';

void describe('two nodes', () => {
  let clusters;
  before(async () => (clusters = await Promise.all([EtcdCluster.start(), EtcdCluster.start()])));
  after(() => Promise.all(clusters.map((cluster) => cluster.stop())));

  test('each with an etcd that only itself can reach: 3, and a problem of check', async (t) => {
    await using base = await HelperBase.make({ hosts: clusters[0].hosts, netbios_name: 'FILES' });
    await (await base.hold()).release();
    await writeFile(join(base.base, 'nodes'), `${OWN_ADDRESS}\n192.0.2.1\n`);
    await base.refuse('etcd-local');
    const verdict = async () =>
      (await checkLock(base)).findings.find(({ id }) => id === 'etcd-local')?.verdict;
    assert.equal(await verdict(), 'problem');
    await t.test(
      'an etcd whose port answers the other node too: 0, and a warning',
      NEEDS_OWN_ADDRESS,
      async () => {
        createServer().listen(clusters[0].member(0).clientPort, OWN_ADDRESS).unref();
        await (await base.hold()).release();
        assert.equal(await verdict(), 'warning');
      },
    );
  });

  test('with two etcds, each in another order, and allow_reconnect = no: 3 on both', async () => {
    for (const order of [clusters, clusters.toReversed()]) {
      const hosts = order.map((cluster) => cluster.hosts).join();
      await using base = await HelperBase.make({ hosts, allow_reconnect: 'no', netbios_name: 'FILES' });
      await base.refuse('etcd-stores');
    }
  });

  test(
    'that are clones with one boot ID: the dead holder of one is not judged by the other',
    { skip: lacks('uts') },
    async () => {
      const settings = { hosts: clusters[0].hosts, netbios_name: 'CLONES', lock_ttl: 120 };
      await using first = await HelperBase.make(settings, onHost('fs1'));
      await using clone = await HelperBase.make(settings, onHost('fs2'));
      const holder = await first.hold();
      process.kill(holder.pid, 'SIGKILL');
      await holder.exited();
      await clone.contend();
      await (await first.hold()).release();
    },
  );
});

test('a key that somebody has put again, which takes its lease away, goes with its holder', async () => {
  await using cluster = await EtcdCluster.start();
  await using base = await HelperBase.make({ hosts: cluster.hosts, netbios_name: 'PUT' });
  const holder = await base.hold();
  const [{ key }] = await cluster.keys('/_locks/');
  await cluster.etcdctl(['put', key, 'a note']);
  await holder.release();
  assert.deepEqual(await cluster.keys('/_locks/'), []);
});
