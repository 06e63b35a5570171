// The launcher and the bundle, built for a Node.js by its path and installed as packaging/README.md says.
import assert from 'node:assert/strict';
import { appendFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { readFenceReport } from '../../src/ctdb/fence-report.ts';
import { inspectFenceProgram } from '../../src/inspect/fence-program.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { run, runChecked, temporaryDirectory } from '../support/processes.ts';

const CHECKOUT = join(import.meta.dirname, '../..');

test('the script form takes the lock, and check tells it from a foreign script, and sees its upgrade', async () => {
  const directory = await temporaryDirectory('script');
  const runtime = join(directory, "the system's node");
  await symlink(process.execPath, runtime);
  // In a tree of its own: dist/npm of the checkout may be installed somewhere by a link.
  for (const name of ['node_modules', 'package.json', 'packaging', 'src'])
    await symlink(join(CHECKOUT, name), join(directory, name));
  await runChecked('cp', [join(CHECKOUT, 'build.mjs'), directory]);
  await runChecked(process.execPath, ['build.mjs', '--npm', '--runtime', runtime], {
    cwd: directory,
    limitMs: 120_000,
  });
  await runChecked('install', ['-D', '-t', 'libexec', 'dist/npm/ctdb_etcd_lock', 'dist/npm/program.cjs'], {
    cwd: directory,
  });
  const program = join(directory, 'libexec/ctdb_etcd_lock');

  await using cluster = await EtcdCluster.start();
  await using bench = await LockBench.make(cluster);
  await (await bench.hold({ program })).release();

  await writeFile(join(bench.base, 'ctdb.conf'), `[cluster]\n cluster lock = !${program}\n`);
  const foundBy = async (checker) => {
    const { stdout } = await run(checker, ['check', '--json'], { env: bench.environment });
    return JSON.parse(stdout)
      .results.map(({ id }) => id)
      .filter((id) => /^ctdb-(script|copy|program)$/.test(id));
  };
  assert.deepEqual(await foundBy(program), []);
  assert.deepEqual(await foundBy(helperProgram()), ['ctdb-copy']);

  await using ctdbd = await FakeCtdbd.start({ hosts: cluster.hosts });
  ctdbd.run([], { program });
  const { pid } = await ctdbd.fence();
  const report = await ctdbd.until('the fence has reported', () => readFenceReport(ctdbd.socket));
  const stateOf = async (installed) => (await inspectFenceProgram(pid, installed, async () => report)).state;
  await runChecked('cp', ['-r', 'libexec', 'reinstalled'], { cwd: directory });
  assert.equal(await stateOf(join(directory, 'reinstalled/ctdb_etcd_lock')), 'installed');
  assert.equal(await stateOf(helperProgram()), 'outdated');
  await appendFile(join(directory, 'libexec/program.cjs'), '// another release');
  assert.equal(await stateOf(program), 'outdated');

  await rm(join(directory, 'libexec/program.cjs'));
  assert.deepEqual(await foundBy(helperProgram()), ['ctdb-program']);
  await writeFile(program, '#!/usr/bin/python3\n');
  assert.deepEqual(await foundBy(helperProgram()), ['ctdb-script']);
});
