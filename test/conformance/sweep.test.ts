import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { CHANNELS } from '../support/mutex-parent.ts';
import { assertWithin, RELEASE_MS, withoutSlowness } from '../support/real-time.ts';

// About 5 ms each.
const STEPS_TO_ANSWER = 25;
const BEFORE_ANSWER = 5;
// Enough of them to cover what a holder starts after its answer.
const AFTER_ANSWER = 30;

// Each helper of the sweep finds what the one before has left, and those that live long enough for it hold the lock.
async function sweep(t, channel) {
  await using cluster = await EtcdCluster.start();
  await using bench = await LockBench.through(channel)(cluster);
  const seen = { beforeAnswer: 0, afterAnswer: 0, slowestExitMs: 0 };
  // One slow take would make the steps too long for those that follow.
  let fastestMs = Infinity;
  for (let takes = 0; takes < 3; takes += 1) {
    const holder = await bench.hold();
    await holder.release();
    fastestMs = Math.min(fastestMs, holder.answeredAtMs - holder.startedAtMs);
  }
  const stepMs = Math.ceil(fastestMs / STEPS_TO_ANSWER);
  for (let termAfterMs = stepMs; seen.afterAnswer < AFTER_ANSWER; termAfterMs += stepMs) {
    const when = `SIGTERM after ${termAfterMs} ms`;
    const swept = await bench.run({ termAfterMs });
    const exit = await swept.exited();
    const exitMs = swept.releaseTookMs;
    assertWithin(RELEASE_MS, exitMs, when);
    assert.ok(swept.bytes === '' || swept.bytes === '0', `${when}: stdout is "${swept.bytes}"`);
    // Before the program has its signal handler the kernel ends it, and it cannot have asked for anything yet.
    if (exit.signal === undefined) assert.equal(exit.status, 0, `${when}: ${swept.stderr}`);
    else assert.deepEqual([exit.signal, swept.bytes], ['SIGTERM', ''], when);
    assert.equal(withoutSlowness(swept.stderr), '', when);
    assert.deepEqual(await bench.leftovers(), [], when);

    if (swept.bytes === '') seen.beforeAnswer += 1;
    else seen.afterAnswer += 1;
    seen.slowestExitMs = Math.max(seen.slowestExitMs, exitMs);
  }
  t.diagnostic(JSON.stringify(seen));
  // Otherwise the sweep missed the very thing it is about.
  assert.ok(seen.beforeAnswer >= BEFORE_ANSWER, JSON.stringify(seen));
}

for (const channel of CHANNELS)
  test(`with a ${channel}, a SIGTERM at every moment until well after the answer leaves nothing behind [real time]`, (t) =>
    sweep(t, channel));
