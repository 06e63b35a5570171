import assert from 'node:assert/strict';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { diagnosticText } from '../../../../src/base/diagnostic.ts';
import { loadTls } from '../../../../src/inspect/tls/tls-files.ts';
import { pastesOf } from '../../../support/advice.ts';
import { Authority, encryptKey, joinFiles } from '../../../support/certificates.ts';
import { runChecked, temporaryDirectory } from '../../../support/processes.ts';
import { NO_TLS_KEYS } from '../../../support/tls-config.ts';

const directory = await temporaryDirectory('tls-files');
const authority = await Authority.make(directory, 'authority');
const pair = await authority.issue({ commonName: 'one' });
const otherPair = await authority.issue({ commonName: 'two' });

let lastFile = 0;
function newFile(content) {
  lastFile += 1;
  const path = join(directory, `file-${lastFile}`);
  writeFileSync(path, content);
  return path;
}

const load = (config) => loadTls({ ...NO_TLS_KEYS, ...config });

/** The error for files that cannot be used. */
async function refused(config) {
  const error = await load(config).then(
    () => new Error('The files were taken'),
    (failure) => failure,
  );
  assert.ok(error.remedy, error.stack);
  return error;
}

void describe('the files of TLS', () => {
  test('in any order: the certificate of the key is the own one', async () => {
    const certFile = await joinFiles(join(directory, 'all'), [
      authority.certFile,
      pair.certFile,
      pair.keyFile,
    ]);
    const { ownChain, authorities } = await load({ caFile: authority.certFile, certFile });
    const names = ownChain.map(({ certificate }) => certificate.subject);
    assert.deepEqual(names, ['CN=one', 'CN=authority']);
    assert.equal(authorities.certificates.length, 1);
  });

  test('that make no sense are an error with its identifier, and no secret', async () => {
    const encrypted = await encryptKey(pair.keyFile, 'secret', join(directory, 'encrypted.pem'));
    const missing = join(directory, 'missing');
    const text = readFileSync(pair.certFile, 'utf8');
    for (const [id, config] of [
      ['tls-file', { caFile: missing }],
      ['tls-file', { caFile: directory }],
      ['tls-no-pem', { caFile: newFile('') }],
      ['tls-no-pem', { caFile: pair.keyFile }],
      ['tls-pem-line', { caFile: newFile(text.slice(0, 99)) }],
      ['tls-pem-line', { caFile: newFile(text.replace(/M[A-Z]/, '!!')) }],
      ['tls-no-key', { certFile: pair.certFile }],
      ['tls-pair', { ...pair, keyFile: otherPair.keyFile }],
      ['tls-key-password', { ...pair, keyFile: encrypted }],
      ['tls-key-wrong', { ...pair, keyFile: encrypted, keyPasswordFile: newFile('wrong\n') }],
      ['tls-file', { ...pair, keyFile: encrypted, keyPasswordFile: missing }],
    ]) {
      const error = await refused(config);
      assert.equal(error.id, id, error.message);
      assert.doesNotMatch(diagnosticText(error), /secret|wrong/);
    }
  });

  test('of other formats are named, with a command that makes a file of them that is taken', async () => {
    const openssl = async (name, ...args) => {
      const path = join(directory, name);
      await runChecked('openssl', [...args, '-out', path]);
      return path;
    };
    const der = ['-outform', 'DER'];
    const chain = ['crl2pkcs7', '-nocrl', '-certfile', authority.certFile];
    const store = ['pkcs12', '-export', '-in', pair.certFile, '-inkey', pair.keyFile, '-passout', 'pass:'];
    const p12 = await openssl('one store.p12', ...store, '-certfile', authority.certFile);
    const OUTPUT = /(?:-out|>) ('[^']*'|[^\s)]+)/;
    const fromStore = {};
    for (const [id, what, name, config] of [
      ['tls-format', 'DER', 'caFile', { caFile: await openssl('ca', 'x509', '-in', pair.certFile, ...der) }],
      [
        'tls-format',
        'DER',
        'keyFile',
        { ...pair, keyFile: await openssl('k', 'pkey', '-in', pair.keyFile, ...der) },
      ],
      ['tls-format', 'PKCS#7', 'caFile', { caFile: await openssl('p7b', ...chain, ...der) }],
      ['tls-pem-line', 'PKCS7', 'caFile', { caFile: await openssl('p7', ...chain) }],
      ['tls-format', 'PKCS#12', 'caFile', { caFile: p12 }],
      ['tls-format', 'PKCS#12', 'certFile', { certFile: newFile(readFileSync(p12)) }],
      ['tls-format', 'PKCS#12', 'certFile', { ...pair, certFile: p12 }],
      ['tls-format', 'PKCS#12', 'keyFile', { ...pair, keyFile: p12 }],
      ['tls-format', 'PKCS#12', 'keyFile', { ...pair, keyFile: await openssl('old', ...store, '-legacy') }],
      [
        'tls-pem-line',
        'TRUSTED',
        'caFile',
        { caFile: await openssl('trusted', 'x509', '-in', authority.certFile, '-trustout') },
      ],
      [
        'tls-format',
        'UTF-16',
        'caFile',
        { caFile: newFile(Buffer.from(`\ufeff${readFileSync(authority.certFile, 'utf8')}`, 'utf16le')) },
      ],
      ['tls-format', 'base64', 'caFile', { caFile: newFile(readFileSync(authority.certFile, 'base64')) }],
    ]) {
      const error = await refused(config);
      assert.equal(error.id, id, error.message);
      assert.ok(error.message.includes(what), error.message);
      const [command] = pastesOf(error.remedy);
      await runChecked('sh', ['-c', command.replace('openssl pkcs12', 'openssl pkcs12 -passin pass:')]);
      const made = (await runChecked('sh', ['-c', `printf %s ${OUTPUT.exec(command)[1]}`])).trim();
      await load({ ...config, [name]: made });
      if (config[name] === p12) fromStore[name] = made;
    }
    // No command has overwritten the file of another.
    await load(fromStore);
  });

  test('with a private key are converted into a file with mode 600, and never into one that exists', async () => {
    const [cert, key] = [pair.certFile, pair.keyFile].map((path) => readFileSync(path, 'utf8'));
    const [der, p12] = [newFile(''), newFile('')];
    await runChecked('openssl', ['pkey', '-in', pair.keyFile, '-outform', 'DER', '-out', der]);
    const store = ['pkcs12', '-export', '-in', pair.certFile, '-inkey', pair.keyFile, '-passout', 'pass:'];
    await runChecked('openssl', [...store, '-out', p12]);
    const encoded = (text) => [btoa(text), Buffer.from(`\ufeff${text}`, 'utf16le')].map(newFile);
    for (const config of [
      ...[...encoded(key), der, p12].map((keyFile) => ({ ...pair, keyFile })),
      ...[...encoded(cert + key), p12].map((certFile) => ({ certFile })),
      ...encoded(cert + key).map((path) => ({ caFile: path, certFile: path, keyFile: path })),
    ]) {
      const [command] = pastesOf((await refused(config)).remedy);
      const [, made] = / ([^\s)]+)\)?$/.exec(command);
      const paste = () =>
        runChecked('sh', ['-c', `umask 022; ${command.replace(' -in ', ' -passin pass: -in ')}`]);
      writeFileSync(made, 'in use');
      await assert.rejects(paste(), command);
      assert.equal(readFileSync(made, 'utf8'), 'in use');
      rmSync(made);
      await paste();
      assert.equal(statSync(made).mode & 0o777, 0o600, command);
      const old = config.keyFile ?? config.certFile;
      await load(
        Object.fromEntries(Object.entries(config).map(([name, path]) => [name, path === old ? made : path])),
      );
    }
  });

  test('with a key that this program cannot read come with a command that mends it', async () => {
    const how = ['pkcs8', '-topk8', '-v1', 'PBE-MD5-DES', '-provider', 'legacy', '-provider', 'default'];
    const keyFile = await encryptKey(pair.keyFile, 'keypw', join(directory, 'old-key'), how);
    const config = { ...pair, keyFile, keyPasswordFile: newFile('keypw\n') };
    const old = await refused(config);
    assert.equal(old.id, 'tls-key-cipher');
    const [command] = pastesOf(old.remedy);
    await runChecked('sh', ['-c', command.replace(' -in ', ' -passin pass:keypw -passout pass:keypw -in ')]);
    assert.equal(statSync(`${keyFile}.aes`).mode & 0o777, 0o600);
    await load({ ...config, keyFile: `${keyFile}.aes` });

    const ssh = join(directory, 'ssh');
    await runChecked('ssh-keygen', ['-q', '-t', 'ecdsa', '-N', '', '-f', ssh]);
    const { id, remedy } = await refused({ ...pair, keyFile: ssh });
    assert.equal(id, 'tls-format');
    await runChecked('sh', ['-c', `${pastesOf(remedy)[0]} -N '' -P ''`]);
    assert.equal((await refused({ ...pair, keyFile: ssh })).id, 'tls-pair');

    // That command reports success for such a key, and leaves its format as it is.
    await runChecked('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', `${ssh}-ed`]);
    const edwards = await refused({ ...pair, keyFile: `${ssh}-ed` });
    assert.equal(edwards.id, 'tls-format');
    assert.deepEqual(pastesOf(edwards.remedy), []);
  });
});
