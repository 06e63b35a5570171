// The packed binary on real members of each release of etcd.
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { describe, test } from 'node:test';
import { ETCD_RELEASES, EtcdCluster, etcdPackageVersion } from '../support/etcd-cluster.ts';
import { DEFAULT_RELEASE } from '../support/etcd-programs.ts';
import { LockBench } from '../support/lock-bench.ts';
import { monotonicMs } from '../support/mutex-parent.ts';
import { assertWithin } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';

/** The releases beside each other: most of it waits for renewals. */
void describe('the lock', { concurrency: true }, () => {
  for (const release of ETCD_RELEASES) {
    void describe(`on three members of etcd ${etcdPackageVersion(release)}`, { concurrency: 1 }, () => {
      const cluster = EtcdCluster.forSuite({ release, members: 3 });

      test('the lock is taken, denied to a contender, released, and taken again', async () => {
        await using bench = await LockBench.make(cluster);
        const first = await bench.hold();
        const contender = await bench.contend();
        await first.release();
        assert.deepEqual(await bench.leftovers(), []);
        const second = await bench.hold();
        await second.release();
        assert.deepEqual([first.stderr, contender.stderr, second.stderr], ['', '', '']);
      });

      test('the key is the lease in hex, and its value says who holds', async () => {
        await using bench = await LockBench.make(cluster, { lock_ttl: 12, refresh: 3 });
        const holder = await bench.hold();
        const key = await bench.key();
        assert.equal(key.key, `${bench.directory}${key.leaseHex}`);
        assert.equal((await cluster.leaseTtl(key.leaseHex)).granted, 12);
        const { since, version, node, host, pid, ttl, refresh } = key.value;
        assert.ok(Math.abs(Date.parse(String(since)) - Date.now()) < 60_000, String(since));
        assert.match(String(version), /^\d+\.\d+\.\d+/);
        assert.deepEqual([node, host, pid, ttl, refresh], [hostname(), hostname(), holder.pid, 12, 3]);
        await holder.release();
      });

      // `npm run faults` has the rest as scenarios, and runs them on the default release.
      if (release === DEFAULT_RELEASE) return;

      for (const [what, end] of [
        ['a deleted key', (bench) => ['del', '--prefix', bench.directory]],
        ['a revoked lease', (_, lease) => ['lease', 'revoke', lease]],
      ]) {
        test(`${what} ends the holder before its next renewal, and its lease is not left behind`, async () => {
          await using bench = await LockBench.make(cluster, { lock_ttl: 300, refresh: 200 });
          const holder = await bench.hold();
          const lease = (await bench.key())?.leaseHex ?? '';
          await cluster.etcdctl(end(bench, lease));
          await holder.endOfFile();
          assert.equal((await holder.exited()).status, 4);
          assert.match(holder.stderr, /^.*\[lost-key\]\n$/);
          assert.deepEqual(await bench.leftovers(), []);
        });
      }

      for (const fault of ['killed', 'frozen']) {
        for (const index of release === ETCD_RELEASES.at(-1) ? [0, 1, 2] : [0]) {
          test(`member ${index + 1} is ${fault}: the lock is kept, contended and released`, async () => {
            await using bench = await LockBench.make(cluster, { lock_ttl: 60 });
            const holder = await bench.hold();
            const lease = (await bench.key())?.leaseHex ?? '';
            const member = cluster.member(index);
            const others = cluster.members.filter((other) => other !== member);
            const endpoints = others.map((other) => other.endpoint).join();
            if (fault === 'killed') await member.stop();
            else member.freeze();
            try {
              // A new leader may have to be found; the lease must live through that and be renewed afterwards.
              let before = Infinity;
              await waitFor(
                'the lease is renewed without the member',
                async () => {
                  assert.equal(holder.exit, undefined, holder.stderr);
                  const said = await cluster.tryEtcdctl(['lease', 'timetolive', lease], { endpoints });
                  const ttl = Number(/remaining\((-?\d+)s\)/.exec(said.stdout)?.[1] ?? NaN);
                  const renewed = ttl > before;
                  if (Number.isFinite(ttl)) before = ttl;
                  return renewed;
                },
                { withinMs: 20_000, everyMs: 100 },
              );
              await bench.contend();
              assert.equal((await holder.release()).status, 0);
              assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
            } finally {
              if (fault === 'killed') member.start();
              else member.thaw();
              await member.healthy();
            }
            assert.deepEqual(await bench.leftovers(), []);
          });
        }
      }

      test('all members frozen: the holder exits before its lease can end, and says why [real time]', async () => {
        await using bench = await LockBench.make(cluster, { lock_ttl: 6, refresh: 2 });
        const holder = await bench.hold();
        await bench.renewed();
        for (const member of cluster.members) member.freeze();
        // No renewal can have been sent after this, and the lease cannot end earlier than 6 s after the last one.
        const frozenAtMs = monotonicMs();
        const endOfFileAtMs = await holder.endOfFile();
        const exit = await holder.exited();
        for (const member of cluster.members) member.thaw();
        assertWithin(6_000, endOfFileAtMs - frozenAtMs);
        assert.equal(exit.status, 4);
        assert.match(holder.stderr, /^.*\[lost-deadline\]\n$/);
        await Promise.all(cluster.members.map((member) => member.healthy()));
      });

      test('all members killed and started again within the lease: the lock is kept', async () => {
        await using bench = await LockBench.make(cluster, { lock_ttl: 60, refresh: 2 });
        const holder = await bench.hold();
        const created = await bench.key();
        await Promise.all(cluster.members.map((member) => member.stop()));
        for (const member of cluster.members) member.start();
        await Promise.all(cluster.members.map((member) => member.healthy()));
        await bench.renewed(created?.leaseHex ?? '', { withinMs: 30_000, everyMs: 200 });
        assert.equal(holder.exit, undefined, holder.stderr);
        assert.deepEqual(await bench.key(), created);
        await holder.release();
        assert.deepEqual(await bench.leftovers(), []);
      });
    });
  }
});
