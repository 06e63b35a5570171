import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderCare } from '../../../src/fence/leader-care.ts';
import { limitsOf, STEP_MS } from '../../../src/fence/timing.ts';

/** Runs for 100 s, and returns each ended helper as `[second, pid, identifier]`. */
function endsOf({ helpersAt = () => [7], broadcastAt = () => 'none', silentAt = () => 0, deadMs = 25_000 }) {
  let nowMs = 0;
  const ends = [];
  const care = new LeaderCare(
    {
      now: () => nowMs,
      machine: { helpers: () => helpersAt(nowMs), endHelper: (pid) => ends.push([nowMs / 1_000, pid]) },
      log: { error: (id) => ends.at(-1).push(id) },
    },
    () => undefined,
  );
  for (; nowMs < 100_000; nowMs += STEP_MS) {
    const pnn = broadcastAt(nowMs);
    if (pnn !== 'none') care.onBroadcast(pnn);
    care.step(silentAt(nowMs), limitsOf(deadMs));
  }
  return ends;
}

const ELECTION = undefined;

test('a holder is ended when nobody has led for 40 s of its life, although elections go on', () => {
  const broadcastAt = (atMs) => (atMs <= 20_000 ? 1 : ELECTION);
  assert.deepEqual(endsOf({ broadcastAt }), [[65, 7, 'lost-leaderless']]);
});

test('a helper that takes the lock after a long time without a leader is left alone', () => {
  const helpersAt = (atMs) => [atMs < 70_000 ? atMs : 7];
  assert.deepEqual(endsOf({ broadcastAt: () => ELECTION, helpersAt }), []);
});

test('a holder is left alone while a leader broadcasts, and where CTDB has no broadcasts', () => {
  assert.deepEqual(endsOf({ broadcastAt: (atMs) => (atMs % 30_000 === 0 ? 1 : 'none') }), []);
  assert.deepEqual(endsOf({}), []);
});

test('the holder of a hung ctdbd is ended once, 1.5 s before the others find the node lost', () => {
  assert.deepEqual(endsOf({ silentAt: (atMs) => atMs }), [[20, 7, 'lost-ctdbd']]);
  assert.deepEqual(endsOf({ silentAt: (atMs) => atMs, deadMs: 6_000 }), [[2.5, 7, 'lost-ctdbd']]);
  assert.deepEqual(endsOf({ silentAt: (atMs) => atMs % 19_000 }), []);
});
