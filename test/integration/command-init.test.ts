import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { readBundle } from '../../src/bundle/format.ts';
import { runAdmin } from '../support/admin-command.ts';
import { temporaryDirectory } from '../support/processes.ts';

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
  const { status, stderr } = await init(out, '--name', 'files', '--profile', 'fast', ...NODES);
  assert.deepEqual([status, stderr], [0, '']);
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
  assert.ok(Date.parse(certificate.validFrom) < Date.now() - 14 * 3_600_000);
  assert.doesNotMatch(readFileSync(join(out, 'fs4.bundle'), 'utf8'), /"member"/);
});

test('a second run renews the certificates, and keeps the CA and the cluster', async () => {
  const old = await bundleOf('fs1');
  assert.equal((await init(out)).status, 0);
  const renewed = await bundleOf('fs1');
  assert.deepEqual([renewed.ca, renewed.cluster], [old.ca, old.cluster]);
  assert.notEqual(renewed.client, old.client);
  assert.notEqual(renewed.member, old.member);
});

test('one member may get a new address, and the cluster ID stays; other changes are refused', async () => {
  await assertRefused('init-changed', '--name', 'OTHER');
  await assertRefused('init-changed', 'fs0=10.0.0.5,ctdb-only', ...NODES);
  await assertRefused('init-changed', ...NODES.slice(0, -1));
  await assertRefused('init-changed', ...NODES, 'fs5=10.0.0.5');
  await assertRefused('init-changed', 'fs1=10.0.0.2', 'fs2=10.0.0.1', ...NODES.slice(2));
  const old = await bundleOf('fs1');
  assert.match(
    (await init(out, ...NODES.with(0, 'fs1=10.0.0.11'))).stdout,
    /--replace[^]*new directory[^]*nodes file/,
  );
  const { cluster, node } = await bundleOf('fs1');
  assert.deepEqual([cluster.id, node.address], [old.cluster.id, '10.0.0.11']);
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
  for (const args of [NODES, ['--name', 'FILES'], ['--name', '%H', ...NODES]])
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

test('a bundle survives other line endings and encodings, and no damage', async () => {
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
  for (const damaged of ['', 'null', text.slice(0, -200), text.replace('10.0.0.2', '10.0.0.9')])
    await assert.rejects(read(damaged), { id: 'setup-damaged' });
});
