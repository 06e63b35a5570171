// The fence in other clusters than three nodes of CTDB 4.17 with one release of the helper.
import assert from 'node:assert/strict';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PREVIOUS } from '../support/previous-release.ts';
import { HELPER } from './support/cluster.ts';
import { OUR_BINARY } from './support/node.ts';
import { followerIsCutOff, halfCut, leaderIsCutOff, stopsOf, withMemberOf } from './support/scripts.ts';
import { stage } from './support/stage.ts';

for (const [version, release] of [
  ['4.13', 'bullseye'],
  ['4.22', 'trixie'],
  ['4.25 or later', 'forky'],
])
  stage(`on CTDB ${version}`, { release }, (scene) => {
    // fence-stop.test.ts cuts a follower off on the other releases.
    if (release === 'forky')
      scene('a follower loses the nodes', (trial, play) => play(followerIsCutOff(trial, 'nodes')));
    scene('the leader loses the nodes and etcd', (trial, play) => play(leaderIsCutOff(trial)));
  });

stage('with two nodes and a vote', { nodes: 2 }, (scene) => {
  scene('the follower is cut off with its member', (trial, play) =>
    play(withMemberOf(trial, trial.other, followerIsCutOff(trial, 'nodes', 'etcd'))),
  );

  scene('the leader is cut off with its member', (trial, play) =>
    play(withMemberOf(trial, trial.leader, leaderIsCutOff(trial))),
  );

  scene('the nodes lose each other, and both reach etcd', (trial, play) =>
    play(followerIsCutOff(trial, 'nodes')),
  );

  scene('the leader loses its power, and the other node serves on', (trial, play) => {
    const { leader } = trial;
    return play(withMemberOf(trial, leader, { lost: [leader], fault: () => trial.powerOff(leader) }));
  });
});

stage('with five nodes', { nodes: 5 }, (scene) => {
  /** Cuts between `side` and the other nodes. */
  const split = ({ ctdb, network }, side, ...more) =>
    Promise.all(side.map((node) => network.cut(node, ...ctdb.others(...side), ...more)));

  scene('two followers lose the three others', (trial, play) => {
    const lost = [trial.other, trial.third];
    return play({ lost, fault: () => split(trial, lost) });
  });

  scene('the leader and a follower lose the three others and etcd', (trial, play) => {
    const lost = [trial.leader, trial.other];
    return play({ lost, fault: () => split(trial, lost, 'etcd') });
  });

  scene('two followers lose each other', async (trial, play) => {
    await play(halfCut(trial, trial.other, trial.third));
    assert.equal(stopsOf(trial).length, 1);
  });
});

// Node 0 starts first, and so leads.
const withPrevious = (isPrevious) => async () => {
  const previous = await PREVIOUS.build();
  return { binaryOf: (pnn) => (isPrevious(pnn) ? previous : OUR_BINARY) };
};

stage(
  'beside a leader of the previous release',
  withPrevious((pnn) => pnn === 0),
  (scene) => {
    scene('a new follower loses the nodes', (trial, play) => {
      assert.equal(trial.leader.pnn, 0);
      return play(followerIsCutOff(trial, 'nodes'));
    });

    scene('that leader loses its power, and nobody stops', (trial, play) => {
      const node = trial.ctdb.node(0);
      return play({ lost: [node], fault: () => trial.powerOff(node) });
    });
  },
);

stage(
  'beside followers of the previous release',
  withPrevious((pnn) => pnn !== 0),
  (scene) =>
    scene('a new leader loses the nodes and etcd', (trial, play) => {
      assert.equal(trial.leader.pnn, 0);
      return play(leaderIsCutOff(trial));
    }),
);

stage(
  'after an upgrade without a restart',
  withPrevious(() => true),
  (scene) =>
    scene(
      'the leader, whose processes are of the previous release, loses the nodes and etcd',
      async (trial, play) => {
        const { ctdb, leader } = trial;
        await copyFile(OUR_BINARY, join(ctdb.shared, 'upgrade'));
        for (const node of ctdb.nodes)
          assert.equal((await node.run('mount', ['--bind', '/shared/upgrade', HELPER])).status, 0);
        await play(leaderIsCutOff(trial));
        assert.deepEqual(
          stopsOf(trial).map(([pnn]) => pnn),
          [leader.pnn],
        );
      },
    ),
);
