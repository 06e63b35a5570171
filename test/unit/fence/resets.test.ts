import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Resets } from '../../../src/fence/resets.ts';
import { limitsOf } from '../../../src/fence/timing.ts';
import { stateOf } from '../../support/fence-doubles.ts';

const [LEADER, FOLLOWER] = [0, 1];

/** One of two nodes that lose each other and are back. `link` and `vnnMap` are what it has while they are apart. */
function part(pnn, other, { link = 'closed', vnnMap = [0, 1, 2] }) {
  const sent = [];
  const observer = { links: new Map(), limits: limitsOf(25_000), leadership: { lastLeader: LEADER } };
  const resets = new Resets({ send: (_, note) => sent.push(note) }, () => 0, observer);
  const show = (kind, map) => {
    observer.links.set(other, { kind, oversleptMs: () => 0 });
    const nodes = [0, 1, 2].map((one) => ({
      pnn: one,
      isDisconnected: one === other && kind !== 'connected',
    }));
    resets.onState(stateOf({ pnn, nodes, vnnMap: map }));
  };
  show('connected', [0, 1, 2]);
  show(link, vnnMap);
  show('connected', vnnMap);
  return { pnn, resets, note: sent[0] };
}

void describe('when the leader and a follower are back after a reset', () => {
  const [SILENCE, RECOVERY] = [{ link: 'given-up' }, { vnnMap: [1, 2] }];
  for (const [fact, ofLeader, ofFollower, yields] of [
    ['the follower yields', {}, {}, FOLLOWER],
    ['the leader yields if the follower has given it up after a silence', {}, SILENCE, LEADER],
    ['the leader yields if a recovery on the follower has left it out', {}, RECOVERY, LEADER],
    ['the follower yields if each has gone on without the other', SILENCE, SILENCE, FOLLOWER],
  ])
    test(fact, () => {
      const both = [part(LEADER, FOLLOWER, ofLeader), part(FOLLOWER, LEADER, ofFollower)];
      for (const { pnn, resets } of both) resets.onNote(both[1 - pnn].note);
      assert.deepEqual(
        both.filter(({ resets }) => resets.outrankedBy !== undefined).map(({ pnn }) => pnn),
        [yields],
      );
    });
});
