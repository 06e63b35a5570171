// test/ctdb/check.test.ts compares the same rules with real ctdbd.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readTunablesFiles } from '../../../../src/ctdb/tunables-files.ts';
import { DEFAULT_TUNABLES, parseTunables } from '../../../../src/ctdb/tool/tunables.ts';
import { removeTemporaryDirectory, temporaryDirectory } from '../../../support/processes.ts';

for (const [text, value] of [
  ['KeepaliveLimit=12', 12],
  ['# \xe4\r\n\t keepalivelimit = 12 \r\n', 12],
  ['KeepaliveLimit=0xc', 12],
  ['KeepaliveLimit=014', 12],
  ['KeepaliveLimit=0', 0],
  ['KeepaliveLimit=\\\n12', 12],
  ['# a \\\nKeepaliveLimit=12', 12],
  ['KeepaliveLimit=12\nKeepaliveLimit=x', 12],
  ['KeepaliveLimit=12 # a minute', 5],
  ['KeepaliveLimit=09', 5],
  ['KeepaliveLimit=-1', 5],
  ['; KeepaliveLimit=12', 5],
  ['\xef\xbb\xbfKeepaliveLimit=12', 5],
  ['=\nKeepaliveLimit=12', 5],
])
  test(`${JSON.stringify(text)} gives ${value}`, () =>
    assert.equal(parseTunables(text).KeepaliveLimit, value));

test('the files are read as the installed release reads them', async (context) => {
  const CTDB_BASE = await temporaryDirectory('tunables');
  context.after(() => removeTemporaryDirectory(CTDB_BASE));
  const read = (stdout) =>
    readTunablesFiles(async () => ({ kind: 'exited', code: stdout ? 0 : 1, stdout }), { CTDB_BASE });
  assert.deepEqual(await read(), DEFAULT_TUNABLES);
  mkdirSync(join(CTDB_BASE, 'tunables.d'));
  writeFileSync(join(CTDB_BASE, 'ctdb.tunables'), 'KeepaliveLimit=3\nEnableBans=0 # off');
  writeFileSync(join(CTDB_BASE, 'tunables.d/fast.tunables'), 'KeepaliveLimit=6\n');
  writeFileSync(join(CTDB_BASE, 'tunables.d/fast.tunables.old'), 'KeepaliveLimit=7\n');
  assert.deepEqual(await read('4.13.13-Debian'), { ...DEFAULT_TUNABLES, KeepaliveLimit: 3, EnableBans: 0 });
  assert.deepEqual(await read('4.22.11'), { ...DEFAULT_TUNABLES, KeepaliveLimit: 3 });
  assert.deepEqual(await read('4.23.0'), { ...DEFAULT_TUNABLES, KeepaliveLimit: 6 });
  assert.equal(await read(), undefined);
});
