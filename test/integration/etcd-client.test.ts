// The transport alone, on real members of each release of etcd: each call of the port, and what it rejects with.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { leaseHex } from '../../src/cluster/member.ts';
import { ETCD_RELEASES, EtcdCluster, etcdPackageVersion } from '../support/etcd-cluster.ts';
import { callContract, eventContract } from '../support/member-contract.ts';
import { errorOf, newLeaseId, reach, recordWatch, withinMs } from '../support/transport.ts';
import { waitFor } from '../support/wait.ts';

/** The index of the last entry of the raft log that the first member has applied. */
async function raftIndex(cluster) {
  const status = await cluster.etcdctl(['endpoint', 'status', '-w', 'json']);
  const index = /"raftAppliedIndex":(\d+)/.exec(status)?.[1];
  assert.ok(index !== undefined, status);
  return Number(index);
}

let lastDirectory = 0;
function newDirectory() {
  lastDirectory += 1;
  return `/_locks/_ctdb/T${lastDirectory}/`;
}

for (const release of ETCD_RELEASES) {
  // On a cluster of its own: the leases that it leaves behind expire, which moves the revision.
  void describe(`the contract of the port on etcd ${etcdPackageVersion(release)}`, () => {
    const cluster = EtcdCluster.forSuite({ release });
    callContract(() => reach(cluster.hosts));
    eventContract(() => reach(cluster.hosts));
  });

  void describe(`the transport on etcd ${etcdPackageVersion(release)}`, () => {
    const cluster = EtcdCluster.forSuite({ release });

    test('etcdctl sees a lease under the chosen ID until it is revoked', async () => {
      using member = await reach(cluster.hosts);
      const leaseId = newLeaseId();
      await member.grant(leaseId, 8_500, withinMs());
      assert.deepEqual(await cluster.leases(), [leaseHex(leaseId)]);
      await member.revoke(leaseId, withinMs());
      assert.deepEqual(await cluster.leases(), []);
    });

    test('neighbors of the directory are not in it, and the oldest is the one created first', async () => {
      using member = await reach(cluster.hosts);
      const directory = newDirectory();
      const outside = [directory.slice(0, -1), `${directory.slice(0, -1)}.x`, `${directory.slice(0, -1)}0`];
      for (const key of outside) await cluster.etcdctl(['put', key, 'x']);
      assert.equal((await member.readOldest(directory, withinMs())).oldest, null);
      await cluster.etcdctl(['put', `${directory}z`, 'first']);
      await cluster.etcdctl(['put', `${directory}a`, 'second']);
      await cluster.etcdctl(['put', `${directory}z`, 'again']);
      const { oldest } = await member.readOldest(directory, withinMs());
      assert.deepEqual([oldest?.key, oldest?.value, oldest?.leaseId], [`${directory}z`, 'again', '0']);
      assert.ok(oldest !== null && oldest.modRevision > oldest.createRevision);
    });

    test('a key is confirmed through the log: no revision, no watch event, and the connection is told', async () => {
      using member = await reach(cluster.hosts);
      const directory = newDirectory();
      const leaseId = newLeaseId();
      await member.grant(leaseId, 9_000, withinMs());
      const key = `${directory}${leaseHex(leaseId)}`;
      const { header, connection } = await member.putIfEmpty(directory, key, 'x', leaseId, withinMs());
      const { events, stop } = recordWatch(member, key, header.revision + 1n);
      const indexBefore = await raftIndex(cluster);
      const confirmed = await member.confirmKey(key, header.revision, withinMs());
      const renewed = await member.keepAlive(leaseId, withinMs());
      assert.equal((await raftIndex(cluster)) - indexBefore, 1);
      assert.deepEqual(
        [confirmed.found?.leaseId, confirmed.found?.createRevision],
        [leaseId, header.revision],
      );
      assert.deepEqual(
        [confirmed.header.revision, renewed.header.revision],
        [header.revision, header.revision],
      );
      assert.deepEqual([confirmed.connection, renewed.connection], [connection, connection]);
      // Of another creation: told, and nothing is deleted.
      const other = await member.confirmKey(key, header.revision + 1n, withinMs());
      assert.deepEqual(
        [other.found?.createRevision, other.header.revision],
        [header.revision, header.revision],
      );
      await member.revoke(leaseId, withinMs());
      assert.equal((await member.confirmKey(key, header.revision, withinMs())).found, null);
      await waitFor('the deletion is told', () => events.length > 0);
      stop();
      assert.deepEqual(events, ['delete']);
      using elsewhere = await reach(cluster.hosts);
      assert.notEqual((await elsewhere.confirmKey(key, 1n, withinMs())).connection, connection);
    });

    test('a watch tells of writes and of the deletion, also of those before it was opened', async () => {
      using member = await reach(cluster.hosts);
      const key = `${newDirectory()}k`;
      await cluster.etcdctl(['put', key, '1']);
      const { oldest } = await member.readKey(key, withinMs());
      await cluster.etcdctl(['put', key, '2']);
      const { events, stop } = recordWatch(member, key, oldest.createRevision + 1n);
      await waitFor('the write is told', () => events.length === 1);
      await cluster.etcdctl(['put', `${key}x`, 'somebody else']);
      await cluster.etcdctl(['del', key]);
      await waitFor('the deletion is told', () => events.length === 2);
      assert.deepEqual(events, ['put', 'delete']);
      stop();
      await cluster.etcdctl(['put', key, '3']);
      await member.readKey(key, withinMs());
      assert.deepEqual(events, ['put', 'delete'], 'nothing after the stop, not even an end');
    });

    test('a watch from a compacted revision ends and says so', async () => {
      using member = await reach(cluster.hosts);
      const key = `${newDirectory()}k`;
      for (const value of ['1', '2', '3']) await cluster.etcdctl(['put', key, value]);
      const { header } = await member.readKey(key, withinMs());
      await cluster.etcdctl(['compact', header.revision.toString()]);
      const { events } = recordWatch(member, key, 1n);
      await waitFor('the watch ends', () => events.length > 0);
      assert.match(events.join(), /^end: [^,]+$/);
    });

    test('a stopped member: calls fail, the watch ends, and both work again after its start', async () => {
      using member = await reach(cluster.hosts);
      const key = `${newDirectory()}k`;
      await cluster.etcdctl(['put', key, '1']);
      const { oldest, header } = await member.readKey(key, withinMs());
      const { events } = recordWatch(member, key, header.revision + 1n);
      await member.readKey(key, withinMs());
      await cluster.member(0).stop();
      await waitFor('the watch ends', () => events.length > 0);
      assert.match(events.join(), /^end: /);
      const error = await errorOf(member.readKey(key, withinMs()));
      assert.deepEqual([error.kind, error.id], ['unavailable', 'net-refused']);
      cluster.member(0).start();
      await cluster.member(0).healthy();
      // A dial that failed is not repeated for a second at most.
      const answer = await waitFor('the member answers', () =>
        member.readKey(key, withinMs()).catch(() => undefined),
      );
      assert.deepEqual(answer.oldest, oldest);
    });
  });
}
