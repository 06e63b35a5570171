import assert from 'node:assert/strict';
import { test } from 'node:test';
import { untilCtdbdHangs } from '../../../src/ctdb/liveness.ts';
import { KindEtcd } from '../../support/fake-member.ts';
import { FakeStage } from '../../support/fake-stage.ts';

/** A holder beside a ctdbd that answers at once, or from `ctdbd.wakesAtMs` on. */
async function holderBeside(outcome) {
  const stage = new FakeStage(1);
  const { clock } = stage;
  const ctdbd = { wakesAtMs: 0, probes: 0 };
  const run = (_command, _args, timeoutMs) =>
    new Promise((resolve) => {
      ctdbd.probes += 1;
      clock.at(ctdbd.wakesAtMs, () => resolve(outcome));
      clock.at(clock.now() + timeoutMs, () => resolve({ kind: 'timeout' }));
    });
  const tools = { ...stage.tools(), untilCtdbdHangs: (signal) => untilCtdbdHangs(run, clock, signal) };
  stage.tools = () => tools;
  stage.serveAll(new KindEtcd().serve);
  stage.takeAndHold();
  await clock.advance(1_000);
  return { stage, clock, ctdbd };
}

const keepalive = (interval, limit) => ({
  kind: 'exited',
  code: 0,
  stdout: `KeepaliveInterval = ${interval}\nKeepaliveLimit = ${limit}\n`,
});

for (const [interval, limit] of [
  [5, 5],
  [1, 6],
  [10, 20],
]) {
  test(`with keepalive ${interval}/${limit} a holder gives up no sooner than CTDB would, and at most 3 s later`, async () => {
    const { stage, clock, ctdbd } = await holderBeside(keepalive(interval, limit));
    ctdbd.wakesAtMs = Infinity;
    await clock.advance(interval * limit * 1_000);
    assert.deepEqual(stage.stdout, ['0']);
    await clock.advance(3_000);
    assert.deepEqual([stage.stdout, stage.errorIds, stage.exitStatus], [['0', 'closed'], ['lost-ctdbd'], 4]);
  });
}

test('shorter hangs do not add up', async () => {
  const { stage, clock, ctdbd } = await holderBeside(keepalive(5, 5));
  for (let round = 0; round < 5; round += 1) {
    ctdbd.wakesAtMs = clock.now() + 24_000;
    await clock.advance(24_500);
  }
  assert.deepEqual(stage.stdout, ['0']);
});

test('a pause of the whole machine during a probe is no hang', async () => {
  const { stage, clock, ctdbd } = await holderBeside(keepalive(1, 4));
  ctdbd.wakesAtMs = clock.now() + 2_010;
  await clock.advance(2_000);
  await clock.stall(5_000);
  assert.equal(ctdbd.probes, 3, 'the probe has timed out, and is repeated');
  await clock.advance(30_000);
  assert.deepEqual(stage.stdout, ['0']);
});

test('a tool that is missing or fails costs no lock', async () => {
  for (const outcome of [{ kind: 'missing' }, { kind: 'failed' }, { kind: 'exited', code: 1, stdout: '' }]) {
    const { stage, clock } = await holderBeside(outcome);
    await clock.advance(60_000);
    assert.deepEqual(stage.stdout, ['0']);
  }
});

test('no probe is started after the release', async () => {
  const { stage, clock, ctdbd } = await holderBeside(keepalive(5, 5));
  stage.termination.abort();
  await clock.advance(60_000);
  assert.equal(ctdbd.probes, 1);
});
