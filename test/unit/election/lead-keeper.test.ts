import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeadKeeper } from '../../../src/election/lead-keeper.ts';

function makeKeeper() {
  const world = { nowMs: 0, isClaiming: true, sent: [] };
  const daemon = {
    nameLeader: (pnn) => world.sent.push(pnn),
    setRecoveryMode: () => world.sent.push('recovery mode'),
    callElection: (to) => world.sent.push(to),
  };
  const keeper = new LeadKeeper(daemon, () => world.nowMs);
  return { world, keeper, hold: () => keeper.onHeld(0, () => world.isClaiming) };
}

test('a broadcast from just before the answer is contradicted when the claim begins', () => {
  const { world, keeper, hold } = makeKeeper();
  keeper.onLeader(2);
  assert.deepEqual(world.sent, []);
  hold();
  assert.deepEqual(world.sent, [0]);
});

test('no broadcast is contradicted after the deadline, or after the claim', () => {
  const { world, keeper, hold } = makeKeeper();
  const endClaim = hold();
  world.isClaiming = false;
  keeper.onLeader(2);
  world.isClaiming = true;
  endClaim();
  keeper.onLeader(2);
  assert.deepEqual(world.sent, []);
});

test('a handover that has failed does not keep a later release from its election', () => {
  const { world, keeper } = makeKeeper();
  keeper.onNote({ kind: 'handover', from: 0, to: [1] });
  keeper.onLeader(0);
  keeper.onReleased('running');
  assert.deepEqual(world.sent, []);
  world.nowMs = 3_000;
  keeper.onReleased('running');
  assert.deepEqual(world.sent, ['recovery mode', 'all']);
});
