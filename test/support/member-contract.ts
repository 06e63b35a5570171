// What src/cluster/member.ts promises, as tests. They run against real etcd and against each fake, so a fake that
// answers otherwise than etcd fails here, and not in a cluster that trusted the tests of the lock.
//
// `open()` gives a new disposable `Member` of a healthy cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaseHex } from '../../src/cluster/member.ts';
import { errorOf, newLeaseId, withinMs } from './transport.ts';
import { within } from './wait.ts';

const TTL_MS = 9_000;

const newDirectory = () => `/_locks/_ctdb/C${newLeaseId()}/`;

/** Grants a lease and tries to take the lock with it. */
async function contend(member, directory = newDirectory(), ttlMs = TTL_MS) {
  const leaseId = newLeaseId();
  const key = `${directory}${leaseHex(leaseId)}`;
  await member.grant(leaseId, ttlMs, withinMs());
  const answer = await member.putIfEmpty(directory, key, 'one "ä"', leaseId, withinMs());
  const { revision } = answer.header;
  const stored = { key, value: 'one "ä"', leaseId, createRevision: revision, modRevision: revision };
  return { directory, key, leaseId, revision, answer, stored };
}

/** Declares the tests of every call that has one answer. */
export function callContract(open) {
  test('a lease is granted in whole seconds, renewed, and granted only once', async () => {
    using member = await open();
    const leaseId = newLeaseId();
    assert.equal((await member.grant(leaseId, TTL_MS - 500, withinMs())).ttlMs, TTL_MS);
    assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, TTL_MS);
    const { remainingMs, grantedTtlMs } = await member.timeToLive(leaseId, withinMs());
    assert.equal(grantedTtlMs, TTL_MS);
    assert.ok(remainingMs > 0 && remainingMs <= TTL_MS && remainingMs % 1_000 === 0, String(remainingMs));
    assert.equal((await errorOf(member.grant(leaseId, TTL_MS, withinMs()))).kind, 'leaseExists');
  });

  test('an unknown or revoked lease has no TTL, cannot be revoked and takes no lock', async () => {
    using member = await open();
    const { directory, key, leaseId: revoked } = await contend(member);
    await member.revoke(revoked, withinMs());
    for (const leaseId of [newLeaseId(), revoked]) {
      assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, 0);
      const { remainingMs, grantedTtlMs } = await member.timeToLive(leaseId, withinMs());
      assert.deepEqual([remainingMs < 0, grantedTtlMs], [true, 0]);
      const { kind, endpoint } = await errorOf(member.revoke(leaseId, withinMs()));
      assert.deepEqual([kind, endpoint], ['leaseNotFound', member.endpoint]);
      const refusal = await errorOf(member.putIfEmpty(directory, key, 'x', leaseId, withinMs()));
      assert.equal(refusal.kind, 'leaseNotFound');
      assert.equal((await member.readOldest(directory, withinMs())).oldest, null);
    }
  });

  test('the lock goes to the first contender, and every later try gets its key', async () => {
    using member = await open();
    const { directory, key, leaseId, answer, stored } = await contend(member);
    assert.deepEqual([answer.succeeded, answer.oldest], [true, null]);
    const second = await contend(member, directory);
    const repeated = await member.putIfEmpty(directory, key, 'again', leaseId, withinMs());
    const withoutLease = await member.putIfEmpty(directory, second.key, 'x', newLeaseId(), withinMs());
    for (const { succeeded, oldest } of [second.answer, repeated, withoutLease])
      assert.deepEqual([succeeded, oldest], [false, stored]);
  });

  test('a read finds the key by its name and by its directory, and by no other', async () => {
    using member = await open();
    const { directory, key, stored } = await contend(member);
    assert.deepEqual((await member.readKey(key, withinMs())).oldest, stored);
    assert.deepEqual((await member.readOldest(directory, withinMs())).oldest, stored);
    assert.equal((await member.readKey(key.slice(0, -1), withinMs())).oldest, null);
    assert.equal((await member.readOldest(newDirectory(), withinMs())).oldest, null);
  });

  test('grants and revokes of other leases leave the holder alone', async () => {
    using member = await open();
    const { directory, key, leaseId, stored } = await contend(member);
    await member.revoke((await contend(member, directory)).leaseId, withinMs());
    await errorOf(member.revoke(newLeaseId(), withinMs()));
    assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, TTL_MS);
    assert.deepEqual((await member.readKey(key, withinMs())).oldest, stored);
  });

  test('a revoke deletes the key in a new revision, and the next holder has a later one', async () => {
    using member = await open();
    const { directory, key, leaseId, revision } = await contend(member);
    await member.revoke(leaseId, withinMs());
    const { found, header } = await member.confirmKey(key, revision, withinMs());
    assert.deepEqual([found, header.revision > revision], [null, true]);
    const next = await contend(member, directory);
    assert.deepEqual([next.answer.succeeded, next.revision > header.revision], [true, true]);
  });

  test('a confirmation shows the key unchanged, whichever create revision is asked for', async () => {
    using member = await open();
    const { key, revision, stored } = await contend(member);
    for (const asked of [revision, revision + 1n, revision])
      assert.deepEqual((await member.confirmKey(key, asked, withinMs())).found, stored);
  });

  test('a key is deleted only under its own create revision, and its lease stays', async () => {
    using member = await open();
    const { key, leaseId, revision, stored } = await contend(member);
    await member.deleteKey(key, revision - 1n, withinMs());
    assert.deepEqual((await member.readKey(key, withinMs())).oldest, stored);
    assert.ok((await member.deleteKey(key, revision, withinMs())).header.revision > revision);
    assert.equal((await member.readKey(key, withinMs())).oldest, null);
    assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, TTL_MS);
  });

  test('the answers name one connection, one cluster and one of its members', async () => {
    using member = await open();
    member.connect();
    const { key, leaseId, revision, answer } = await contend(member);
    const list = await member.listMembers(withinMs());
    const { clusterId, memberId } = list.header;
    assert.match(`${clusterId} ${memberId}`, /^[1-9]\d* [1-9]\d*$/);
    assert.match(list.members.find(({ id }) => id === memberId).clientUrls[0], /^http:\/\/.+:\d+$/);
    assert.equal(typeof answer.connection, 'number');
    for (const { header, connection } of [
      answer,
      await member.grant(newLeaseId(), TTL_MS, withinMs()),
      await member.confirmKey(key, revision, withinMs()),
      await member.keepAlive(leaseId, withinMs()),
    ]) {
      assert.deepEqual(
        [header.clusterId, header.memberId, connection],
        [clusterId, memberId, answer.connection],
      );
      assert.deepEqual([typeof header.revision, typeof header.raftTerm], ['bigint', 'bigint']);
    }
  });

  test('a call that was aborted before it began is not sent', async () => {
    using member = await open();
    const { leaseId } = await contend(member);
    const { kind } = await errorOf(member.revoke(leaseId, { signal: AbortSignal.abort('unwanted') }));
    assert.equal(kind, 'timeout');
    assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, TTL_MS);
  });

  for (const [reason, isKept] of [
    ['unwanted', true],
    ['timeout', false],
    ['outrun', false],
  ]) {
    test(`a call aborted as ${reason} rejects, and the connection is ${isKept ? 'kept' : 'replaced'}`, async () => {
      using member = await open();
      const { key, leaseId, answer } = await contend(member);
      const controller = new AbortController();
      const call = member.readKey(key, { signal: controller.signal });
      // Lets the call begin. No answer can come before the next turn of the event loop.
      await new Promise((resolve) => process.nextTick(resolve));
      controller.abort(reason);
      assert.equal((await errorOf(call)).kind, 'timeout');
      assert.equal((await member.keepAlive(leaseId, withinMs())).connection === answer.connection, isKept);
    });
  }
}

/** Watches a key. `over` resolves at its deletion or at the end of the watch. */
function watch(member, key, fromRevision) {
  const events = [];
  const { promise, resolve } = Promise.withResolvers();
  const stop = member.watch(key, fromRevision, {
    onPut: (value) => events.push(value),
    onDelete: () => resolve(events.push('delete')),
    onEnd: () => resolve(events.push('end')),
  });
  return { events, stop, over: () => within('the key is deleted', 10_000, promise) };
}

/** Declares the tests of what etcd does unasked: it sends events, and lets leases expire. */
export function eventContract(open) {
  test('a watch begins at its revision, reports no renewal, and nothing once it is stopped', async () => {
    using member = await open();
    const { key, leaseId, revision, stored } = await contend(member);
    const [stopped, early] = [watch(member, key, revision + 1n), watch(member, key, revision + 1n)];
    await member.confirmKey(key, revision, withinMs());
    await member.keepAlive(leaseId, withinMs());
    stopped.stop();
    await member.revoke(leaseId, withinMs());
    const late = watch(member, key, revision);
    await Promise.all([early.over(), late.over()]);
    assert.deepEqual([stopped.events, early.events, late.events], [[], ['delete'], [stored.value, 'delete']]);
  });

  test('a TTL below the minimum is raised, and an expired lease takes its key along', async () => {
    using member = await open();
    const { key, leaseId, revision } = await contend(member, newDirectory(), 1_000);
    // One and a half election timeouts of 1 s, rounded up.
    assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, 2_000);
    const { events, over } = watch(member, key, revision + 1n);
    await over();
    assert.deepEqual(events, ['delete']);
    assert.equal((await member.confirmKey(key, revision, withinMs())).found, null);
    assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, 0);
  });
}
