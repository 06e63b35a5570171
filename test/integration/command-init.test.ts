import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { numberedNodesOf } from '../../src/bundle/cluster.ts';
import { readBundle, readCluster } from '../../src/bundle/format.ts';
import { runAdmin } from '../support/admin-command.ts';
import { makeSandbox } from '../support/join-sandbox.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { lacks } from '../support/namespaces.ts';
import { run, runChecked, temporaryDirectory } from '../support/processes.ts';

const NODES = ['fs1=10.0.0.1', 'fs2=10.0.0.2', 'vote=10.0.0.3,etcd-only', 'fs4=10.0.0.4,ctdb-only'];

let out;
const init = (directory, ...args) =>
  runAdmin(['init', '--out', directory, ...args], { PATH: process.env.PATH });
const bundleOf = (name) => readBundle(join(out, `${name}.bundle`));
const contents = () => readdirSync(out).map((name) => [name, readFileSync(join(out, name), 'utf8')]);

async function assertRefused(id, ...args) {
  const earlier = contents();
  const { status, stderr } = await init(out, ...args);
  assert.ok(status === 2 && stderr.includes(`[${id}]`), stderr);
  assert.deepEqual(contents(), earlier);
}

before(async () => {
  out = join(await temporaryDirectory('init'), "Ann's $files");
  const { status, stdout, stderr } = await init(out, '--name', 'files', '--profile', 'fast', ...NODES);
  assert.deepEqual([status, stderr], [0, '']);
  assert.match(stdout, /2379[^]*2380[^]*4379/);
});

test("every file is private, and no bundle has the CA's key", () => {
  const [, keyLine] = /PRIVATE KEY-----\n.*\n(.*)/.exec(readFileSync(join(out, 'ca-key.pem'), 'utf8'));
  assert.equal(contents().length, NODES.length + 2);
  for (const [name, text] of contents()) {
    assert.equal(statSync(join(out, name)).mode & 0o777, 0o600);
    assert.equal(text.includes(keyLine), name === 'ca-key.pem');
  }
});

test('only members get a server certificate, which is valid on a node whose clock is hours behind', async () => {
  const certificate = new X509Certificate((await bundleOf('vote')).member);
  assert.equal(certificate.subjectAltName, 'IP Address:10.0.0.3');
  // serverAuth and clientAuth: a member is also a client of its peers.
  assert.deepEqual(certificate.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
  assert.ok(Date.parse(certificate.validFrom) < Date.now() - 14 * 3_600_000);
  assert.doesNotMatch(readFileSync(join(out, 'fs4.bundle'), 'utf8'), /"member"/);
});

test('a second run renews the certificates, and keeps the CA and the cluster', async () => {
  const old = await bundleOf('fs1');
  assert.equal((await init(out)).status, 0);
  const renewed = await bundleOf('fs1');
  assert.deepEqual([renewed.ca, renewed.cluster], [old.ca, { ...old.cluster, serial: 2 }]);
  assert.notEqual(renewed.client, old.client);
  assert.notEqual(renewed.member, old.member);
});

test('one member may get a new address, and the cluster ID stays; other changes are refused', async () => {
  await assertRefused('init-changed', '--name', 'OTHER');
  await assertRefused('init-changed', 'fs0=10.0.0.5,ctdb-only', ...NODES);
  await assertRefused('init-changed', ...NODES.slice(0, -1));
  await assertRefused('init-changed', ...NODES, 'fs5=10.0.0.5', 'fs6=10.0.0.6');
  await assertRefused('init-changed', ...NODES.with(0, 'fs1=10.0.0.1,retired'), 'fs5=10.0.0.5');
  await assertRefused('init-changed', ...NODES.with(0, 'fs1=10.0.0.11,retired'));
  await assertRefused('init-changed', ...NODES.with(0, 'fs1=10.0.0.1,ctdb-only'));
  await assertRefused('init-changed', 'fs1=10.0.0.2', 'fs2=10.0.0.1', ...NODES.slice(2));
  const old = await bundleOf('fs1');
  assert.match(
    (await init(out, ...NODES.with(0, 'fs1=10.0.0.11'))).stdout,
    /retire fs1[^]*only if .*--replace[^]*only if .*nodes file[^]*running cluster.*new directory[^]*join NODE/,
  );
  const { cluster, node } = await bundleOf('fs1');
  assert.deepEqual([cluster.id, node.address], [old.cluster.id, '10.0.0.11']);
});

test("an etcd-only member has none of Samba's passwords, so it is not told to retire for a new address", async () => {
  await init(`${out}.moved`, '--name', 'FILES', ...NODES);
  const { stdout } = await init(`${out}.moved`, ...NODES.with(2, 'vote=10.0.0.13,etcd-only'));
  assert.match(stdout, /vote has a new address[^]*--replace/);
  assert.doesNotMatch(stdout, /retire|password/);
});

test('a CA or a description that is missing or damaged is not made anew', async () => {
  for (const [name, id] of [
    ['ca-key.pem', 'init-ca'],
    ['cluster.json', 'setup-damaged'],
  ]) {
    renameSync(join(out, name), `${out}.aside`);
    await assertRefused(id);
    writeFileSync(join(out, name), 'something else');
    await assertRefused(id);
    renameSync(`${out}.aside`, join(out, name));
  }
});

test('bad arguments create nothing, and two members get a warning', async () => {
  const fresh = `${out}.2`;
  for (const args of [NODES, ['--name', 'FILES'], ['--name', '%H', ...NODES], ['--name', 'A B', ...NODES]])
    assert.match((await init(fresh, ...args)).stderr, /\[init-argument\]/);
  assert.ok(!existsSync(fresh));
  const { status, stderr } = await init(fresh, '--name', 'FILES', ...NODES.slice(0, 2));
  assert.ok(status === 0 && stderr.includes('[init-quorum]'), stderr);
});

test("another cluster's CA is refused", async () => {
  await init(`${out}.3`, '--name', 'FILES', NODES[0]);
  writeFileSync(`${out}.3/ca-key.pem`, readFileSync(join(out, 'ca-key.pem')));
  assert.match((await init(`${out}.3`)).stderr, /\[init-ca\]/);
});

test('a bundle survives other line endings, encodings and orders of keys, and no damage', async () => {
  const text = readFileSync(join(out, 'fs1.bundle'), 'utf8');
  const read = (content) => {
    writeFileSync(`${out}.copy`, content);
    return readBundle(`${out}.copy`);
  };
  for (const encoding of ['utf8', 'utf16le'])
    assert.deepEqual(
      await read(Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, encoding)),
      await bundleOf('fs1'),
    );
  const sorted = Object.fromEntries(Object.entries(JSON.parse(text)).sort());
  assert.deepEqual(await read(JSON.stringify(sorted)), await bundleOf('fs1'));
  await assert.rejects(read(JSON.stringify({ ...sorted, more: 'x' })), { id: 'setup-damaged' });
  await assert.rejects(read('{"format": "ctdb_etcd_lock 3"}'), { id: 'setup-format', remedy: /upgrade/ });
  for (const damaged of ['', 'null', text.slice(0, -200), text.replace('10.0.0.2', '10.0.0.9')])
    await assert.rejects(read(damaged), { id: 'setup-damaged' });
});

test(
  'a bundle can come through a pipe, and Ctrl-C ends the wait for it',
  { skip: lacks('sandbox') },
  async () => {
    using node = await makeSandbox('10.0.0.1');
    const bash = (script) =>
      node.try(`bash -c ${shellWord(script)} ctdb_etcd_lock ${shellWord(join(out, 'fs2.bundle'))} pipe`);
    for (const script of [
      'cat "$1" | "$0" join /dev/stdin',
      '"$0" join <(cat "$1")',
      'mkfifo "$2"; "$0" join "$2" & cat "$1" >"$2"; wait',
    ])
      assert.match((await bash(script)).stderr, /bundle of fs2.*\[join-address\]/);
    for (const [script, said] of [
      [
        '(exec 3>"$2"; kill -INT $$; tail --pid $$ -f /dev/null) & exec "$0" join "$2"',
        /aborted.*\[setup-damaged\]/,
      ],
      ['yes | "$0" join /dev/stdin', /larger.*\[setup-damaged\]/],
    ])
      assert.match((await bash(script)).stderr, said);
  },
);

test('the advice for a lost description restores it, readable only by its owner', async () => {
  const path = join(out, 'cluster.json');
  renameSync(path, `${out}.aside`);
  const [command] = /install .*(?= \[)/.exec((await init(out)).stderr);
  await runChecked('bash', ['-c', command.replace('NODE', 'fs2')], { cwd: out });
  assert.equal(statSync(path).mode & 0o777, 0o600);
  assert.equal((await init(out)).status, 0);
});

test('members come and go one a step; a retired node keeps its number, and loses its bundle', async () => {
  const directory = `${out}.life`;
  const list = ['a=10.0.0.1', 'vote=10.0.0.2,etcd-only', 'c=10.0.0.3', 'd=10.0.0.4,ctdb-only'];
  const step = async (...args) => {
    const { status, stdout, stderr } = await init(directory, ...args);
    assert.equal(status, 0, stderr);
    const cluster = await readCluster(join(directory, 'cluster.json'));
    return { ...cluster, stdout, isWeak: stderr.includes('[init-quorum]') };
  };
  const first = await step('--name', 'FILES', ...list);
  assert.deepEqual([first.profileCount, first.isWeak], [0, false]);
  assert.equal((await step('--profile', 'default')).profileCount, 1);

  list[3] = 'd=10.0.0.4';
  const grown = await step(...list);
  assert.deepEqual([grown.profileCount, grown.isWeak], [1, true]);
  assert.match(grown.stdout, /one member a step/);
  assert.match((await step(...list)).stdout, /join it first/);
  assert.match(
    (await init(directory, ...list.with(2, 'c=10.0.0.3,etcd-only'))).stderr,
    /c .*become etcd-only/,
  );
  list[1] = 'vote=10.0.0.2,retired';
  assert.equal((await step(...list)).isWeak, false);
  const last = await step(...list.with(0, 'a=10.0.0.1,retired'));
  assert.equal(last.id, first.id);
  assert.deepEqual(
    numberedNodesOf(last).map(({ name, isRetired }) => `${name} ${isRetired}`),
    ['a true', 'c false', 'd false'],
  );
  assert.deepEqual(readdirSync(directory), ['c.bundle', 'ca-key.pem', 'cluster.json', 'd.bundle']);
  assert.match((await init(directory, ...list)).stderr, /\[init-changed\]/);
});

/** Runs `init`, and a shell command after each of its calls of `openssl ca`. */
function initWithHook(directory, hook) {
  const bin = `${directory}.bin`;
  mkdirSync(bin);
  const script = `#!/bin/sh\nPATH=\${PATH#*:}\nopenssl "$@" || exit\nif [ $1 = ca ]; then ${hook}; fi\n`;
  writeFileSync(join(bin, 'openssl'), script, { mode: 0o755 });
  const env = { PATH: `${bin}:${process.env.PATH}`, PROGRAM: helperProgram(), OUT: directory };
  return run('sh', ['-c', 'INIT=$$ exec "$PROGRAM" init --name FILES --out "$OUT" a=10.0.0.1'], { env });
}

test("a killed run leaves no copy of the CA's key, and the next one removes what it left", async () => {
  const directory = `${out}.killed`;
  await initWithHook(directory, '[ ! -e "$OUT/ca-key.pem" ] || kill -KILL $INIT');
  assert.ok(readdirSync(directory).some((name) => name.startsWith('.')));
  const [, keyLine] = /PRIVATE KEY-----\n.*\n(.*)/.exec(readFileSync(join(directory, 'ca-key.pem'), 'utf8'));
  assert.equal((await run('grep', ['-rlFe', keyLine, directory])).stdout, `${directory}/ca-key.pem\n`);
  assert.equal((await init(directory)).status, 0);
  assert.deepEqual(readdirSync(directory), ['a.bundle', 'ca-key.pem', 'cluster.json']);
});

test('a second run at the same time is refused', async () => {
  const directory = `${out}.twice`;
  const second =
    '[ -e "$OUT.log" ] || "$PROGRAM" init --name FILES --out "$OUT" a=10.0.0.1 >"$OUT.log" 2>&1 || true';
  assert.equal((await initWithHook(directory, second)).status, 0);
  assert.match(readFileSync(`${directory}.log`, 'utf8'), /\[init-busy\]/);
  assert.equal((await init(directory)).status, 0);
});

for (const [what, setUp, directory, cause] of [
  ['may not be made', 'chmod 500 .', 'keys', /permission denied/],
  ['may not be written', 'mkdir -m 500 keys', 'keys', /permission denied/],
  ['is behind a closed one', 'mkdir -m 0 keys', 'keys/new', /permission denied.* as a user/],
  ...['cluster.json', 'ca-key.pem'].map((name) => [
    `has a closed ${name}`,
    `"$0" init --name FILES --out keys a=10.0.0.1 &>said; chmod 0 keys/${name}`,
    'keys',
    /permission denied.* as a user/,
  ]),
  ['is in a working directory that was deleted', 'rmdir "$PWD"', 'keys', /working directory/],
  ['is a link to nothing', 'ln -s nowhere keys', 'keys', /link to nothing/],
  ['is behind a link to nothing', 'ln -s nowhere keys', 'keys/new', /link to nothing/],
  ['is below a file', 'touch keys', 'keys/new', /not a directory/],
])
  test(`a directory that ${what} is named with the cause`, async () => {
    const confined = process.getuid() === 0 ? 'setpriv --bounding-set -dac_override,-dac_read_search' : '';
    const script = `${setUp}; exec ${confined} "$0" init --name FILES --out ${directory} a=10.0.0.1`;
    const cwd = await temporaryDirectory('init');
    const { status, stderr } = await run('bash', ['-ec', script, helperProgram()], { cwd });
    assert.equal(status, 2, stderr);
    assert.match(stderr, /"keys.*\[setup-file\]/);
    assert.match(stderr, cause);
  });

test('a CA from a clock that was ahead is not kept', async () => {
  const words = ['init', '--name', 'FILES', '--out', `${out}.ahead`, ...NODES];
  await runChecked('faketime', ['--exclude-monotonic', '1 year', helperProgram(), ...words]);
  assert.match((await init(`${out}.ahead`)).stderr, /new directory.*\[init-ca\]/);
});
