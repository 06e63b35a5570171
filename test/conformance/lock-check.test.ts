// What the packed binary answers in ctdbd's check at the end of a recovery. test/ctdb/sick-node.test.ts has the real CTDB.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { LockCheck } from '../../src/election/lock-check.ts';
import { SetupError } from '../../src/base/errors.ts';
import { writeFenceReport } from '../../src/ctdb/fence-report.ts';
import { connectTo } from '../support/control-contract.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { freePort } from '../support/ports.ts';

const THIS_NODE = 0xf0000001;
const DIRECTORY = ['--directory', '/_locks/_ctdb/FENCE'];
const CLUSTER_ID = ['--cluster-id', 'deadbeef'];
const FULL = [...DIRECTORY, ...CLUSTER_ID];
const TYPO = { lock_ttl: 'soon' };

const nowhere = async () => ({ hosts: `127.0.0.1:${await freePort()}` });

function answerOf(ctdbd, args = FULL, options = {}) {
  const output = ctdbd.run(args, options);
  return ctdbd.until('the helper answers', () => output()[0]);
}

const logged = (ctdbd, id) => ctdbd.until(`${id} is logged`, () => ctdbd.lines(id).length > 0);

void describe('the check of a node that cannot read the lock [real time]', () => {
  for (const [id, settingsOf] of Object.entries({ 'conf-refused': () => TYPO, 'net-refused': nowhere }))
    test(`passes after ${id}, and says both`, async () => {
      await using ctdbd = await FakeCtdbd.start(await settingsOf());
      assert.equal(await answerOf(ctdbd), '2');
      await Promise.all([logged(ctdbd, id), logged(ctdbd, 'warn-unchecked')]);
    });

  test('differs from an election, and from a run by hand', async () => {
    await using ctdbd = await FakeCtdbd.start(TYPO);
    assert.equal(await answerOf(ctdbd, FULL, { isElection: true }), '3');
    assert.equal(await (await ctdbd.base.run({ args: FULL })).answer(), '3');
  });

  test('fails unless the lock string is valid, and has the directory and the cluster ID', async () => {
    await using ctdbd = await FakeCtdbd.start(TYPO);
    for (const args of [[], DIRECTORY, CLUSTER_ID, ['--name', 'FENCE', ...CLUSTER_ID], [...FULL, '--typo']])
      assert.equal(await answerOf(ctdbd, args), '3', args.join(' '));
  });

  for (const [when, changes, expected] of [
    ['two of three nodes are connected', { flags: [0, 0, 1] }, '2'],
    ['one of three nodes is connected', { flags: [0, 1, 1] }, '3'],
    ['one of two nodes is connected', { flags: [0, 1] }, '3'],
    ['the node has been banned meanwhile', { banS: 6 }, '3'],
    ['ctdbd does not answer', { silent: [THIS_NODE] }, '3'],
  ])
    test(`gets ${expected} if ${when}`, async () => {
      await using ctdbd = await FakeCtdbd.start(TYPO);
      ctdbd.set(changes);
      assert.equal(await answerOf(ctdbd), expected);
    });

  test('fails if an election begins while it waits for etcd', async () => {
    await using ctdbd = await FakeCtdbd.start(await nowhere());
    using other = connectTo(ctdbd.socket);
    const answer = answerOf(ctdbd);
    await ctdbd.rounds(2);
    other.client.callElection('all');
    assert.equal(await answer, '3');
  });

  test('fails if it has found the lock free before the error', async () => {
    await using etcd = await EtcdCluster.start({ args: ['--quota-backend-bytes=1'] });
    await using ctdbd = await FakeCtdbd.start({ hosts: etcd.hosts });
    assert.equal(await answerOf(ctdbd, [...DIRECTORY, '--cluster-id', `0x${await etcd.clusterId()}`]), '3');
    await logged(ctdbd, 'etcd-full');
  });

  for (const [what, given, flags] of [
    ['a majority', { directory: '/a/b/C', clusterId: '1' }, [0, 1, 1]],
    ['the full lock string', {}, [0, 0, 1]],
  ])
    test(`passes without ${what} only if the fence has just seen the holder`, async () => {
      await using ctdbd = await FakeCtdbd.start({});
      const { pid } = ctdbd.process;
      ctdbd.set({ flags });
      await ctdbd.until('a node is lost', () => ctdbd.state.flags[2] === 1);
      const check = new LockCheck(pid, given, { warning() {} });
      const passes = () => check.excuses(new SetupError('name-missing', ''));
      writeFileSync(join(ctdbd.base.base, 'etcd_fence.json'), '');
      assert.equal(await passes(), false);
      // The first is from before the clock was set back.
      for (const ageMs of [-60_000, 3_500, 0]) {
        await writeFenceReport(pid, { holderSeenAt: new Date(Date.now() - ageMs).toISOString() });
        assert.equal(await passes(), ageMs === 0, String(ageMs));
      }
      check.onFreeLock();
      assert.equal(await passes(), false);
    });

  test('fails after a bug of the helper', async () => {
    await using ctdbd = await FakeCtdbd.start({});
    const check = new LockCheck(ctdbd.process.pid, { directory: '/a/b/C', clusterId: '1' }, { warning() {} });
    assert.equal(await check.excuses(new SetupError('name-missing', '')), true);
    assert.equal(await check.excuses(new TypeError('bug')), false);
  });
});
