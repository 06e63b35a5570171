import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readNodeState } from '../../../../src/ctdb/tool/node-state.ts';

const printed = (stdout) => ({ kind: 'exited', code: 0, stdout, stderr: '' });
const failed = (stderr) => ({ kind: 'exited', code: 1, stdout: '', stderr });
const flags = (banned, stopped) => printed(`|Banned|Stopped|\n|${banned}|${stopped}|`);

const FROZEN = { statistics: printed(' frozen 1'), nodestatus: flags(0, 0), runstate: printed('RUNNING') };

for (const [outcomes, state] of [
  [{ statistics: printed(' frozen 0') }, 'serving'],
  [{}, 'fenced'],
  [{ nodestatus: flags(1, 0) }, 'banned'],
  [{ nodestatus: failed('Warning: All nodes are banned.') }, 'banned'],
  [{ nodestatus: flags(0, 1) }, 'stopped'],
  [{ runstate: printed('FIRST_RECOVERY') }, 'starting'],
  [{ statistics: { kind: 'timeout' } }, undefined],
  [{ statistics: failed('Failed to load configuration') }, undefined],
])
  test(`a node is ${state ?? 'in no known state'} with ${JSON.stringify(outcomes)}`, async () => {
    assert.equal(await readNodeState(async (_, args) => ({ ...FROZEN, ...outcomes })[args.at(-1)]), state);
  });
