import assert from 'node:assert/strict';
import { test } from 'node:test';
import { banSecondsOf, decideFence } from '../../../src/ctdb/fence-rule.ts';

const held = (reach, hasRenewed) => ({ kind: 'held', reach, hasRenewed });
const [PENDING, UNREACHABLE, FREE] = ['pending', 'unreachable', 'free'].map((kind) => ({ kind }));

// The third of three nodes, the lock, and the verdicts for a former leader and for any other node.
for (const [third, lock, ofLeader, ofOther = ofLeader] of [
  ['answers', UNREACHABLE, 'safe'],
  ['answers', PENDING, 'safe'],
  ['answers', FREE, 'safe'],
  ['answers', held('answers', true), 'safe'],
  ['disconnected', UNREACHABLE, 'fence-no-etcd'],
  ['disconnected', PENDING, 'undecided'],
  ['disconnected', FREE, 'undecided'],
  ['disconnected', held('answers', true), 'safe'],
  ['disconnected', held('disconnected', false), 'undecided'],
  ['disconnected', held('disconnected', true), 'fence-other-side'],
  ['silent', UNREACHABLE, 'fence-no-etcd', 'undecided'],
  ['silent', FREE, 'undecided'],
  ['silent', held('answers', true), 'safe'],
  ['silent', held('silent', true), 'fence-other-side', 'undecided'],
])
  test(`third node ${third}, lock ${Object.values(lock).join(' ')}: ${ofLeader} after a hold, else ${ofOther}`, () => {
    const decide = (isFormerLeader, isRecovering) =>
      decideFence({ isFormerLeader, isRecovering, nodes: ['answers', 'answers', third], lock });
    assert.deepEqual(
      [decide(true, true), decide(true, false), decide(false, true), decide(false, false)],
      [ofLeader, ofLeader, ofOther, 'has-leader'],
    );
  });

test('a ban lasts 5 s, and up to 25 s for a former leader that still waits for a silent node', () => {
  for (const [isFormerLeader, reach, nodeTimeoutMs, seconds] of [
    [false, 'silent', 30_000, 5],
    [true, 'disconnected', 30_000, 5],
    [true, 'silent', 4_000, 5],
    [true, 'silent', 7_000, 7],
    [true, 'silent', 30_000, 25],
  ])
    assert.equal(banSecondsOf({ isFormerLeader, nodes: ['answers', reach] }, nodeTimeoutMs), seconds);
});
