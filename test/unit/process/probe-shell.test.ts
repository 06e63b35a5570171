import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startProbeShell } from '../../../src/process/probe-shell.ts';
import { childrenOf, isRunning } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';

test('commands run without a fork of this process, and end with the hold', async (t) => {
  const hold = new AbortController();
  t.after(() => hold.abort());
  const run = startProbeShell(process.env, hold.signal);
  const [shell] = childrenOf(process.pid);

  assert.deepEqual(await run('sleep', ['60'], 50), { kind: 'timeout' });
  const { code, stdout } = await run('sh', ['-c', 'printf %s "$0"; exit 3', "a 'b' $c"], 30_000);
  assert.deepEqual([code, stdout], [3, "a 'b' $c"]);
  assert.equal((await run('no-such-program', [], 30_000)).code, 127);

  const pending = run('sleep', ['60'], 60_000);
  const sleep = await waitFor('the command runs', () => childrenOf(shell).flatMap(childrenOf)[0]);
  assert.deepEqual(childrenOf(process.pid), [shell]);
  hold.abort();
  assert.equal((await pending).kind, 'failed');
  await waitFor('the command is gone', () => !isRunning(sleep));
  assert.equal((await run('true', [], 30_000)).kind, 'failed');
});
