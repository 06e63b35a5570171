// With `vfs objects = ceph`, acknowledged writes are in the session's memory, and a stop has to let it write them back.
import assert from 'node:assert/strict';
import { ON_CEPH } from './support/ceph.ts';
import { followerIsCutOff, stopped } from './support/scripts.ts';
import { stage } from './support/stage.ts';
import { seconds } from './support/trial.ts';

const SCRIPTS = {
  'a follower loses the nodes': (trial) => followerIsCutOff(trial, 'nodes'),
  'a follower is stopped': (trial) => stopped(trial, trial.other),
  "a follower's ctdbd hangs": (trial) => ({
    lost: [trial.other],
    fault: () => trial.hang(trial.other.ctdbd()),
  }),
};

stage('with the share in CephFS, no acknowledged write is lost', ON_CEPH, (scene) => {
  for (const [name, scriptOf] of Object.entries(SCRIPTS))
    scene(name, async (trial, play, test) => {
      const { other, leader } = trial;
      // Ceph makes a session write back a file that a rival wants. All of any other file is in the cache alone.
      const plans = [...trial.plansOf(other, leader), ...trial.plansOf(other)];
      const { outcomes, fromMs } = await play({ ...scriptOf(trial), plans });
      const waits = outcomes.flatMap(({ rival }) => (rival ? seconds(rival.records[0].atMs - fromMs) : []));
      const alone = outcomes.flatMap(({ rival, acknowledged }) => (rival ? [] : acknowledged));
      test.diagnostic(
        `the rivals write after ${waits.join(' and ')}; ${alone.join(' and ')} records had no rival`,
      );
      // A session that lives on proves nothing: it writes back when its file is read.
      // A client at a public address may not hear of the end.
      for (const { witness } of outcomes.filter(({ witness }) => witness.address === other.address))
        assert.notEqual(witness.endedMs, undefined, `the session of ${witness.name} lives on`);
    });
});
