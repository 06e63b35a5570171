// No secret gets out: not into a log line at any verbosity, not into `ps`, not into an environment, an error or a crash.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { runAdmin } from '../support/admin-command.ts';
import { Authority, encryptKey } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { GrpcStandIn } from '../support/grpc-stand-in.ts';
import { HelperBase } from '../support/helper-base.ts';
import { addLogins, renewedOnce } from '../support/live-cluster.ts';
import { childrenOf, run, temporaryDirectory } from '../support/processes.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

const secret = () => `s3cr${randomBytes(12).toString('hex')}`;

const PASSWORD = secret();
const KEY_PASSWORD = secret();
const REST_OF_FILE = secret();
// What etcd calls a simple token: random letters, a dot and a number; a stand-in gives one that we know.
const TOKEN = `${secret()}.17`;

/** Each secret, and the ways in which it could be written. */
function forms(text) {
  const bytes = Buffer.from(text);
  return [text, bytes.toString('base64').replace(/=+$/, '').slice(0, -1), bytes.toString('hex')];
}

/** Fails when one of the secrets stands in what was said. */
function assertNoSecret(where, said, privateKey) {
  assert.ok(said !== '', `${where} is empty, so nothing was looked at`);
  for (const [name, text] of Object.entries({ PASSWORD, KEY_PASSWORD, REST_OF_FILE, TOKEN }))
    for (const form of forms(text)) assert.ok(!said.includes(form), `${name} in ${where}`);
  for (const line of privateKey.split('\n').filter((one) => one !== '' && !one.startsWith('---')))
    assert.ok(!said.includes(line), `the private key in ${where}`);
}

/** What everybody, or root, can see of a process and its children. */
function processTexts(pid) {
  return [pid, ...childrenOf(pid)]
    .flatMap((one) => ['cmdline', 'environ', 'comm', 'stat'].map((file) => `/proc/${one}/${file}`))
    .map((path) => `${path}: ${readFileSync(path, 'latin1')}`)
    .join('\n');
}

void describe('a secret', () => {
  let cluster;
  let relay;
  let settings;
  let privateKey;
  before(async () => {
    const directory = await temporaryDirectory('secrets');
    const authority = await Authority.make(directory, 'authority');
    const [server, client] = [await authority.issue(), await authority.issue({ commonName: 'somebody' })];
    const tls = { caFile: authority.certFile, ...server, clientCertAuth: true };
    cluster = await EtcdCluster.start({ release: LATEST_RELEASE, tls });
    relay = await TcpProxy.start(cluster.hosts);
    const asClient = { certFile: client.certFile, keyFile: client.keyFile };
    await addLogins(cluster, { password: PASSWORD, directory: '/_locks/_ctdb/SECRETS/', ...asClient });
    const key = await encryptKey(client.keyFile, KEY_PASSWORD, join(directory, 'encrypted.pem'));
    privateKey = (await readFile(client.keyFile, 'utf8')) + (await readFile(key, 'utf8'));
    const [passwordFile, keyPasswordFile] = [join(directory, 'password'), join(directory, 'key-password')];
    await writeFile(passwordFile, `${PASSWORD}\n${REST_OF_FILE}\n`, { mode: 0o600 });
    await writeFile(keyPasswordFile, `${KEY_PASSWORD}\n${REST_OF_FILE}\n`, { mode: 0o600 });
    settings = {
      hosts: relay.endpoint,
      protocol: 'https',
      ca_cert: authority.certFile,
      cert: client.certFile,
      key,
      key_password_file: keyPasswordFile,
      username: 'samba',
      password_file: passwordFile,
      netbios_name: 'SECRETS',
    };
  });
  after(async () => {
    await relay[Symbol.asyncDispose]();
    await cluster.stop();
  });

  test('would be found in each of its forms', () => {
    for (const form of [...forms(PASSWORD), ...forms(TOKEN), privateKey.split('\n')[1] ?? '']) {
      assert.throws(() => {
        assertNoSecret('a text', `text ${form} text`, privateKey);
      });
    }
  });

  for (const [where, change] of [
    ['a file', {}],
    ['the configuration', { password: PASSWORD, password_file: undefined }],
  ]) {
    test(`from ${where} is in nothing that a holder says at -vvv or shows, through losses and renewals`, async () => {
      await using base = await HelperBase.make({ ...settings, ...change });
      const helper = await base.hold({ args: ['-vvv'] });
      await renewedOnce(cluster, helper);
      relay.cut();
      await renewedOnce(cluster, helper);
      assertNoSecret('/proc', processTexts(helper.pid), privateKey);
      await helper.release();
      assertNoSecret('its output', helper.bytes + helper.stderr, privateKey);
      assert.match(helper.stderr, /\[info-renewed\]$/m, 'it said much');
    });
  }

  const mistakes = [
    ['a user who is not there', { username: 'nobody' }],
    ['a role that is not enough', { netbios_name: 'OTHER' }],
    ['a password twice', { password: PASSWORD }],
    ['a password without a user', { password: PASSWORD, password_file: undefined, username: undefined }],
    ['a password where a number belongs', { lock_ttl: 'x', password: PASSWORD, password_file: undefined }],
    ['a login in a host', { hosts: `samba:${PASSWORD}@127.0.0.1` }],
    ['a login in a URL', { hosts: `https://samba:${PASSWORD}@127.0.0.1:2379` }],
    ['a secret that ends within its quotes', { password: `"${PASSWORD}`, password_file: undefined }],
    ['a misspelled key with a secret', { pasword: PASSWORD }],
    ['a misspelled key of a channel option', { 'grpc.password': PASSWORD }],
    ['a wrong password of the key', { key_password_file: undefined }],
  ];
  for (const [what, change] of mistakes) {
    test(`is in no error about ${what}`, async () => {
      await using base = await HelperBase.make({ ...settings, ...change });
      const helper = await base.run({ args: ['-vvv'], autoTerm: false });
      await helper.answer();
      if (helper.bytes === '0') helper.signal();
      await helper.exited();
      assertNoSecret('its output', helper.bytes + helper.stderr, privateKey);
    });
  }

  test('that etcd gave, a token, is nowhere either', async () => {
    await using standIn = await GrpcStandIn.start((path) => {
      // An AuthenticateResponse: a header, and the token in field 2.
      if (path.endsWith('/Authenticate')) {
        const header = Buffer.from('0a080801100118012001', 'hex');
        return { message: Buffer.concat([header, Buffer.from([0x12, TOKEN.length]), Buffer.from(TOKEN)]) };
      }
      return { status: 7, text: `etcdserver: permission denied` };
    });
    await using base = await HelperBase.make({
      hosts: standIn.endpoint,
      username: 'samba',
      password: PASSWORD,
      netbios_name: 'SECRETS',
    });
    const helper = await base.run({ args: ['-vvv'], autoTerm: false });
    assert.equal(await helper.answer(), '3');
    await helper.exited();
    assert.match(helper.stderr, /\[auth-permission\]$/m);
    assertNoSecret('its output', helper.stderr, privateKey);
  });

  test('is not in what is left of a crash', async () => {
    await using base = await HelperBase.make(settings);
    const helper = await base.hold({ args: ['-vvv'] });
    for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGQUIT']) helper.signal(signal);
    await waitFor('it is gone, or not', () => helper.exit !== undefined || helper.stderr !== '');
    helper.signal('SIGABRT');
    await helper.exited();
    assertNoSecret('its output', helper.bytes + helper.stderr, privateKey);
  });

  test('is in no output of the commands, nor in --help', async () => {
    await using base = await HelperBase.make(settings);
    const env = base.environment;
    for (const args of [['check'], ['status'], ['check', '--json'], ['status', '--json']]) {
      const { stdout, stderr } = await runAdmin([...args, '-c', base.configFile], env);
      assertNoSecret(args.join(' '), stdout + stderr, privateKey);
    }
    const { stdout } = await run(helperProgram(), ['--help'], { env });
    assertNoSecret('--help', stdout, privateKey);
  });
});
