import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { createServer } from 'node:tls';
import { makeRealClock } from '../../src/process/real-clock.ts';
import { lookForV2Lock } from '../../src/etcd/v2-lock.ts';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster, ETCD_RELEASES } from '../support/etcd-cluster.ts';
import { needsEtcdOption, releaseThatTakes } from '../support/etcd-programs.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { assertWithin, AT_ONCE_MS } from '../support/real-time.ts';
import { configWith } from '../support/transport.ts';
import { waitFor } from '../support/wait.ts';

const DIRECTORY = '/_locks/_ctdb/SMB';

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

/** The key of the lock, and the node that the warning names. */
const findAt = async (endpoints, wishes = {}, by = clock) => {
  let node;
  const log = { warning: (_, text) => ([, node] = /node (\d+)/.exec(text) ?? []) };
  const config = configWith({ endpoints, ...wishes });
  const found = await lookForV2Lock(config, 'SMB', { clock: by, log }, clock.now() + 2_000);
  return found && [found.key, node];
};
const find = (etcd) => findAt(endpointsOf(etcd));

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
    assert.deepEqual(await waitFor('the others have a leader', () => find(etcd)), [first, '2']);
    etcd.member(1).freeze();
    const fromMs = clock.now();
    assert.equal(await find(etcd), undefined);
    assertWithin(AT_ONCE_MS, clock.now() - fromMs);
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
    const login = { username: 'root', password: undefined, passwordFile };
    await etcd.member(1).stop();
    const find = () => findAt(endpointsOf(etcd), { login });
    assert.deepEqual(await waitFor('the others have a leader', find), [first, '2']);
  });

  void it('is not waited for at all where every member says that it has no API v2', async () => {
    const stopped = { now: () => 0, at: () => () => undefined };
    for (const release of ETCD_RELEASES) {
      await using etcd = await EtcdCluster.start({ release });
      assert.equal(await findAt(endpointsOf(etcd), {}, stopped), undefined);
    }
  });

  void it('is not looked for in an answer without end, of which no more is taken than is needed', async () => {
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
    await once(server, 'listening');
    const endpoint = { secure: true, host: '127.0.0.1', port: server.address().port };
    assert.equal(await findAt([endpoint], { tls: { caFile: authority.certFile } }), undefined);
    await waitFor('the connection is closed', () => open.size === 0);
    server.close();
    // The helper reads 256 KiB. The rest is in the buffers of the sockets.
    assert.ok(sentBytes < 16 * 1024 * 1024, `${sentBytes} bytes`);
  });

  void it('is not there when nobody listens', async () => {
    const nobody = { secure: false, host: '127.0.0.1', port: 9 };
    assert.equal(await findAt([nobody]), undefined);
  });
});
