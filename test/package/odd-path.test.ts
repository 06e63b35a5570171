// Packaging in a checkout whose path means something to a shell or to rpm. A small program stands in for the binary.
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run, runChecked, temporaryDirectory } from '../support/processes.ts';
import { CHECKOUT } from './root.ts';

const SOURCES = 'src packaging docs dist/build package.json README.md CHANGELOG.md LICENSE'.split(' ');
const PACKAGE = ['packaging/package.mjs', '--no-build'];
const PROVENANCE = JSON.stringify({ commit: '0123456789ab', epoch: Math.floor(Date.now() / 1_000) });
const limitMs = 120_000;

/** Sources in NAME/lock, beside a directory `work` that is somebody else's. */
async function sourcesIn(name) {
  const parent = await temporaryDirectory('path');
  const cwd = join(parent, name, 'lock');
  for (const path of SOURCES) cpSync(join(CHECKOUT, path), join(cwd, path), { recursive: true });
  symlinkSync(join(CHECKOUT, 'node_modules'), join(cwd, 'node_modules'));
  cpSync('/bin/true', join(cwd, 'dist/ctdb_etcd_lock'));
  writeFileSync(join(cwd, 'packaging/provenance.json'), PROVENANCE);
  mkdirSync(join(parent, 'work/precious'), { recursive: true });
  const assertNoHarm = () => {
    assert.deepEqual(readdirSync(parent).sort(), [name, 'work'].sort());
    assert.deepEqual(readdirSync(join(parent, 'work')), ['precious']);
  };
  return { cwd, assertNoHarm };
}

async function checksumsIn(name) {
  const { cwd, assertNoHarm } = await sourcesIn(name);
  const env = { ...process.env, TMPDIR: cwd };
  await runChecked(process.execPath, PACKAGE, { cwd, env, limitMs }).finally(assertNoHarm);
  return readFileSync(join(cwd, 'dist/SHA256SUMS'), 'utf8');
}

const plain = await checksumsIn('plain');

for (const name of ['work copy', 'work&copy', 'work;copy', 'work$none', 'work%{nil}', `wor[k]*'"é`])
  test(`the packages from ${name}/lock are those from a plain path, and the neighbor stays`, async () => {
    assert.equal(plain.match(/\.(deb|rpm|tar)$/gm).length, 4);
    assert.equal(await checksumsIn(name), plain);
  });

test('the spec refuses a directory of rpmbuild that the scripts of rpm would split', async () => {
  for (const name of ['work copy', 'work&copy', 'work;copy']) {
    const { cwd, assertNoHarm } = await sourcesIn(name);
    await runChecked(process.execPath, [...PACKAGE, '--stage'], { cwd, limitMs });
    const defines = ['--define', `_topdir ${cwd}/top`, '--define', `staged ${cwd}/dist/stage/rpm-x86_64`];
    const said = await run('rpmbuild', ['-bb', ...defines, 'packaging/rpm/ctdb-etcd-lock.spec'], {
      cwd,
      limitMs,
    });
    assertNoHarm();
    assert.notEqual(said.status, 0);
    assert.match(said.stderr, /_topdir/);
  }
});

test('sources without a repository are refused in one line', async () => {
  const { cwd } = await sourcesIn('unpacked');
  rmSync(join(cwd, 'packaging/provenance.json'));
  for (const args of [PACKAGE, ['packaging/dist.mjs']]) {
    const { status, stderr } = await run(process.execPath, args, { cwd, limitMs });
    assert.equal(status, 1);
    assert.match(stderr, /^.*git clone.*\n$/);
  }
});
