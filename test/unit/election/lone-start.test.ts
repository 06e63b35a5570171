import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loneWaitMs } from '../../../src/election/lone-start.ts';

const start = (connected, all, changes) => ({
  hasEverRecovered: false,
  nodes: Array.from({ length: all }, (_, pnn) => ({ isDisconnected: pnn >= connected })),
  deadMs: 25_000,
  intervalMs: 5_000,
  ...changes,
});

for (const [connected, all, waitMs] of [
  [1, 1, 0],
  [1, 2, 44_000],
  [2, 2, 0],
  [1, 3, 44_000],
  [2, 3, 0],
  [2, 4, 44_000],
  [3, 4, 0],
])
  test(`a start with ${connected} of ${all} nodes waits for ${waitMs} ms`, () =>
    assert.equal(loneWaitMs(start(connected, all), 5_000), waitMs));

test('the last node of a running cluster does not wait', () =>
  assert.equal(loneWaitMs(start(1, 3, { hasEverRecovered: true }), 5_000), 0));

test('the wait follows the keepalive and the leader timeout', () =>
  assert.equal(loneWaitMs(start(1, 3, { deadMs: 6_000, intervalMs: 1_000 }), 8_000), 27_000));
