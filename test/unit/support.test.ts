// The tests' own ways to wait.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../support/processes.ts';
import { waitFor, within } from '../support/wait.ts';

test('waitFor takes an empty string for nothing yet, and 0 for a value', async () => {
  const looks = [undefined, null, false, '', 0];
  assert.equal(await waitFor('a value', () => looks.shift()), 0);
});

test('run ends at its limit, also when a child of the program keeps the pipes', async () => {
  // The child ends when nobody reads any more.
  const running = run('sh', ['-c', 'while echo; do sleep 0.1; done & wait'], { limitMs: 200 });
  assert.equal((await within('its end', 10_000, running)).signal, 'SIGKILL');
});
