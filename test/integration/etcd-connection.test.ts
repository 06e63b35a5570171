// What becomes of connections: one per endpoint, replaced when in doubt, and nothing of them left.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { counterOf } from '../support/live-cluster.ts';
import { processState, spawnTied } from '../support/processes.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { errorOf, newLeaseId, reach, recordWatch, withinMs } from '../support/transport.ts';
import { waitFor } from '../support/wait.ts';

const KEY = '/_locks/_ctdb/CONNECTION/k';

/** How many sockets of this process lead to a port, in any state of TCP. */
function socketsTo(port) {
  const options = '--tcp --all --numeric --processes --no-header dport =';
  const table = execFileSync('ss', [...options.split(' '), `:${port}`], { encoding: 'utf8' });
  return table.split('\n').filter((line) => line.includes(`pid=${process.pid},`)).length;
}

/** A port whose SYNs are not answered: its process is frozen, and the queue of what it could accept is full. */
async function deafPort() {
  const script = `const server = require('net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () =>
    console.log(server.address().port));`;
  const child = spawnTied(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
  const [said] = await once(child.stdout, 'data');
  const port = Number(said.toString());
  child.kill('SIGSTOP');
  await waitFor('it is frozen', () => processState(child.pid) === 'T');
  // Linux queues one connection more than the backlog.
  const fillers = [1, 2].map(() => connect(port, '127.0.0.1').on('error', () => undefined));
  await Promise.all(fillers.map((socket) => once(socket, 'connect')));
  return {
    port,
    [Symbol.asyncDispose]: async () => {
      for (const socket of fillers) socket.destroy();
      const gone = once(child, 'exit');
      child.kill('SIGKILL');
      await gone;
    },
  };
}

void describe('a connection', () => {
  const cluster = EtcdCluster.forSuite();

  test('all calls and watches of one endpoint share one', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    using member = await reach(proxy.endpoint);
    member.connect();
    const { events, stop } = recordWatch(member, KEY, 1n);
    await Promise.all([
      member.readKey(KEY, withinMs()),
      member.keepAlive(newLeaseId(), withinMs()),
      member.timeToLive(newLeaseId(), withinMs()),
      member.putIfEmpty('/nothing/', '/nothing/x', 'x', newLeaseId(), withinMs()).catch(() => undefined),
    ]);
    assert.equal(proxy.accepted, 1);
    assert.deepEqual(events, []);
    stop();
  });

  test('is there before the first call when opened ahead', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    using member = await reach(proxy.endpoint);
    member.connect();
    await waitFor('etcd has spoken', () => proxy.relayed.fromServer > 0);
    await member.readKey(KEY, withinMs());
    assert.equal(proxy.accepted, 1);
  });

  for (const reason of ['timeout', 'outrun']) {
    test(`is replaced when a call on it is given up for ${reason}, with all that was on it`, async () => {
      await using proxy = await TcpProxy.start(cluster.hosts);
      using member = await reach(proxy.endpoint);
      await member.readKey(KEY, withinMs());
      const { events } = recordWatch(member, KEY, 1n);
      proxy.blackHole();
      const other = errorOf(member.readKey(KEY, withinMs()));
      const error = await errorOf(member.readKey(KEY, withinMs(100, reason)));
      assert.equal(error.kind, 'timeout');
      assert.equal((await other).id, 'net-silent');
      await waitFor('the watch ends', () => events.length > 0);
      assert.match(events.join(), /^end: [^,]+$/);
      proxy.resume();
      await member.readKey(KEY, withinMs());
      assert.equal(proxy.accepted, 2);
      await waitFor('the old one is gone', () => proxy.open === 1);
    });
  }

  test('stays when an answer is merely unwanted', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    using member = await reach(proxy.endpoint);
    await member.readKey(KEY, withinMs());
    proxy.pause('fromServer');
    const error = await errorOf(member.readKey(KEY, withinMs(50, 'unwanted')));
    assert.equal(error.kind, 'timeout');
    proxy.resume();
    await member.readKey(KEY, withinMs());
    assert.equal(proxy.accepted, 1);
  });

  test('stays when the member cancels a watch', async () => {
    await using own = await EtcdCluster.start();
    for (const command of ['put a 1', 'put a 2', 'compact 3']) await own.etcdctl(command.split(' '));
    using member = await reach(own.hosts);
    const { connection } = await member.confirmKey(KEY, 1n, withinMs());
    const { events } = recordWatch(member, KEY, 1n);
    await waitFor('the watch ends', () => events.length > 0);
    assert.equal((await member.confirmKey(KEY, 1n, withinMs())).connection, connection);
  });

  test('a signal that was aborted before the call starts nothing', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    using member = await reach(proxy.endpoint);
    const error = await errorOf(member.readKey(KEY, { signal: AbortSignal.abort('timeout') }));
    assert.equal(error.kind, 'timeout');
    assert.equal(proxy.accepted, 0);
  });

  test('cut in the middle of a call: the call fails at once, the next one is answered', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    using member = await reach(proxy.endpoint);
    await member.readKey(KEY, withinMs());
    proxy.pause('fromServer');
    const call = errorOf(member.readKey(KEY, withinMs()));
    await waitFor('the call is on its way', () => proxy.relayed.toServer > 0);
    proxy.cut();
    assert.equal((await call).kind, 'unavailable');
    proxy.resume();
    await member.readKey(KEY, withinMs());
  });

  test('a member that is told to stop ends the watch', async () => {
    await using own = await EtcdCluster.start();
    using member = await reach(own.hosts);
    await member.readKey(KEY, withinMs());
    const { events } = recordWatch(member, KEY, 1n);
    await own.member(0).stop('SIGTERM');
    await waitFor('the watch ends', () => events.length > 0);
    await waitFor('no socket is left', () => socketsTo(own.member(0).clientPort) === 0);
  });

  test('a refused dial fails calls before their timeout, until somebody listens again', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    await proxy.refuse();
    using member = await reach(proxy.endpoint);
    for (let count = 0; count < 5; count += 1)
      assert.equal((await errorOf(member.readKey(KEY, withinMs()))).id, 'net-refused');
    await proxy.accept();
    await member.readKey(KEY, withinMs());
  });

  test('that fails while no call waits for it is not dialed again', async () => {
    let dials = 0;
    await using server = createServer((socket) => {
      dials += 1;
      socket.destroy();
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    using member = await reach(`127.0.0.1:${server.address().port}`);
    member.connect();
    await waitFor('the first dial', () => dials > 0);
    await delay(500); // several back-offs of grpc-js
    assert.equal(dials, 1);
  });

  for (const secure of [false, true]) {
    test(`to a port where nobody says a word${secure ? ' (TLS)' : ''} leaves no socket`, async () => {
      const accepted = new Set();
      await using mute = createServer((socket) => {
        accepted.add(socket.on('error', () => undefined).on('close', () => accepted.delete(socket)));
        socket.resume();
      });
      await new Promise((resolve) => mute.listen(0, '127.0.0.1', resolve));
      const { port } = mute.address();
      using member = await reach(`127.0.0.1:${port}`, { secure });
      for (let count = 0; count < 3; count += 1)
        assert.equal((await errorOf(member.readKey(KEY, withinMs(100)))).kind, 'timeout');
      await waitFor('all of them are closed', () => accepted.size + socketsTo(port) === 0);
    });
  }

  test('whose SYN is not answered is closed: the next call sends another', async () => {
    await using deaf = await deafPort();
    using member = await reach(`127.0.0.1:${deaf.port}`);
    const before = socketsTo(deaf.port);
    for (let count = 0; count < 3; count += 1) {
      const attempt = new AbortController();
      const call = errorOf(member.readKey(KEY, attempt));
      await waitFor('a SYN is sent', () => socketsTo(deaf.port) === before + 1);
      attempt.abort('timeout');
      assert.equal((await call).kind, 'timeout');
      await waitFor('the dial is canceled', () => socketsTo(deaf.port) === before);
    }
  });

  test('dial_timeout bounds its set-up for all that wait, and its message says so', async () => {
    await using proxy = await TcpProxy.start(cluster.hosts);
    proxy.blackHole();
    using member = await reach(proxy.endpoint, { dialTimeoutMs: 200 });
    const startedAtMs = performance.now();
    const error = await errorOf(member.readKey(KEY, withinMs()));
    assert.deepEqual([error.kind, error.id], ['unavailable', 'net-dial']);
    const tookMs = performance.now() - startedAtMs;
    assert.ok(tookMs >= 199, String(tookMs));
    proxy.resume();
    await waitFor('a dial is quick enough', () => member.readKey(KEY, withinMs()).catch(() => false));
  });

  test('a watch that is stopped at once is not opened, and one that is stopped later ends at the member', async () => {
    using member = await reach(cluster.hosts);
    const watchers = () => counterOf(cluster, 'etcd_debugging_mvcc_watcher_total');
    assert.equal(await watchers(), 0);
    const { stop } = recordWatch(member, KEY, 1n);
    await waitFor('the watch is open', async () => (await watchers()) === 1);
    for (let count = 0; count < 10; count += 1) recordWatch(member, KEY, 1n).stop();
    await member.readKey(KEY, withinMs());
    assert.equal(await watchers(), 1);
    stop();
    await waitFor('the watch is gone', async () => (await watchers()) === 0);
  });

  test('a closed member has no sockets, and its calls reject', async () => {
    const member = await reach(cluster.hosts);
    await member.readKey(KEY, withinMs());
    const port = cluster.member(0).clientPort;
    assert.equal(socketsTo(port), 1);
    const under = errorOf(member.readKey(KEY, withinMs()));
    member.close();
    assert.equal((await under).kind, 'unavailable');
    await waitFor('no socket is left', () => socketsTo(port) === 0);
    assert.equal((await errorOf(member.readKey(KEY, withinMs()))).kind, 'unavailable');
    assert.equal(socketsTo(port), 0);
  });
});
