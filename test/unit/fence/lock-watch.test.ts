import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RenewalDetector, watchLock } from '../../../src/fence/lock-watch.ts';
import { ETCD_TIMEOUT_MS, RENEWAL_SHOWS_MS, STEP_MS } from '../../../src/fence/timing.ts';
import { formatHolder } from '../../../src/lock/holder-record.ts';
import { DIRECTORY, newStage } from '../../support/fake-stage.ts';

/** Samples a lease every 250 ms for 20 s. Returns when a renewal is first seen, and when the holder is first idle. */
function firstSigns(leaseAt, refreshMs = 2_000) {
  const process = { pid: 1, startTicks: 1, bootId: 'boot', namespaces: '1/2' };
  const value = formatHolder({ process, ttlMs: 9_000, refreshMs });
  const detector = new RenewalDetector();
  let [renewedMs, idleMs] = [];
  for (let atMs = 0; atMs < 20_000; atMs += 250) {
    const { expiresAtMs, key = 'a', raftTerm = 2n } = leaseAt(atMs);
    const remainingMs = Math.max(0, Math.floor((expiresAtMs - atMs) / 1_000) * 1_000);
    const sample = { sentAtMs: atMs, receivedAtMs: atMs + 5, holder: { key, value }, remainingMs, raftTerm };
    const { holder } = detector.add(sample);
    if (holder.renewedAfterMs !== undefined) renewedMs ??= atMs;
    if (holder.hasMissedRenewal) idleMs ??= atMs;
  }
  return { renewedMs, idleMs };
}

test('a holder that renews is seen in time and is never idle, at any phase', () => {
  for (const refreshMs of [100, 1_000, 1_100, 1_500, 2_000, 4_500])
    for (let phaseMs = 1; phaseMs < refreshMs; phaseMs += 70) {
      const leaseAt = (atMs) => ({ expiresAtMs: atMs - ((atMs + phaseMs) % refreshMs) + 9_000 });
      const { renewedMs, idleMs } = firstSigns(leaseAt, refreshMs);
      const facts = `refresh ${refreshMs}, phase ${phaseMs}: ${renewedMs}, ${idleMs}`;
      assert.ok(renewedMs <= refreshMs + RENEWAL_SHOWS_MS && idleMs === undefined, facts);
    }
});

test('a lease that runs out is idle, also when etcd is late to delete its key', () => {
  for (let expiresAtMs = 0; expiresAtMs < 9_000; expiresAtMs += 130)
    assert.deepEqual(
      firstSigns(() => ({ expiresAtMs })),
      { renewedMs: undefined, idleMs: 4_000 },
    );
});

test('a new raft leader that restarts the lease is no renewal, and could have hidden one', () => {
  const leaseAt = (atMs) => (atMs < 2_000 ? { expiresAtMs: 4_000 } : { expiresAtMs: 12_000, raftTerm: 3n });
  assert.deepEqual(firstSigns(leaseAt), { renewedMs: undefined, idleMs: 6_000 });
});

test('a new key is a sign of life', () => {
  assert.equal(firstSigns((atMs) => ({ expiresAtMs: 9_000, key: atMs < 500 ? 'a' : 'b' })).renewedMs, 500);
});

test('a failure yields no view, and the source is asked for anew', async () => {
  const { stage, etcd } = newStage();
  const { clock, members } = stage;
  const events = [];
  const connect = async () => {
    if (events.push('connect') === 1) throw new Error('EIO');
    return { members, directory: DIRECTORY };
  };
  const on = { view: ({ holder }) => events.push(holder ?? 'free'), failure: () => events.push('failure') };
  void watchLock(connect, clock, new AbortController().signal, on);
  await clock.advanceUntil(() => events.length === 5, 10_000);
  stage.serveAll(etcd.serve);
  await clock.advanceUntil(() => events.length === 7, 10_000);
  assert.deepEqual(events, ['connect', 'failure', 'connect', 'failure', 'connect', 'free', 'free']);
});

test('a watch is stuck after every two timeouts without a view, and not sooner if it fails at once', async () => {
  for (const failsAtOnce of [false, true]) {
    const { stage, etcd } = newStage();
    const { clock, members } = stage;
    let isDown = false;
    const failing = {
      call: (_, deadlineMs) =>
        new Promise((_resolve, reject) => clock.at(failsAtOnce ? 0 : deadlineMs, () => reject(new Error()))),
    };
    const source = {
      members: { call: (...all) => (isDown ? failing : members).call(...all) },
      directory: DIRECTORY,
    };
    let lastMs;
    const gapsMs = [];
    const view = () => (lastMs = clock.now());
    const stuck = () => {
      gapsMs.push(clock.now() - lastMs);
      view();
    };
    stage.serveAll(etcd.serve);
    void watchLock(async () => source, clock, new AbortController().signal, { view, stuck, failure() {} });
    await clock.advance(5 * ETCD_TIMEOUT_MS);
    isDown = true;
    await clock.advance(5 * ETCD_TIMEOUT_MS);
    const isDue = (gapMs) => gapMs >= 2 * ETCD_TIMEOUT_MS && gapMs <= 2 * ETCD_TIMEOUT_MS + STEP_MS;
    assert.deepEqual(gapsMs.map(isDue), [true, true], gapsMs.join());
  }
});
