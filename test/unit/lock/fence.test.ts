// When a helper starts its fence, and how much time it leaves it for etcd.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { takeAndHold } from '../../../src/lock/lifecycle.ts';
import { DIRECTORY, newStage } from '../../support/fake-stage.ts';

const silence = (stage) => stage.serveAll(() => undefined);

for (const [name, happen, timeoutMs, errorIds] of [
  ['at the deadline, with half the margin', silence, 750, ['lost-deadline']],
  ['after SIGTERM, with the rest of the lease', (stage) => stage.termination.abort(), 8_250, []],
  ['when the recovery daemon has died', (stage) => (stage.parentPid = 1), 7_750, ['lost-parent']],
])
  test(`the fence is armed before the 0, and starts after the claim has ended: ${name}`, async () => {
    const { stage, etcd } = newStage();
    const { clock, stdout } = stage;
    stage.serveAll(etcd.serve);
    const fence = { arm: (ms) => stdout.push(`arm ${ms}`), start: (ms) => stdout.push(`start ${ms}`) };
    void takeAndHold(
      { directory: Promise.resolve(DIRECTORY), startedAtMs: clock.now() },
      { ...stage.tools(), fence },
    );
    await clock.advance(0);
    happen(stage);
    await clock.advance(9_000);
    assert.deepEqual(stdout, ['arm 750', '0', 'closed', `start ${timeoutMs}`]);
    assert.deepEqual(stage.errorIds, errorIds);
    assert.equal(stage.fed.at(-1), 'release');
  });
