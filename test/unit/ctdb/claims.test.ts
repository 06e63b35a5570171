// The judge of soak:ctdb.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimsOf, overlaps, pauses } from '../../ctdb/support/claims.ts';

/** Node 0 leads, is paused from 10 to 20 s, and logs the end of its claim; node 1 takes the lock. */
function claimsAfterPause(endsAtMs, takenAtMs) {
  const logs = [
    [
      { atMs: 0, text: 'Took cluster lock' },
      { atMs: endsAtMs, text: 'Cluster lock helper terminated' },
    ],
    [{ atMs: takenAtMs, text: 'Took cluster lock' }],
  ];
  const nodes = logs.map((lines, pnn) => ({
    pnn,
    log: { grep: (pattern) => lines.filter(({ text }) => pattern.test(text)) },
  }));
  return claimsOf(nodes, [{ pnn: 0, atMs: 10_000, wokeAtMs: 20_000 }]);
}

test('a pause that costs the lock ends the claim when it begins', () => {
  assert.deepEqual(pauses(claimsAfterPause(20_100, 19_000)), [{ fromMs: 10_000, toMs: 19_000 }]);
});

test('a claim that survives a pause goes on, and a second one overlaps it', () => {
  assert.deepEqual(pauses(claimsAfterPause(90_000, 95_000)), [{ fromMs: 90_000, toMs: 95_000 }]);
  assert.equal(overlaps(claimsAfterPause(90_000, 60_000)).length, 1);
});
