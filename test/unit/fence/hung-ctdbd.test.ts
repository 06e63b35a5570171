import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fence } from '../../../src/fence/loop.ts';
import { STEP_MS } from '../../../src/fence/timing.ts';
import { stateOf } from '../../fence/doubles.ts';

const STATE = stateOf({ deadMs: 6_000, publicAddresses: ['192.0.2.1'] });

/** What a fence does and logs in the first 5 s, as `[millisecond, action]`. ctdbd answers at the given times only. */
function actionsOf(answersAtMs) {
  let nowMs = 0;
  const [actions, owed, reads] = [[], [], []];
  const ignore = () => undefined;
  const note = (action) => () => actions.push([nowMs, action]);
  const fence = new Fence({
    now: () => nowMs,
    log: { error: (id) => actions.push([nowMs, id]), detail: ignore },
    daemon: { readState: (on) => owed.push(on), ping: (_, on) => owed.push(on), ban: ignore, send: ignore },
    machine: {
      suspendSessions: note('suspend'),
      removeAddresses: note('remove'),
      endSessions: note('kill'),
      helpers: () => [],
    },
    watchLock: () => ignore,
    readIsEnabled: (on) => reads.push(on),
  });
  for (; nowMs < 5_000; nowMs += STEP_MS) {
    fence.step();
    for (const on of reads.splice(0)) on(true);
    if (answersAtMs.includes(nowMs)) while (owed.length > 0) owed.shift()(STATE);
  }
  return actions;
}

test('the sessions of a hung ctdbd stop at once, and are killed when its addresses have had a step to go', () => {
  assert.deepEqual(actionsOf([0]), [
    [4_500, 'suspend'],
    [4_500, 'remove'],
    [4_500, 'fence-ctdbd'],
    [4_750, 'kill'],
  ]);
});

test('no session stays suspended when ctdbd wakes before that step', () => {
  assert.deepEqual(actionsOf([0, 4_500]).at(3), [4_500, 'kill']);
});

test('the sessions of a ctdbd that has never answered are killed at once, and the log says that its addresses stay', () => {
  assert.deepEqual(actionsOf([]), [
    [4_000, 'kill'],
    [4_000, 'fence-ctdbd'],
    [4_000, 'fence-failed'],
  ]);
});
