// Why a member cannot be used, as `check` finds out by connections of its own: one cause at a time, on TLS servers of the
// test, and on an etcd where its answer to a client certificate matters.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createSecureServer, createServer } from 'node:http2';
import { createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { explainConnection } from '../../src/inspect/connection.ts';
import { Authority, joinFiles } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { freePort } from '../support/ports.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { NO_TLS_KEYS } from '../support/tls-config.ts';

const directory = await temporaryDirectory('check-connection');
const authority = await Authority.make(directory, 'authority');
const stranger = await Authority.make(directory, 'stranger');

async function listen(server) {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    host: '127.0.0.1',
    port: server.address().port,
    secure: true,
    [Symbol.dispose]: () => server.close(),
  };
}

/** A member that shows these certificates, also those that TLS has good reasons to refuse. */
async function memberWith({ certFile, keyFile }, options = {}) {
  const [cert, key] = await Promise.all([readFile(certFile), readFile(keyFile)]);
  return listen(createSecureServer({ cert, key, ciphers: 'DEFAULT:@SECLEVEL=0', ...options }));
}

/** A certificate, followed by that of the intermediate authority that has signed it. */
async function chainBy(between) {
  const { certFile, keyFile } = await between.issue();
  return { certFile: await joinFiles(`${certFile}.chain`, [certFile, between.certFile]), keyFile };
}

/** A certificate of an authority that is made for it. */
async function by(wishes) {
  const own = await Authority.make(directory, `own-${Math.random()}`, wishes);
  return { ...(await own.issue()), caFile: own.certFile };
}

const CA = 'basicConstraints=critical,CA:true';

const MEMBERS = [
  ['sound', undefined, () => authority.issue()],
  ['expired', 'tls-expired', () => authority.issue({ validFromDays: -9, validToDays: -1 })],
  ['from the future', 'tls-early', () => authority.issue({ validFromDays: 1, validToDays: 9 })],
  ['for another name', 'tls-name', () => authority.issue({ names: ['DNS:elsewhere.example'] })],
  ['for its address as a name', 'tls-name', () => authority.issue({ names: ['DNS:127.0.0.1'] })],
  ['without a name', 'tls-name', () => authority.issue({ names: [], commonName: '127.0.0.1' })],
  ['for clients only', 'tls-usage', () => authority.issue({ extensions: ['extendedKeyUsage=clientAuth'] })],
  ['not for TLS', 'tls-usage', () => authority.issue({ extensions: ['keyUsage=critical,keyCertSign'] })],
  ['with a short key', 'tls-weak', () => authority.issue({ keyType: 'rsa:1024' })],
  ['signed with SHA-1', 'tls-weak', () => authority.issue({ digest: 'sha1' })],
  ["a stranger's", 'tls-authority', () => stranger.issue()],
  ['signed by itself', 'tls-authority', () => Authority.make(directory, 'alone')],
  [
    'without its intermediate',
    'tls-authority',
    async () => (await authority.intermediate('missing')).issue(),
  ],
  ['with its intermediate', undefined, async () => chainBy(await authority.intermediate('sent'))],
  [
    'with an intermediate that has expired',
    'tls-expired',
    async () => chainBy(await authority.intermediate('old', { validFromDays: -9, validToDays: -1 })),
  ],
  [
    'with an intermediate that is no authority',
    'tls-usage',
    async () => chainBy(await authority.intermediate('none', { extensions: ['basicConstraints=CA:false'] })),
  ],
  ['of an authority that has expired', 'tls-expired', () => by({ validFromDays: -9, validToDays: -1 })],
  [
    'of an authority that may not sign',
    'tls-usage',
    () => by({ extensions: [CA, 'keyUsage=critical,cRLSign'] }),
  ],
  [
    'of an authority for other names',
    'tls-constraints',
    () => by({ extensions: [CA, 'nameConstraints=critical,permitted;DNS:example.com'] }),
  ],
  [
    'of an authority that allows no intermediate',
    'tls-usage',
    async () => {
      const top = await Authority.make(directory, 'short', { extensions: [`${CA},pathlen:0`] });
      return { ...(await chainBy(await top.intermediate('below'))), caFile: top.certFile };
    },
  ],
  [
    'of an authority whose namesake is trusted',
    'tls-authority',
    async () => (await Authority.make(directory, 'namesake', { commonName: 'authority' })).issue(),
  ],
];

void describe("a member's certificate", () => {
  for (const [what, id, issue] of MEMBERS) {
    test(`${what}: ${id ?? 'taken'}`, async () => {
      const files = await issue();
      using member = await memberWith(files);
      const found = await explainConnection(member, {
        ...NO_TLS_KEYS,
        caFile: files.caFile ?? authority.certFile,
      });
      assert.equal(found?.id, id, found?.message);
    });
  }
});

void describe('a member that', () => {
  const trusting = () => ({ ...NO_TLS_KEYS, caFile: authority.certFile });

  test('speaks TLS to a plain client, or none to a client with TLS: tls-no-tls', async () => {
    using secure = await memberWith(await authority.issue());
    assert.equal((await explainConnection({ ...secure, secure: false }, NO_TLS_KEYS))?.id, 'tls-no-tls');
    using plain = await listen(createServer());
    assert.equal((await explainConnection(plain, trusting()))?.id, 'tls-no-tls');
    assert.equal(await explainConnection({ ...plain, secure: false }, NO_TLS_KEYS), undefined);
  });

  test('speaks an old TLS only: tls-version', async () => {
    const old = { minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1' };
    using member = await memberWith(await authority.issue(), old);
    assert.equal((await explainConnection(member, trusting()))?.id, 'tls-version');
  });

  test('hangs up during the handshake: tls-closed; otherwise the helper has said it', async () => {
    using rude = await listen(createTcpServer((socket) => socket.destroy()));
    const closed = { host: '127.0.0.1', port: await freePort() };
    for (const secure of [true, false]) {
      const found = await explainConnection({ ...rude, secure }, trusting());
      assert.equal(found?.id, secure ? 'tls-closed' : undefined);
      assert.equal(await explainConnection({ ...closed, secure }, trusting()), undefined);
    }
  });

  test('refuses the connection under a name: net-refused, with the addresses', async () => {
    const found = await explainConnection(
      { host: 'localhost', port: await freePort(), secure: false },
      NO_TLS_KEYS,
    );
    assert.equal(found?.id, 'net-refused');
    assert.match(found.message, /127\.0\.0\.1/);
  });
});

void describe('a client certificate at an etcd that wants one', () => {
  let revoked;
  const cluster = EtcdCluster.forSuite(async () => {
    revoked = await authority.issue();
    return {
      release: LATEST_RELEASE,
      tls: { caFile: authority.certFile, ...(await authority.issue()), clientCertAuth: true },
      args: [`--client-crl-file=${await authority.revoke([revoked.certFile])}`],
    };
  });

  for (const [what, id, issue] of [
    ['sound', undefined, () => authority.issue()],
    ['none', 'tls-wants-cert', () => ({})],
    ["a stranger's", 'tls-refused-cert', () => stranger.issue()],
    ['expired', 'tls-refused-cert', () => authority.issue({ validFromDays: -9, validToDays: -1 })],
    [
      'for servers only',
      'tls-refused-cert',
      () => authority.issue({ extensions: ['extendedKeyUsage=serverAuth'] }),
    ],
    ['with a key that Go cannot use', 'tls-refused-cert', () => authority.issue({ keyType: 'ec:secp256k1' })],
    ['revoked', 'tls-revoked', () => revoked],
    ['with a short key', 'tls-weak', () => authority.issue({ keyType: 'rsa:1024' })],
    [
      'with the key of another',
      'tls-pair',
      async () => ({ ...revoked, keyFile: (await authority.issue()).keyFile }),
    ],
    ['not there', 'tls-file', () => ({ ...revoked, certFile: join(directory, 'nowhere') })],
  ]) {
    test(`${what}: ${id ?? 'taken'}`, async () => {
      const { clientPort: port } = cluster.member(0);
      const tls = { ...NO_TLS_KEYS, caFile: authority.certFile, ...(await issue()) };
      const found = await explainConnection({ host: '127.0.0.1', port, secure: true }, tls);
      assert.equal(found?.id, id, found?.message);
    });
  }
});
