import assert from 'node:assert/strict';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { socketOf } from '../../../src/ctdb/caller.ts';
import { removeTemporaryDirectory, temporaryDirectory } from '../../support/processes.ts';

/** This process stands for one ctdbd after the other. */
async function foundWhileListening(path) {
  await using server = createServer().listen(path);
  await once(server, 'listening');
  return socketOf(process.pid);
}

test('the socket of a new ctdbd with the same pid is found, also behind many descriptors', async () => {
  const directory = await temporaryDirectory('socket');
  const files = [];
  try {
    const paths = ['one', 'two', 'with spaces and ä'].map((name) => join(directory, name));
    const found = [await foundWhileListening(paths[0]), await foundWhileListening(paths[1])];
    while (files.length < 1_100) files.push(openSync('/dev/null'));
    found.push(await foundWhileListening(paths[2]));
    assert.deepEqual(found, paths);
    assert.throws(() => socketOf(process.pid), /no socket/);
  } finally {
    for (const file of files) closeSync(file);
    removeTemporaryDirectory(directory);
  }
});
