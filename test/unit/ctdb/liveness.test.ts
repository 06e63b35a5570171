import assert from 'node:assert/strict';
import { test } from 'node:test';
import { untilCtdbdHangs, untilLeaderless } from '../../../src/ctdb/liveness.ts';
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

const leaderIs = (stdout) => ({ kind: 'exited', code: 0, stdout });
const NO_LEADER = leaderIs('UNKNOWN\n');

for (const [name, fourth, errorIds] of [
  ['no leader either releases the lock', NO_LEADER, ['lost-leaderless']],
  ['a leader keeps the lock', leaderIs('0\n'), []],
  ['a silent ctdbd keeps the lock', { kind: 'timeout' }, []],
  ['a failing tool keeps the lock', { kind: 'exited', code: 1, stdout: '' }, []],
])
  test(`after three probes without a leader, one that finds ${name}`, async () => {
    const stage = new FakeStage(1);
    let probes = 0;
    const run = async () => (++probes % 4 === 0 ? fourth : NO_LEADER);
    const tools = {
      ...stage.tools(),
      untilLeaderless: (signal) => untilLeaderless(run, stage.clock, signal),
    };
    stage.tools = () => tools;
    stage.serveAll(new KindEtcd().serve);
    stage.takeAndHold();
    await stage.clock.advance(39_000);
    assert.deepEqual(stage.stdout, ['0']);
    await stage.clock.advance(60_000);
    assert.deepEqual([stage.errorIds, stage.stdout.includes('closed')], [errorIds, errorIds.length > 0]);
  });
