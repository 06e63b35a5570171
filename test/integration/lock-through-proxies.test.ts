// The packed binary behind TCP relays that can lose one direction, all packets, or every connection.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { LockBench } from '../support/lock-bench.ts';
import { ANSWER_MS, assertWithin, RELEASE_MS } from '../support/real-time.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';

/** Three members of its own, each behind a relay, and a bench whose helpers know the relays alone. */
async function makeScene(args = []) {
  await using stack = new AsyncDisposableStack();
  const bench = stack.use(await LockBench.alone({}, [], { members: 3, args }));
  const relays = bench.cluster.members.map(({ endpoint }) => TcpProxy.start(endpoint));
  const proxies = (await Promise.all(relays)).map((proxy) => stack.use(proxy));
  await bench.configure({ hosts: proxies.map(({ endpoint }) => endpoint).join() });
  const own = stack.move();
  return { bench, proxies, [Symbol.asyncDispose]: () => own.disposeAsync() };
}

/** The relay over which the helper talks: where the bytes of a renewal are counted. */
async function busiest({ bench, proxies }) {
  const countsBefore = proxies.map((proxy) => proxy.relayed.fromServer);
  await bench.renewed();
  const grown = proxies.map((proxy, index) => proxy.relayed.fromServer - countsBefore[index]);
  return proxies[grown.indexOf(Math.max(...grown))];
}

void describe('behind a faulty network', { concurrency: 4 }, () => {
  for (const [what, lose] of [
    ['is black-holed', (proxy) => proxy.blackHole()],
    ['gets requests and its answers are held back', (proxy) => proxy.pause('fromServer')],
    ['gets no requests, because they are held back', (proxy) => proxy.pause('toServer')],
    ['loses its answers', (proxy) => proxy.drop('fromServer')],
    ['loses the requests', (proxy) => proxy.drop('toServer')],
  ]) {
    test(`the member in use ${what}: the lock is kept through the others`, async () => {
      await using scene = await makeScene();
      const { bench } = scene;
      const holder = await bench.hold();
      const key = await bench.key();
      lose(await busiest(scene));
      for (let renewals = 0; renewals < 3; renewals += 1) await bench.renewed(key?.leaseHex ?? '');
      assert.deepEqual(await bench.key(), key);
      assert.equal((await holder.release()).status, 0);
      assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
      assert.deepEqual(await bench.leftovers(), []);
    });
  }

  test('all connections are reset, again and again: the lock is kept', async () => {
    await using scene = await makeScene();
    const { bench, proxies } = scene;
    const holder = await bench.hold();
    const lease = (await bench.key())?.leaseHex ?? '';
    const accepted = () => proxies.reduce((sum, proxy) => sum + proxy.accepted, 0);
    const acceptedBefore = accepted();
    for (let round = 0; round < 3; round += 1) {
      for (const proxy of proxies) proxy.cut();
      await bench.renewed(lease);
    }
    assert.ok(accepted() > acceptedBefore);
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
  });

  test('every member refuses connections for 3 s: the lock is kept [real time]', async () => {
    await using scene = await makeScene();
    const { bench, proxies } = scene;
    const holder = await bench.hold();
    const key = await bench.key();
    await bench.renewed(key?.leaseHex ?? '');
    await Promise.all(proxies.map((proxy) => proxy.refuse()));
    for (const proxy of proxies) proxy.cut();
    await delay(3_000);
    assert.equal(holder.exit, undefined, holder.stderr);
    await Promise.all(proxies.map((proxy) => proxy.accept()));
    await bench.renewed(key?.leaseHex ?? '');
    assert.deepEqual(await bench.key(), key);
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
  });

  for (const direction of ['fromServer', 'toServer']) {
    test(`cut off for good while holding (${direction}): it exits inside its lease, and says why [real time]`, async () => {
      await using scene = await makeScene();
      const { bench, proxies } = scene;
      const holder = await bench.hold();
      const lease = (await bench.key())?.leaseHex ?? '';
      for (const proxy of proxies) proxy.pause(direction);
      await holder.endOfFile();
      // Its claim ended before the server let the lease end.
      assert.ok((await bench.cluster.leaseTtl(lease)).ttl >= 0);
      assert.equal((await holder.exited()).status, 4);
      assert.match(holder.stderr, /^.*\[lost-deadline\]\n$/);
    });
  }
});

void describe('behind a faulty network, in time [real time]', { concurrency: 2 }, () => {
  for (const blackHoled of [1, 2]) {
    test(`with ${blackHoled} of 3 members black-holed the lock is taken, denied and released`, async () => {
      await using scene = await makeScene();
      const { bench, proxies } = scene;
      for (const proxy of proxies.slice(0, blackHoled)) proxy.blackHole();
      const holder = await bench.hold();
      assertWithin(ANSWER_MS, holder.tookMs);
      const contender = await bench.contend();
      assert.equal((await holder.release()).status, 0);
      assert.deepEqual(await bench.leftovers(), []);
      assert.deepEqual([holder.stderr, contender.stderr], ['', '']);
    });
  }

  test('300 ms away, with useless advertised addresses, a member dead and then removed: the lock is taken', async () => {
    await using scene = await makeScene(['--advertise-client-urls=http://0.0.0.0:1']);
    const { bench, proxies } = scene;
    const [{ endpoint }, , third] = bench.cluster.members;
    for (const proxy of proxies) proxy.delayMs = 150;
    await third.stop();
    await (await bench.hold()).release();
    const [, id] = /^(\w+), started, member3,/m.exec(await bench.cluster.etcdctl(['member', 'list']));
    await bench.cluster.etcdctl(['member', 'remove', id], { endpoints: endpoint });
    await (await bench.hold()).release();
  });

  test('no answer arrives although every request does: 3 in time, and nothing is left in etcd', async () => {
    await using scene = await makeScene();
    const { bench, proxies } = scene;
    for (const proxy of proxies) proxy.pause('fromServer');
    const helper = await bench.run({ autoTerm: false });
    assert.equal(await helper.answer(), '3');
    assertWithin(ANSWER_MS, helper.tookMs);
    assert.equal((await helper.exited()).status, 3);
    assert.equal(helper.stderrLines.length, 1);
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('a SIGTERM whose release is not answered has taken the lock out of etcd all the same', async () => {
    await using scene = await makeScene();
    const { bench, proxies } = scene;
    const holder = await bench.hold();
    for (const proxy of proxies) proxy.pause('fromServer');
    assert.equal((await holder.release()).status, 0);
    assertWithin(RELEASE_MS, holder.releaseTookMs);
    assert.deepEqual(await bench.leftovers(), []);
  });
});
