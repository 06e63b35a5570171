// What the lock tells its caller, and asks it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT } from '../../../src/lock/lifecycle.ts';
import { settle } from '../../support/fake-clock.ts';
import { newStage } from '../../support/fake-stage.ts';

async function start(hooks) {
  const { stage, etcd } = newStage();
  stage.serveAll(etcd.serve);
  stage.hooks = hooks(etcd);
  stage.takeAndHold();
  await settle();
  return { stage, etcd };
}

const exit = (stage) => stage.clock.advanceUntil(() => stage.exitStatus !== undefined, 3_000);

test('a release is reported when the key is gone, with the time that the revoke has left', async () => {
  const reports = [];
  const { stage, etcd } = await start((etcd) => ({ onReleased: (ms) => void reports.push([etcd.key, ms]) }));
  stage.serveAll((call) => stage.clock.at(stage.clock.now() + 700, () => etcd.serve(call)));
  stage.termination.abort();
  await settle();
  await exit(stage);
  assert.deepEqual([stage.exitStatus, reports], [EXIT.released, [[null, stage.timing.releaseMs - 700]]]);
});

test('a release that etcd has not confirmed is not reported', async () => {
  const reports = [];
  const { stage } = await start(() => ({ onReleased: (ms) => void reports.push(ms) }));
  stage.serveAll(() => undefined);
  stage.termination.abort();
  await exit(stage);
  assert.deepEqual([stage.stdout, reports], [['0', 'closed'], []]);
});
