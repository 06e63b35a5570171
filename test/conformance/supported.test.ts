// The set-ups that work, each with a real etcd and the packed binary: the lock is taken without a word, and `check` finds
// nothing but the warnings that belong to it. ETCD_RELEASE=3.4 tries them on another release.
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Authority, encryptKey, joinFiles } from '../support/certificates.ts';
import { checkLock } from '../support/check-lock.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { HelperBase } from '../support/helper-base.ts';
import { addLogins } from '../support/live-cluster.ts';
import { temporaryDirectory } from '../support/processes.ts';

const directory = await temporaryDirectory('setups');
const authority = await Authority.make(directory, 'authority');
const stranger = await Authority.make(directory, 'stranger');

let count = 0;
const newPath = () => join(directory, `setup-${(count += 1)}.pem`);

/** A new file that nobody else may read. */
async function fileOf(content) {
  const path = newPath();
  await writeFile(path, content, { mode: 0o600 });
  return path;
}

const start = async (stack, options = {}) =>
  stack.use(await EtcdCluster.start({ release: LATEST_RELEASE, ...options }));

/** A member with this certificate, and what a helper has to know of it. */
async function memberWith(stack, files, clientCertAuth = false) {
  const { hosts } = await start(stack, { tls: { caFile: authority.certFile, ...files, clientCertAuth } });
  return { hosts, protocol: 'https', ca_cert: authority.certFile };
}

/** Keys of one type on both sides. */
const withKeys = (keyType) => async (stack) => {
  const settings = await memberWith(stack, await authority.issue({ keyType }), true);
  const { certFile, keyFile } = await authority.issue({ keyType });
  return { ...settings, cert: certFile, key: keyFile };
};

const withEncryptedKey =
  (...how) =>
  async (stack) => {
    const { key, ...settings } = await withKeys('ec')(stack);
    // With the mark that editors of Windows put before UTF-8.
    const password = await fileOf('\ufeffkeypw\r\n');
    return { ...settings, key: await encryptKey(key, 'keypw', newPath(), how), key_password_file: password };
  };

/** A `ca_cert` whose text `edit` has changed; a stranger's certificate can stand in it too. */
const withAuthorities = (edit) => async (stack) => {
  const texts = [authority, stranger].map(({ certFile }) => readFile(certFile, 'utf8'));
  const settings = await memberWith(stack, await authority.issue());
  return { ...settings, ca_cert: await fileOf(edit(...(await Promise.all(texts)))) };
};

const withPasswordFile = (content, options) => async (stack) => {
  const cluster = await start(stack, options);
  await addLogins(cluster);
  return { hosts: cluster.hosts, username: 'samba', password_file: await fileOf(content) };
};

/** A certificate that an intermediate authority has signed. */
async function issueBetween() {
  const between = await authority.intermediate('between');
  const { certFile, keyFile } = await between.issue();
  return { between, certFile, keyFile, chainFile: await joinFiles(newPath(), [certFile, between.certFile]) };
}

const ENDED = { validFromDays: -9, validToDays: -1 };

/** What is set up, how, and the warnings of `check`. */
const SETUPS = [
  ['keys of RSA, 2048 bits', withKeys('rsa:2048')],
  ['keys of RSA, 4096 bits', withKeys('rsa:4096')],
  ['keys of EC, P-256', withKeys('ec:prime256v1')],
  ['keys of EC, P-384', withKeys('ec:secp384r1')],
  ['keys of EC, P-521', withKeys('ec:secp521r1')],
  ['keys of Ed25519', withKeys('ed25519')],
  ['signed by SHA-384', async (stack) => memberWith(stack, await authority.issue({ digest: 'sha384' }))],
  [
    'SHA-1 under the root itself',
    async (stack) => {
      const root = await Authority.make(directory, 'sha1', { digest: 'sha1' });
      return { ...(await memberWith(stack, await root.issue())), ca_cert: root.certFile };
    },
  ],
  ['a key in PKCS#8, PBES2 with AES', withEncryptedKey('pkcs8', '-topk8', '-v2', 'aes-256-cbc')],
  ['a key in PKCS#8, PBES2 with 3DES', withEncryptedKey('pkcs8', '-topk8', '-v2', 'des3')],
  ['a key in PKCS#8, scrypt', withEncryptedKey('pkcs8', '-topk8', '-scrypt')],
  ['a key in PKCS#8, PBE-SHA1-3DES', withEncryptedKey('pkcs8', '-topk8', '-v1', 'PBE-SHA1-3DES')],
  ['a key in traditional PEM with AES', withEncryptedKey('ec', '-aes256')],
  ['certificates with text between', withAuthorities((own, other) => `root\n${other}\nours\n${own}`)],
  ['two PEM blocks glued on one line', withAuthorities((own, other) => other.trimEnd() + own)],
  ['PEM of Windows', withAuthorities((own) => `\ufeff${own.replaceAll('\n', '\r\n')}`)],
  ['indented PEM', withAuthorities((own) => own.replace(/^/gm, '    '))],
  ['the older label X509 CERTIFICATE', withAuthorities((own) => own.replaceAll(' CERT', ' X509 CERT'))],
  [
    'a list of revoked certificates in ca_cert',
    async (stack) => {
      const ca = await joinFiles(newPath(), [authority.certFile, await authority.revoke([])]);
      return { ...(await memberWith(stack, await authority.issue())), ca_cert: ca };
    },
    'tls-crl',
  ],
  [
    'certificate and key in one file, in any order',
    async (stack) => {
      const { cert, key, ...settings } = await withKeys('ec')(stack);
      return { ...settings, cert: await joinFiles(newPath(), [key, authority.certFile, cert]) };
    },
  ],
  [
    'the root in ca_cert, the intermediate sent by the member',
    async (stack) => {
      const { chainFile, keyFile } = await issueBetween();
      return memberWith(stack, { certFile: chainFile, keyFile });
    },
  ],
  [
    'the intermediate in ca_cert, without its root',
    async (stack) => {
      const { between, certFile, keyFile } = await issueBetween();
      return { ...(await memberWith(stack, { certFile, keyFile })), ca_cert: between.certFile };
    },
  ],
  [
    'the member’s own certificate in ca_cert',
    async (stack) => {
      const files = await authority.issue();
      return { ...(await memberWith(stack, files)), ca_cert: files.certFile };
    },
  ],
  [
    'an intermediate of the client, sent with its certificate',
    async (stack) => {
      const { chainFile, keyFile } = await issueBetween();
      return { ...(await memberWith(stack, await authority.issue(), true)), cert: chainFile, key: keyFile };
    },
  ],
  [
    'a root that has expired beside its successor with the same key',
    async (stack) => {
      const root = await Authority.make(directory, 'ended', ENDED);
      const ca = await joinFiles(newPath(), [root.certFile, await root.renewed('successor')]);
      return { ...(await memberWith(stack, await root.issue())), ca_cert: ca };
    },
    'tls-ended',
  ],
  [
    'a root beside another one of the same name',
    async (stack) => {
      const namesake = await Authority.make(directory, 'namesake', { commonName: 'authority' });
      const ca = await joinFiles(newPath(), [namesake.certFile, authority.certFile]);
      return { ...(await memberWith(stack, await authority.issue())), ca_cert: ca };
    },
  ],
  [
    'a client certificate that has expired, at members that want none',
    async (stack) => {
      const { certFile, keyFile } = await authority.issue(ENDED);
      return { ...(await memberWith(stack, await authority.issue())), cert: certFile, key: keyFile };
    },
    'tls-ended',
  ],
  ['a password with a byte order mark before it', withPasswordFile('\ufeffsambapw\n')],
  ['a password with line ends of Windows, more lines', withPasswordFile('sambapw\r\nnot this\r\n')],
  ['a password with line ends of old Macs', withPasswordFile('sambapw\rnot this\r')],
];

// It takes a second of etcd's processor time.
const SLOW = [['a password checked at cost 14', withPasswordFile('sambapw', { args: ['--bcrypt-cost=14'] })]];

function trySetups(setups) {
  for (const [what, provoke, warning] of setups) {
    test(what, async (t) => {
      await using stack = new AsyncDisposableStack();
      const base = stack.use(await HelperBase.make({ netbios_name: 'ERRORS', ...(await provoke(stack)) }));
      const helper = await base.hold({ autoTerm: false });
      t.diagnostic(`0 after ${helper.tookMs.toFixed(0)} ms`);
      assert.equal((await helper.release()).status, 0);
      assert.equal(helper.stderr, '');
      const { findings } = await checkLock(base);
      const found = findings
        .filter(({ verdict }) => verdict === 'warning' || verdict === 'problem')
        .map(({ verdict, id }) => `${verdict} ${id}`);
      const expected = warning === undefined ? [] : [`warning ${warning}`];
      assert.deepEqual(found, expected, JSON.stringify(findings, undefined, 2));
    });
  }
}

void describe('a set-up that is supported', { concurrency: 3 }, () => trySetups(SETUPS));

void describe('a set-up that is supported, and slow [real time]', () => trySetups(SLOW));
