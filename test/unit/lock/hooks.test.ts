// What the lock tells its caller, and asks it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT } from '../../../src/lock/lifecycle.ts';
import { settle } from '../../support/fake-clock.ts';
import { DIRECTORY, holderValue, newStage } from '../../support/fake-stage.ts';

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

test('the claim ends with the deadline, also for a helper that wakes from a stall and has run no timer yet', async () => {
  let isClaiming;
  const { stage } = await start(() => ({ startWatches: (ask) => void (isClaiming = ask) }));
  const seen = [isClaiming()];
  await stage.clock.stall(stage.timing.ttlMs, () => seen.push(isClaiming()));
  assert.deepEqual(seen, [true, false]);
});

test('a release that etcd has not confirmed is not reported', async () => {
  const reports = [];
  const { stage } = await start(() => ({ onReleased: (ms) => void reports.push(ms) }));
  stage.serveAll(() => undefined);
  stage.termination.abort();
  await exit(stage);
  assert.deepEqual([stage.stdout, reports], [['0', 'closed'], []]);
});

test('a SIGTERM between the take and the answer gets no 0, and leaves nothing in etcd', async () => {
  const { stage, etcd } = newStage();
  stage.serveAll(etcd.serve);
  // The watchdog is first fed when the take has succeeded.
  stage.watchdog.feed = () => stage.termination.abort();
  stage.takeAndHold();
  await exit(stage);
  assert.deepEqual([stage.stdout, stage.exitStatus, etcd.key], [['closed'], EXIT.released, null]);
});

test('a free lock that may not be taken is answered with 1, and nothing is written to etcd', async () => {
  const { stage } = await start(() => ({ mayTake: async () => false }));
  assert.deepEqual([stage.stdout, stage.exitStatus], [['1', 'closed'], EXIT.contended]);
  assert.deepEqual(
    stage.allCalls.map(({ name }) => name),
    ['readOldest'],
  );
});

test('the question says whether the lock was held a moment ago', async () => {
  const asked = [];
  const { stage, etcd } = newStage();
  const value = holderValue({ ...stage.self, pid: 1 }, stage.timing);
  etcd.leases.add('99');
  etcd.key = { key: `${DIRECTORY}63`, value, leaseId: '99', createRevision: 3n, modRevision: 3n };
  Object.assign(stage, { isDead: true, hooks: { mayTake: async (wasHeld) => asked.push(wasHeld) > 0 } });
  stage.serveAll(etcd.serve);
  stage.takeAndHold();
  await settle();
  await start(() => stage.hooks);
  assert.deepEqual([stage.stdout, asked], [['0'], [true, false]]);
});

test('the answer to CTDB does not wait for a question that hangs', async () => {
  const { stage } = await start(() => ({ mayTake: () => new Promise(() => undefined) }));
  await stage.clock.advanceUntil(() => stage.stdout.length > 0, 4_000);
  assert.equal(stage.stdout[0], '3');
});
