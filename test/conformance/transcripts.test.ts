// Golden transcripts after samba's ctdb/tests/UNIT/cunit/cluster_mutex_002.sh, told by the packed binary.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { CHANNELS } from '../support/mutex-parent.ts';
import { isRunning } from '../support/processes.ts';
import { Story } from '../support/story.ts';
import { waitFor } from '../support/wait.ts';

function transcripts(makeBench) {
  const cluster = EtcdCluster.forSuite();

  test('lock-lock-unlock', async () => {
    await using bench = await makeBench(cluster);
    const story = new Story(bench);
    const first = await story.lock();
    await story.lock();
    assert.equal(
      (await bench.leftovers()).length,
      2,
      'the contender leaves nothing beside the holder’s key and lease',
    );
    await first.unlock();
    assert.deepEqual(story.transcript, ['LOCK', 'CONTENTION', 'NOLOCK', 'UNLOCK']);
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('lock-unlock-lock-unlock', async () => {
    await using bench = await makeBench(cluster);
    const story = new Story(bench);
    for (let round = 0; round < 2; round += 1) {
      const attempt = await story.lock();
      await attempt.unlock();
      assert.equal(attempt.helper.exit?.status, 0);
      assert.deepEqual(await bench.leftovers(), []);
    }
    assert.deepEqual(story.transcript, ['LOCK', 'UNLOCK', 'LOCK', 'UNLOCK']);
  });

  for (const [name, next, said] of [
    ['check', 'answered', 'NOLOCK'],
    ['unlock', 'unlock', 'UNLOCK'],
  ])
    test(`lock-cancel-${name}`, async () => {
      await using bench = await makeBench(cluster);
      const story = new Story(bench);
      const attempt = await story.take();
      await attempt.unlock();
      await attempt[next]();
      assert.deepEqual(story.transcript, ['CANCEL', said]);
      assert.deepEqual(await bench.leftovers(), []);
    });

  test('lock-wait-unlock: the lock outlives its lease', async () => {
    await using bench = await makeBench(cluster, { lock_ttl: 9 });
    const story = new Story(bench);
    const attempt = await story.lock();
    const created = await bench.key();
    await delay(11_000);
    assert.deepEqual(await bench.key(), created);
    await attempt.unlock();
    assert.deepEqual(story.transcript, ['LOCK', 'UNLOCK']);
  });

  test('lock-ppid-gone-lock-unlock: the lock is free after the parent’s SIGKILL', async () => {
    await using bench = await makeBench(cluster);
    const story = new Story(bench);
    const attempt = await story.lock();
    await bench.parent.kill();
    await waitFor('the helper is gone', () => !isRunning(attempt.helper.pid));
    assert.deepEqual(await bench.leftovers(), []);
    bench.restartParent();
    await (await story.lock()).unlock();
    assert.deepEqual(story.transcript, ['LOCK', 'LOCK', 'UNLOCK']);
  });

  test('lock-key-changed: somebody writes to the key', async () => {
    await using bench = await makeBench(cluster);
    const story = new Story(bench);
    const attempt = await story.lock();
    await cluster.etcdctl(['put', (await bench.key())?.key ?? '', '{}']);
    await attempt.lost();
    assert.match(story.transcript.join(), /^LOCK,[^[]*\[lost-key\],LOST$/);
    assert.equal(attempt.helper.exit?.status, 4);
  });

  test('after a lost lock the next helper gets it at once', async () => {
    await using bench = await makeBench(cluster);
    const story = new Story(bench);
    const attempt = await story.lock();
    await cluster.etcdctl(['del', '--prefix', bench.directory]);
    await attempt.helper.endOfFile();
    await (await story.lock()).unlock();
    assert.deepEqual(story.transcript, ['LOCK', 'LOCK', 'UNLOCK']);
  });

  test('twenty helpers back to back, each started while the one before still lets go [real time]', async () => {
    await using bench = await makeBench(cluster);
    const helpers = [];
    for (let round = 0; round < 20; round += 1) {
      const helper = await bench.run();
      assert.equal(await helper.answer(), '0', `round ${round}: ${helper.stderr}`);
      helper.signal('SIGTERM');
      helpers.push(helper);
    }
    for (const helper of helpers) assert.equal((await helper.exited()).status, 0);
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('twenty contenders beside a holder all answer 1 and leave nothing', async () => {
    await using bench = await makeBench(cluster);
    const holder = await bench.hold();
    for (let round = 0; round < 20; round += 1) {
      await bench.contend();
      assert.deepEqual((await bench.leftovers()).length, 2, `round ${round}`);
    }
    await holder.release();
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('five contenders at once: one holds, four are told so [real time]', async () => {
    await using bench = await makeBench(cluster);
    const helpers = await Promise.all(Array.from({ length: 5 }, () => bench.run()));
    const answers = await Promise.all(helpers.map((helper) => helper.answer()));
    assert.deepEqual(answers.sort(), ['0', '1', '1', '1', '1']);
    for (const helper of helpers.filter(({ bytes }) => bytes === '1')) await helper.exited();
    assert.equal((await bench.leftovers()).length, 2);
  });
}

for (const channel of CHANNELS)
  void describe(`what CTDB sees of the helper, with a ${channel}`, () =>
    transcripts(LockBench.through(channel)));
