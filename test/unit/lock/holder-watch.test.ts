import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RenewalDetector, watchHolder } from '../../../src/lock/holder-watch.ts';
import { DIRECTORY, newStage } from '../../support/fake-stage.ts';

/** Samples a lease every 250 ms for 20 s. Returns when a sign of life is first seen. */
function firstSignMs(leaseAt) {
  const detector = new RenewalDetector();
  for (let atMs = 0; atMs < 20_000; atMs += 250) {
    const { expiresAtMs, key = 'a', raftTerm = 2n } = leaseAt(atMs);
    const remainingMs = Math.max(0, Math.floor((expiresAtMs - atMs) / 1_000) * 1_000);
    const view = detector.add({
      sentAtMs: atMs,
      receivedAtMs: atMs + 5,
      holder: { key },
      remainingMs,
      raftTerm,
    });
    if (view.aliveAfterMs !== undefined) return atMs;
  }
  return undefined;
}

test('a holder that renews is seen within refresh + 2 s, at any phase', () => {
  for (const refreshMs of [100, 1_000, 2_000, 4_500])
    for (let phaseMs = 1; phaseMs < refreshMs; phaseMs += 70) {
      const seenMs = firstSignMs((atMs) => ({ expiresAtMs: atMs - ((atMs + phaseMs) % refreshMs) + 9_000 }));
      assert.ok(seenMs <= refreshMs + 2_000, `refresh ${refreshMs}, phase ${phaseMs}: ${seenMs}`);
    }
});

test('a lease that runs out shows no life, also when etcd is late to delete its key', () => {
  for (let expiresAtMs = 0; expiresAtMs < 9_000; expiresAtMs += 130)
    assert.equal(
      firstSignMs(() => ({ expiresAtMs })),
      undefined,
    );
});

test('a new raft leader that restarts the lease is no renewal', () => {
  const leaseAt = (atMs) => (atMs < 2_000 ? { expiresAtMs: 4_000 } : { expiresAtMs: 12_000, raftTerm: 3n });
  assert.equal(firstSignMs(leaseAt), undefined);
});

test('a new key is a sign of life', () => {
  assert.equal(
    firstSignMs((atMs) => ({ expiresAtMs: 9_000, key: atMs < 500 ? 'a' : 'b' })),
    500,
  );
});

function watch({ clock, members }, connect = async () => ({ members, directory: DIRECTORY })) {
  const kinds = [];
  void watchHolder(
    connect,
    { clock, firstTimeoutMs: 750, signal: new AbortController().signal },
    ({ kind }) => kinds.push(kind),
  );
  return kinds;
}

test('etcd is unreachable after the first timeout, and after 4 s once it has answered', async () => {
  const { stage, etcd } = newStage();
  const kinds = watch(stage);
  const until = (kind) => stage.clock.advanceUntil(() => kinds.at(-1) === kind, 10_000);
  assert.equal(await until('unreachable'), 750);
  stage.serveAll(etcd.serve);
  await until('free');
  stage.serveAll(() => undefined);
  assert.equal(await until('unreachable'), 4_250);
});

test('a configuration that fails or hangs counts as an unreachable etcd', async () => {
  for (const connect of [() => Promise.reject(new Error('EIO')), () => new Promise(() => undefined)]) {
    const { stage } = newStage();
    const kinds = watch(stage, connect);
    await stage.clock.advance(750);
    assert.equal(kinds.at(-1), 'unreachable');
  }
});
