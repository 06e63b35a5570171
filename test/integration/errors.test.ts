// Each row of the table in src/etcd/errors.ts, made to happen: a release of a library that changes its words is noticed here.
// Answers that no etcd gives are in strange-answers.test.ts, logins in etcd-client-auth.test.ts, names in names.test.ts.
import assert from 'node:assert/strict';
import { createPrivateKey } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { Authority, encryptKey } from '../support/certificates.ts';
import { ETCD_RELEASES, EtcdCluster, etcdPackageVersion } from '../support/etcd-cluster.ts';
import { answersOfVersion, GrpcStandIn } from '../support/grpc-stand-in.ts';
import { freePort } from '../support/ports.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { errorOf, newLeaseId, reach, recordWatch, withinMs } from '../support/transport.ts';
import { waitFor } from '../support/wait.ts';
import { fillDatabase } from './fill-database.ts';

const DIRECTORY = '/_locks/_ctdb/ERRORS/';
const SECURE = { secure: true };

const directory = await temporaryDirectory('errors');
const authority = await Authority.make(directory, 'authority');

/** The identifier of the failure of a read there. */
async function idOf(hostPort, wishes = {}) {
  using member = await reach(hostPort, wishes);
  return (await errorOf(member.readOldest(DIRECTORY, withinMs()))).id;
}

/** The same with a server of the test on a free port. */
async function idWith(server, wishes) {
  const sockets = new Set();
  server.on('connection', (socket) => sockets.add(socket.on('error', () => undefined)));
  server.on('tlsClientError', () => undefined);
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    return await idOf(`127.0.0.1:${server.address().port}`, wishes);
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}

void describe('the way to a member', () => {
  const zone = () => idOf('fe80::1%nic9:2379');
  for (const [id, what, fail] of [
    ['net-refused', 'nobody listens', async () => idOf(`127.0.0.1:${await freePort()}`)],
    ['net-unreachable', 'no destination for TCP', () => idOf('224.0.0.1:2379')],
    ['net-zone', 'an interface that is not there', zone],
    ['net-http1', 'a web server', () => idWith(createHttpServer((_, response) => response.end('welcome')))],
    ['net-http1', 'a mail server', () => idWith(createServer((socket) => socket.end('220 mail\r\n')))],
    ['net-plain', 'it hangs up', () => idWith(createServer((one) => one.once('data', () => one.end())))],
  ])
    test(`${what}: ${id}`, async () => assert.equal(await fail(), id));
});

void describe('TLS', () => {
  /** A server with a certificate of this kind, and a client that trusts the authority. */
  const served = async (wishes, options = {}, by = authority) => {
    const { certFile, keyFile } = await by.issue(wishes);
    const files = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
    const tls = { caFile: by.certFile, ...options.tls };
    const server = createTlsServer({ ALPNProtocols: ['h2'], ...files, ...options });
    return idWith(server, { secure: true, tls });
  };
  const servedBy = async (name, wishes) => served({}, {}, await Authority.make(directory, name, wishes));
  const constrained = [
    'basicConstraints=critical,CA:true',
    'nameConstraints=critical,permitted;DNS:example.com',
  ];
  const asking = () => ({
    requestCert: true,
    rejectUnauthorized: true,
    ca: readFileSync(authority.certFile),
  });
  const plainly = (onSocket) => () => idWith(createServer(onSocket), SECURE);
  for (const [id, fail] of [
    ['tls-expired', () => served({ validFromDays: -9, validToDays: -1 })],
    ['tls-early', () => served({ validFromDays: 1, validToDays: 9 })],
    ['tls-name', () => served({ names: ['DNS:elsewhere.example.com'] })],
    ['tls-authority', () => served({}, { tls: { caFile: undefined } })],
    ['tls-usage', () => served({ extensions: ['extendedKeyUsage=clientAuth'] })],
    ['tls-weak', () => served({ digest: 'sha1' })],
    ['tls-constraints', () => servedBy('constrained', { extensions: constrained })],
    ['tls-wants-cert', () => served({}, asking())],
    [
      'tls-version',
      () => served({}, { minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1', ciphers: 'ALL:@SECLEVEL=0' }),
    ],
    ['tls-no-tls', plainly((socket) => socket.write('hello, this is no TLS'))],
    ['tls-closed', plainly((socket) => socket.end())],
  ])
    test(id, async () => assert.equal(await fail(), id));
});

/** OpenSSL knows a wrong password by the padding. One in 256 yields a valid padding, and looks like a damaged key. */
function wrongPasswordOf(keyFile) {
  for (const passphrase of ['wrong1', 'wrong2', 'wrong3', 'wrong4'])
    try {
      createPrivateKey({ key: readFileSync(keyFile), passphrase });
    } catch ({ code }) {
      if (code === 'ERR_OSSL_BAD_DECRYPT') return passphrase;
    }
  assert.fail('OpenSSL calls none of the passwords wrong');
}

void describe('files of the configuration', () => {
  const fileOf = (name, text) => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const withFiles = (tls) => idOf('127.0.0.1:9', { secure: true, tls });
  test('of TLS', async () => {
    const own = await authority.issue();
    const other = await authority.issue();
    const locked = await encryptKey(own.keyFile, 'right', join(directory, 'locked.pem'));
    const wrong = fileOf('wrong', `${wrongPasswordOf(locked)}\n`);
    const text = fileOf('text', 'no PEM\n');
    assert.deepEqual(
      [
        await withFiles({ caFile: join(directory, 'nowhere') }),
        await withFiles({ caFile: text }),
        await withFiles({ certFile: own.certFile, keyFile: other.keyFile }),
        await withFiles({ certFile: own.certFile, keyFile: text }),
        await withFiles({ certFile: own.certFile, keyFile: locked }),
        await withFiles({ certFile: own.certFile, keyFile: locked, keyPasswordFile: wrong }),
      ],
      ['tls-file', 'tls-no-pem', 'tls-pair', 'tls-no-key', 'tls-key-password', 'tls-key-wrong'],
    );
  });

  test('of the login', async () => {
    for (const text of ['\n', Buffer.from('p\0\0\0w\0\0\0'), Buffer.from('pässwort\n', 'latin1')]) {
      const login = { username: 'samba', password: undefined, passwordFile: fileOf('password', text) };
      assert.equal(await idOf('127.0.0.1:9', { login }), 'auth-file');
    }
  });
});

test('etcd before 3.3, which would give the lock to everybody: net-old', async () => {
  const answer = answersOfVersion('3.2.32');
  // A false comparison, and nothing found: the comparison of a lease is not known there.
  const isFalse = { message: Buffer.from('0a080801100118012001' + '1a020a00', 'hex') };
  const member3 = (path, request) => (path === '/etcdserverpb.KV/Txn' ? isFalse : answer(path, request));
  await using old = await GrpcStandIn.start(member3);
  using member = await reach(old.endpoint);
  const lock = member.putIfEmpty(DIRECTORY, `${DIRECTORY}x`, 'x', newLeaseId(), withinMs());
  assert.equal((await errorOf(lock)).id, 'net-old');
});

for (const release of ETCD_RELEASES) {
  void describe(`etcd ${etcdPackageVersion(release)}`, () => {
    const cluster = EtcdCluster.forSuite({ release, members: 3, args: ['--quota-backend-bytes=1048576'] });

    test('a lease that is too long: etcd-ttl', async () => {
      using member = await reach(cluster.hosts.split(',')[0]);
      assert.equal((await errorOf(member.grant(newLeaseId(), 9e12 + 1_000, withinMs()))).id, 'etcd-ttl');
    });

    test('a full database: etcd-full, and a holder renews all the same', async () => {
      const { status } = await cluster.tryEtcdctl(['put', '/held', 'x']);
      assert.equal(status, 0);
      await fillDatabase(cluster);
      using member = await reach(cluster.hosts.split(',')[0]);
      assert.equal((await errorOf(member.grant(newLeaseId(), 9_000, withinMs()))).id, 'etcd-full');
      assert.equal((await member.confirmKey('/held', 1n, withinMs())).found?.key, '/held');
    });

    test('no majority: the watch ends, and a read is refused with etcd-leaderless', async () => {
      using member = await reach(cluster.member(0).endpoint);
      const { header } = await member.readOldest(DIRECTORY, withinMs());
      const { events } = recordWatch(member, `${DIRECTORY}k`, header.revision + 1n);
      await Promise.all([cluster.member(1).stop(), cluster.member(2).stop()]);
      await waitFor('the watch ends', () => events.length > 0, { withinMs: 20_000 });
      assert.equal((await errorOf(member.readOldest(DIRECTORY, withinMs()))).id, 'etcd-leaderless');
    });
  });
}
