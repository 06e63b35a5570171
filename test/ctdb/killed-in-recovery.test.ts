// Six helpers start at once here. Where other clusters leave them no processor, they miss CTDB's round whatever they do.
// So the steps of a release run this file alone.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Judge } from './support/judge.ts';
import { sendSignal } from './support/node.ts';
import { Scene } from './support/scene.ts';

void it('has a leader without another round of CTDB when the helper is killed in the middle of a recovery', async (test) => {
  await using scene = await Scene.make();
  const { ctdb } = scene;
  let leader = await ctdb.allOk();
  for (let round = 0; round < 10; round += 1) {
    const judge = new Judge(ctdb);
    const holder = leader.holder();
    assert.ok(holder !== undefined);
    const recovery = ctdb.node(round % 3).run('/usr/bin/ctdb', ['-T', '20', 'recover'], 30_000);
    // Next comes every node's check of the lock, which finds it free now, and takes it for a moment.
    await leader.log.awaitLine(/databases recovered/, judge.since(leader), { everyMs: 2 });
    const fromMs = Date.now();
    sendSignal(holder.pid, 'SIGKILL');
    const seconds = ((await judge.awaitLine(/^Took cluster lock/)).atMs - fromMs) / 1000;
    await recovery;
    test.diagnostic(`a leader after ${seconds.toFixed(1)} s`);
    assert.equal(await judge.leaderTimeouts(), 0, judge.lines(/lock|timeout/).join('\n'));
    leader = await ctdb.allOk();
    await judge.assertTidy(leader);
    judge.assertNoComplaint(
      /able to take recovery lock/,
      /Took recovery lock from daemon/,
      /High RECLOCK latency/,
    );
  }
});
