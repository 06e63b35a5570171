import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { adviceText, diagnosticText } from '../../../src/base/diagnostic.ts';
import { ConfigError } from '../../../src/base/errors.ts';
import { loadConfig } from '../../../src/config/loader.ts';
import { ctdbFile } from '../../../src/ctdb/files/paths.ts';
import { pastesOf } from '../../support/advice.ts';
import { configErrorOf, configOf, NO_IDENTITY } from '../../support/config-text.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const directory = await temporaryDirectory('config-loader');

/** Writes a file with exactly this mode. */
function write(name, content, mode = 0o600) {
  const path = join(directory, name);
  writeFileSync(path, content);
  chmodSync(path, mode);
  return path;
}

/** The `Config` and the warnings, or the identifier of the refusal. */
async function load(configFile, base) {
  try {
    return await loadConfig(
      { verbosity: 0, configFile, given: NO_IDENTITY },
      ctdbFile({ CTDB_BASE: base }, 'etcd'),
    );
  } catch (error) {
    if (error instanceof ConfigError) return error.id;
    throw error;
  }
}

const warningsOf = async (path) => (await load(path)).warnings.map(({ id }) => id);

test('the file is the one after -c, else etcd in CTDB_BASE, else /etc/ctdb/etcd', async () => {
  const paths = ['/b/', '', undefined].map((base) => ctdbFile({ CTDB_BASE: base }, 'etcd'));
  assert.deepEqual(paths, ['/b/etcd', '/etc/ctdb/etcd', '/etc/ctdb/etcd']);
  const named = write('named', '');
  assert.equal((await load(named, directory)).config.file, named);
  const path = write('etcd', 'port = 4001');
  const { config } = await load(undefined, directory);
  assert.deepEqual([config.file, config.endpoints[0]?.port], [path, 4_001]);
});

test('a file that is not there means all defaults, with a warning, unless -c names it', async () => {
  const { config, warnings } = await load(undefined, join(directory, 'nowhere'));
  assert.deepEqual(config, { ...configOf('').config, file: undefined });
  assert.deepEqual(
    warnings.map(({ id }) => id),
    ['warn-no-etcd'],
  );
  assert.equal(await load(join(directory, 'nowhere')), 'conf-missing');
});

test('a link to nothing, a directory, a device, a FIFO and a huge file are refused', async () => {
  mkdirSync(join(directory, 'linked'));
  symlinkSync('/nonexistent/etcd', join(directory, 'linked/etcd'));
  assert.equal(await load(undefined, join(directory, 'linked')), 'conf-kind');
  execFileSync('mkfifo', [join(directory, 'fifo')]);
  truncateSync(write('huge', ''), 65_537);
  for (const path of [directory, '/dev/zero', join(directory, 'fifo'), join(directory, 'huge')])
    assert.equal(await load(path), 'conf-kind', path);
});

test('an error names the file, the line, the key and the value, with invisible characters', () => {
  const messageOf = (text) => configErrorOf(text).message;
  for (const [text, line, said] of [
    ['port = 1\nlock_ttl = soon', 2, /lock_ttl.*"soon"/],
    ['# comment\nhosts 127.0.0.1\n', 2, /want "key = value"/],
    ['lock_ttl = 0\n', 1, /lock_ttl.*0/],
    ['port = 65536\n', 1, /port.*65536/],
    ['hosts = 127.0.0.1,,127.0.0.2:x\n', 1, /hosts/],
    ['protocol = gopher\n', 1, /protocol.*gopher/],
  ]) {
    assert.ok(messageOf(text).startsWith(`Cannot read config "/etc/ctdb/etcd": line ${line}: `), text);
    assert.match(messageOf(text), said);
  }
  assert.match(messageOf('netbios_name = FILES\u200b'), /"FILES\\u200b"/);
  assert.match(messageOf('netbios_name = FIL\u0415S'), /"FIL\\u0415S"/);
  assert.match(messageOf('hosts\u00a0x = a'), /\\u00a0/);
  assert.match(configErrorOf('servers = a').remedy, /\bhosts$/);
});

test("a member's or a node's name is not proposed as the name of the lock", () => {
  for (const key of ['ETCD_NAME', 'name', 'NAME']) {
    const error = configErrorOf(`${key} = node1`);
    assert.equal(error.id, 'conf-key');
    assert.doesNotMatch(diagnosticText(error), /netbios_name/);
  }
});

test('a file that the configuration names must be there and be a file', async () => {
  for (const path of ['/nonexistent/cert.pem', directory])
    assert.equal(await load(write('tls', `protocol = https\ncert = ${path}\n`)), 'conf-file');
});

test('a secret that others can read is a warning', async () => {
  const text = 'host = a\nusername = u\npassword = hunter2\n';
  assert.deepEqual(await warningsOf(write('open', text, 0o644)), ['warn-secret']);
  for (const mode of [0o600, 0o400]) assert.deepEqual(await warningsOf(write('private', text, mode)), []);
  assert.deepEqual(await warningsOf(write('harmless', 'port = 2379', 0o644)), []);
});

test('a secret that its group can read is a warning, unless the group is root', async () => {
  const path = write('group', 'host = a\nusername = u\npassword = hunter2\n', 0o640);
  for (const groupId of process.getuid() === 0 ? [0, 4711] : [process.getgid()]) {
    chownSync(path, process.getuid(), groupId);
    assert.deepEqual(await warningsOf(path), groupId === 0 ? [] : ['warn-secret'], `group ${groupId}`);
  }
});

test('key, key password and password files are secrets, and a certificate is one that brings its key', async () => {
  const [ca, cert, key, keyPassword, password] = ['ca', 'cert', 'key', 'key-password', 'password'].map(
    (name) => write(name, 'x', 0o644),
  );
  const tls = `host = a\nprotocol = https\nca_cert = ${ca}\ncert = ${cert}\n`;
  const login = `username = u\npassword_file = ${password}\n`;
  const { warnings } = await load(
    write('all', `${tls}key = ${key}\nkey_password_file = ${keyPassword}\n${login}`),
  );
  assert.deepEqual(
    warnings.flatMap(({ remedy }) => pastesOf(remedy)),
    [key, keyPassword, password].map((path) => `chmod 600 ${path}`),
  );
  // Only a key in a file of its own needs a copy of the certificate too.
  assert.deepEqual(
    warnings.map(({ remedy }) => adviceText(remedy).includes('certificate')),
    [true, false, false],
  );
  assert.deepEqual(await warningsOf(write('both', tls)), ['warn-secret']);
});

test('the printed chmod closes a secret whose path a shell would expand', async () => {
  const path = write('$(echo a) "R&D\'s"', 'host = a\nusername = u\npassword = hunter2\n', 0o644);
  const [{ remedy }] = (await load(path)).warnings;
  execFileSync('bash', ['-c', ...pastesOf(remedy)]);
  assert.deepEqual(await warningsOf(path), []);
});

test('a key without an effect is a note, and no warning', async () => {
  for (const text of ['srv_domain = a\nport = 2379', 'host = a\nuse_proxies = yes']) {
    const { warnings, notes } = await load(write('notes', text));
    assert.deepEqual([warnings, notes.map(({ id }) => id)], [[], ['info-key']]);
  }
});
