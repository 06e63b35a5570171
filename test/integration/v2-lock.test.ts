import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer as createPlainServer } from 'node:net';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { createServer } from 'node:tls';
import { makeRealClock } from '../../src/process/real-clock.ts';
import { lookForV2Lock } from '../../src/etcd/v2-lock.ts';
import { runAdmin } from '../support/admin-command.ts';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster, ETCD_RELEASES } from '../support/etcd-cluster.ts';
import { needsEtcdOption, releaseThatTakes } from '../support/etcd-programs.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { HelperBase } from '../support/helper-base.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { configWith } from '../support/transport.ts';
import { waitFor } from '../support/wait.ts';

const DIRECTORY = '/_locks/_ctdb/SMB';
const HTTP_URLS = '--listen-client-http-urls';
const UNKNOWN = 'python-unknown';

const clock = makeRealClock();

const endpointsOf = (etcd) =>
  etcd.members.map(({ address, clientPort }) => ({ secure: false, host: address, port: clientPort }));

/** Puts a key in the queue of waiters as python-etcd's Lock does; resolves to its name. */
async function enqueue(etcd, value, ttl) {
  const answer = await fetch(`http://${etcd.member(0).endpoint}/v2/keys${DIRECTORY}`, {
    method: 'POST',
    body: new URLSearchParams({ value, ttl: String(ttl) }),
  });
  assert.equal(answer.status, 201);
  return (await answer.json()).node.key;
}

/** Lets only root, with the password `pw`, read by API v2. API v3 stays open. */
async function requireLogin(etcd) {
  const kv = { read: ['/*'], write: ['/*'] };
  for (const [path, body] of [
    ['users/root', { user: 'root', password: 'pw' }],
    ['enable'],
    ['roles/guest', { role: 'guest', revoke: { kv } }],
  ]) {
    const headers = { Authorization: `Basic ${btoa('root:pw')}`, 'Content-Type': 'application/json' };
    const request = { method: 'PUT', headers, body: JSON.stringify(body) };
    assert.ok((await fetch(`http://${etcd.member(0).endpoint}/v2/auth/${path}`, request)).ok, path);
  }
}

/** The key of the lock, and the node that the warning names. Or `UNKNOWN`. */
const findAt = async (endpoints, wishes = {}, by = clock) => {
  let node;
  let unknown;
  const onUnknown = ({ id }) => (unknown = id);
  const log = { trace() {}, warning: (_, text) => ([, node] = /node (\d+)/.exec(text) ?? []) };
  const config = configWith({ endpoints, ...wishes });
  const found = await lookForV2Lock(config, 'SMB', { clock: by, log, onUnknown }, by.now() + 2_000);
  return found ? [found.key, node] : unknown;
};
const find = (etcd) => findAt(endpointsOf(etcd));
const onceKnown = (look) =>
  waitFor('the others have a leader', () => look().then((found) => found !== UNKNOWN && found));
const STOPPED_CLOCK = { now: () => 0, at: () => () => undefined };

/** A member's stand-in, which calls `answer` with the socket of each request. */
async function serve(t, answer, tls) {
  const onSocket = (socket) => socket.on('error', () => undefined).once('data', () => answer(socket));
  const server = tls ? createServer(tls, onSocket) : createPlainServer(onSocket);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return { secure: tls !== undefined, host: '127.0.0.1', port: server.address().port };
}
const HELD = 'HTTP/1.0 200 OK\r\nX-Etcd-Cluster-Id: 1\r\n\r\n{"node":{"nodes":[{"key":"k","value":"_2"}]}}';

void describe('a lock in etcd v2', needsEtcdOption('--enable-v2'), () => {
  void it('is found, with the node that holds it, until it ends [real time]', async () => {
    await using etcd = await EtcdCluster.start({
      release: releaseThatTakes('--enable-v2'),
      args: ['--enable-v2'],
      members: 3,
    });
    assert.equal(await find(etcd), undefined);
    const first = await enqueue(etcd, '0123456789abcdef_2', 60);
    await enqueue(etcd, 'fedcba9876543210_0', 60);
    assert.deepEqual(await find(etcd), [first, '2']);

    // One member away, one frozen: the third has no majority, so nobody knows.
    await etcd.member(0).stop();
    assert.deepEqual(await onceKnown(() => find(etcd)), [first, '2']);
    etcd.member(1).freeze();
    assert.equal(await find(etcd), UNKNOWN);
    etcd.member(1).thaw();
  });

  // As while a cluster is upgraded to 3.6, which has no API v2.
  void it('is found where only one member has the API v2, whichever answers first [real time]', async () => {
    await using etcd = await EtcdCluster.start({
      release: releaseThatTakes('--enable-v2'),
      memberArgs: (index) => (index === 0 ? ['--enable-v2'] : []),
      members: 3,
    });
    const first = await enqueue(etcd, '0123456789abcdef_2', 60);
    for (let count = 0; count < 20; count += 1) assert.deepEqual(await find(etcd), [first, '2']);
  });

  void it('is found with the login of password_file, while a member is down [real time]', async () => {
    await using etcd = await EtcdCluster.start({
      release: releaseThatTakes('--enable-v2'),
      args: ['--enable-v2'],
      members: 3,
    });
    const first = await enqueue(etcd, '0123456789abcdef_2', 60);
    const passwordFile = join(await temporaryDirectory('v2'), 'password');
    writeFileSync(passwordFile, 'pw\n');
    await requireLogin(etcd);
    const login = { username: 'root', password: undefined, passwordFile };
    await etcd.member(1).stop();
    const find = () => findAt(endpointsOf(etcd), { login });
    assert.deepEqual(await onceKnown(find), [first, '2']);
  });

  void it('is unknown when API v2 refuses, and the helper says so with its 0', async () => {
    await using etcd = await EtcdCluster.start({
      release: releaseThatTakes('--enable-v2'),
      args: ['--enable-v2'],
    });
    await requireLogin(etcd);
    await using base = await HelperBase.make({ hosts: etcd.hosts, netbios_name: 'SMB' });
    const helper = await base.run({ autoTerm: false });
    assert.equal(await helper.answer(), '0', helper.stderr);
    await helper.release();
    assert.match(helper.stderr, /\[python-unknown]$/m);
  });

  void it('is unknown when etcd refuses the name of its host', async () => {
    await using etcd = await EtcdCluster.start({
      release: releaseThatTakes('--enable-v2'),
      args: ['--enable-v2', '--host-whitelist=127.0.0.1'],
    });
    assert.equal(await findAt([{ ...endpointsOf(etcd)[0], host: 'localhost' }], {}, STOPPED_CLOCK), UNKNOWN);
  });

  void it('is shown by status beside a holder of ours [real time]', async () => {
    await using etcd = await EtcdCluster.start({
      release: releaseThatTakes('--enable-v2'),
      args: ['--enable-v2'],
    });
    await using base = await HelperBase.make({ hosts: etcd.hosts, netbios_name: 'SMB' });
    const helper = await base.run({ autoTerm: false });
    assert.equal(await helper.answer(), '0', helper.stderr);
    await enqueue(etcd, '0123456789abcdef_2', 60);
    const { stderr } = await runAdmin(['status'], base.environment);
    assert.match(stderr, /\[warn-python]/);
  });

  void it('is not waited for at all where every member says that it has no API v2', async () => {
    for (const release of ETCD_RELEASES) {
      await using etcd = await EtcdCluster.start({ release });
      assert.equal(await findAt(endpointsOf(etcd), {}, STOPPED_CLOCK), undefined);
    }
  });

  void it('is not looked for in an answer without end, of which no more is taken than is needed', async (t) => {
    const directory = await temporaryDirectory('v2');
    const authority = await Authority.make(directory, 'authority');
    const { certFile, keyFile } = await authority.issue();
    let sentBytes = 0;
    const open = new Set();
    const page = Buffer.alloc(65_536, ' ');
    const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, (socket) => {
      open.add(socket);
      socket.on('error', () => undefined).on('close', () => open.delete(socket));
      const send = () => {
        while (!socket.destroyed) {
          sentBytes += page.length;
          if (!socket.write(page)) break;
        }
      };
      socket.write('HTTP/1.1 200 OK\r\nx-etcd-cluster-id: 1\r\n\r\n');
      socket.on('drain', send);
      send();
    });
    server.listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    const endpoint = { secure: true, host: '127.0.0.1', port: server.address().port };
    assert.equal(await findAt([endpoint], { tls: { caFile: authority.certFile } }), UNKNOWN);
    await waitFor('the connection is closed', () => open.size === 0);
    // The helper reads 256 KiB. The rest is in the buffers of the sockets.
    assert.ok(sentBytes < 16 * 1024 * 1024, `${sentBytes} bytes`);
  });

  void it('is not there on a port that serves only gRPC', needsEtcdOption(HTTP_URLS), async () => {
    const args = [`${HTTP_URLS}=http://127.0.0.1:0`];
    await using etcd = await EtcdCluster.start({ release: releaseThatTakes(HTTP_URLS), args });
    assert.equal(await findAt(endpointsOf(etcd), {}, STOPPED_CLOCK), undefined);
  });

  void it('is not there when one member has no API v2, and another is silent for 0.4 s', async (t) => {
    const time = new FakeClock();
    const without = await serve(t, (socket) => socket.end('HTTP/1.0 404 Not Found\r\n\r\n'));
    const silent = await serve(t, () => time.advance(400));
    assert.equal(await findAt([without, silent], {}, time), undefined);
  });

  for (const [ttlMs, afterMs, expected] of [
    [9_000, 999, ['k', '2']],
    [9_000, 1_000, UNKNOWN],
    [2_000, 400, UNKNOWN],
  ])
    void it(`is ${expected === UNKNOWN ? 'unknown' : 'found'} if the answer takes ${afterMs} ms of a TTL of ${ttlMs}`, async (t) => {
      const time = new FakeClock();
      const slow = await serve(t, (socket) => time.advance(afterMs).then(() => socket.end(HELD)));
      assert.deepEqual(await findAt([slow], { ttlMs }, time), expected);
    });

  void it('is found with a server_name that is an address, and only with the right one', async (t) => {
    const authority = await Authority.make(await temporaryDirectory('v2'), 'authority');
    const { certFile, keyFile } = await authority.issue({ names: ['IP:192.0.2.1'] });
    const files = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
    const member = await serve(t, (socket) => socket.end(HELD), files);
    const findAs = (serverName) =>
      findAt([member], { tls: { caFile: authority.certFile, serverName } }, STOPPED_CLOCK);
    assert.deepEqual([await findAs('192.0.2.1'), await findAs(undefined)], [['k', '2'], UNKNOWN]);
  });

  void it('is unknown when nobody listens', async () => {
    const nobody = { secure: false, host: '127.0.0.1', port: 9 };
    assert.equal(await findAt([nobody]), UNKNOWN);
  });
});
