// TLS with real members: what is accepted, what is refused, and files that change in the meantime. The words for each
// refusal are in test/integration/errors.test.ts.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { connect as tlsConnect } from 'node:tls';
import { EtcdError } from '../../src/base/errors.ts';
import { Authority, encryptKey, joinFiles } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { needsRelease } from '../support/etcd-programs.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { errorOf, reach, withinMs } from '../support/transport.ts';

const KEY = '/_locks/_ctdb/TLS/k';

function asEtcdError(error) {
  if (error instanceof EtcdError) return error;
  throw error;
}

const directory = await temporaryDirectory('tls');
const authority = await Authority.make(directory, 'authority');
const stranger = await Authority.make(directory, 'stranger');
const server = await authority.issue({ keyType: 'rsa' });
const client = await authority.issue({ commonName: 'samba' });

function start(files, clientCertAuth = false, args = []) {
  return EtcdCluster.start({ tls: { caFile: authority.certFile, ...files, clientCertAuth }, args });
}

/** One read over TLS; resolves to `ok`, or to the identifier of what went wrong. */
async function tryTo(cluster, tls = {}, host = '127.0.0.1') {
  const wishes = { secure: true, tls: { caFile: authority.certFile, ...tls } };
  using member = await reach(`${host}:${cluster.member(0).clientPort}`, wishes);
  try {
    await member.readKey(KEY, withinMs());
    return 'ok';
  } catch (error) {
    return asEtcdError(error).id;
  }
}

test('a member whose certificate has the host name in its CN alone is refused', async () => {
  for (const names of [[], ['IP:192.0.2.1']]) {
    await using cluster = await start(await authority.issue({ commonName: 'localhost', names }));
    assert.equal(await tryTo(cluster, {}, 'localhost'), 'tls-name');
  }
});

void describe('a member with a good certificate', () => {
  const cluster = EtcdCluster.forSuite({ tls: { caFile: authority.certFile, ...server } });

  test('is reached by name and by address, without a warning on stderr', async () => {
    const warnings = [];
    const note = (warning) => warnings.push(warning.message);
    process.on('warning', note);
    assert.equal(await tryTo(cluster), 'ok');
    assert.equal(await tryTo(cluster, {}, 'localhost'), 'ok');
    await new Promise((resolve) => setImmediate(resolve));
    process.off('warning', note);
    assert.deepEqual(warnings, []);
  });

  test('of an unknown authority is refused, and taken with insecure_skip_verify', async () => {
    assert.equal(await tryTo(cluster, { caFile: stranger.certFile }), 'tls-authority');
    assert.equal(await tryTo(cluster, { caFile: stranger.certFile, insecureSkipVerify: true }), 'ok');
  });

  test('has to have the name in server_name, be it a host or an address', async () => {
    assert.equal(await tryTo(cluster, { serverName: 'localhost' }), 'ok');
    assert.equal(await tryTo(cluster, { serverName: '127.0.0.1' }, 'localhost'), 'ok');
    assert.equal(await tryTo(cluster, { serverName: 'etcd.example' }), 'tls-name');
  });

  test('spoken to in plain text hangs up, which another endpoint may not do', async () => {
    using member = await reach(cluster.hosts);
    const { kind, id } = await errorOf(member.readKey(KEY, withinMs()));
    assert.deepEqual([kind, id], ['unavailable', 'net-plain']);
  });
});

test('insecure_skip_verify takes a certificate that has expired, is not yet valid, or is for another name', async () => {
  for (const [id, wishes] of [
    ['tls-expired', { validFromDays: -9, validToDays: -2 }],
    ['tls-early', { validFromDays: 2, validToDays: 9 }],
    ['tls-name', { names: ['DNS:elsewhere.example', 'IP:10.1.2.3'] }],
  ]) {
    await using cluster = await start(await authority.issue(wishes));
    assert.equal(await tryTo(cluster), id);
    assert.equal(await tryTo(cluster, { insecureSkipVerify: true }), 'ok');
  }
});

for (const cipher of ['TLS 1.2', 'TLS 1.3']) {
  const needs = cipher === 'TLS 1.2' ? needsRelease('3.5-trixie') : {};
  void describe(`a member that wants client certificates, over ${cipher}`, needs, () => {
    const cluster = EtcdCluster.forSuite({
      release: cipher === 'TLS 1.2' ? '3.5-trixie' : undefined,
      tls: { caFile: authority.certFile, ...server, clientCertAuth: true },
      args: cipher === 'TLS 1.2' ? ['--tls-max-version=TLS1.2'] : [],
    });

    test('is what it says', async () => {
      const files = { cert: readFileSync(client.certFile), key: readFileSync(client.keyFile) };
      const socket = tlsConnect({
        ...{ port: cluster.member(0).clientPort, host: '127.0.0.1', ALPNProtocols: ['h2'] },
        ...{ ca: readFileSync(authority.certFile), ...files },
      });
      await new Promise((resolve) => socket.once('secureConnect', resolve));
      assert.equal(socket.getProtocol(), cipher === 'TLS 1.3' ? 'TLSv1.3' : 'TLSv1.2');
      socket.destroy();
    });

    test('takes one, as two files or as one, with RSA and EC keys, encrypted or not', async () => {
      const rsa = await authority.issue({ keyType: 'rsa' });
      const passwordFile = join(directory, 'password');
      writeFileSync(passwordFile, 'correct horse\n');
      for (const [index, files] of [client, rsa].entries()) {
        assert.equal(await tryTo(cluster, files), 'ok');
        const both = join(directory, `both-${index}.pem`);
        assert.equal(
          await tryTo(cluster, { certFile: await joinFiles(both, [files.certFile, files.keyFile]) }),
          'ok',
        );
        assert.equal(
          await tryTo(cluster, { certFile: await joinFiles(both, [files.keyFile, files.certFile]) }),
          'ok',
        );
        const encrypted = await encryptKey(
          files.keyFile,
          'correct horse',
          join(directory, `encrypted-${index}.pem`),
        );
        const withPassword = { ...files, keyFile: encrypted, keyPasswordFile: passwordFile };
        assert.equal(await tryTo(cluster, withPassword), 'ok');
      }
    });

    test('refuses a client without one, and the message says so', async () => {
      // With TLS 1.2 the alert depends on the build of etcd. It can be that of a member without a common cipher.
      assert.match(
        await tryTo(cluster),
        cipher === 'TLS 1.3' ? /^tls-wants-cert$/ : /^tls-(wants-cert|refused)$/,
      );
    });

    test('refuses one of a stranger, and one that has expired, and names the file', async () => {
      const expired = await authority.issue({ validFromDays: -9, validToDays: -2 });
      for (const files of [await stranger.issue(), expired])
        assert.equal(await tryTo(cluster, files), 'tls-refused-cert');
    });
  });
}
