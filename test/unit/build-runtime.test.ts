import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openRuntime, probeRuntime } from '../../packaging/build/runtime.mjs';
import { runChecked, temporaryDirectory } from '../support/processes.ts';

const NAME = 'node-v26.99.0-linux-x64';
const sha256 = async (file) => (await runChecked('sha256sum', [file])).slice(0, 64);

/** A release laid out as those of nodejs.org, whose binary only tells `facts`. */
async function release(facts = {}) {
  const cwd = await temporaryDirectory('runtime');
  const [binary, archive] = [join(cwd, NAME, 'bin/node'), join(cwd, `${NAME}.tar.gz`)];
  const told = JSON.stringify({ version: '26.99.0', arch: 'x64', isShared: false, ...facts });
  mkdirSync(join(cwd, NAME, 'bin'), { recursive: true });
  writeFileSync(binary, `#!/bin/sh\necho '${told}'\n`, { mode: 0o755 });
  writeFileSync(join(cwd, NAME, 'LICENSE'), 'The terms.\n');
  await runChecked('tar', ['-czf', archive, NAME], { cwd });
  return { binary, archive, open: (path) => openRuntime(path, { arch: 'x64', directory: join(cwd, 'out') }) };
}

test('a real Node.js tells its version and architecture', () => {
  const { version, arch } = probeRuntime(process.execPath);
  assert.deepEqual([version, arch], [process.versions.node, process.arch]);
});

test('an archive and its binary are recorded as the same runtime, with checksums', async () => {
  const { binary, archive, open } = await release();
  for (const path of [binary, archive]) {
    const { source, ...record } = open(path).record;
    assert.deepEqual(record, { version: '26.99.0', sha256: await sha256(binary), licenceText: 'The terms.' });
    assert.equal(source.includes(await sha256(archive)), path === archive);
  }
});

test('a runtime that cannot be the base of the binary is refused with the cause', async () => {
  for (const [facts, cause] of [
    [{ version: '24.24.0' }, /24\.24\.0, want 26/],
    [{ arch: 'arm64' }, /arm64, want x64/],
    [{ isShared: true }, /shared libraries.*--npm/],
  ]) {
    const { archive, open } = await release(facts);
    assert.throws(() => open(archive), cause);
  }
  const { archive, open } = await release();
  writeFileSync(archive, '<html>Not found</html>');
  assert.throws(() => open(archive), /Cannot unpack/);
  assert.throws(() => open(`${archive}.absent`), /not a file/);
  assert.throws(() => open('/bin/true'), /Cannot run .* as Node\.js/);
});
