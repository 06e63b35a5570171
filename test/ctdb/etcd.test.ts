import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Bed, SHORT } from './support/bed.ts';
import { LOCK_DIRECTORY } from './support/cluster.ts';
import { eventNamed } from './support/events.ts';
import { Judge } from './support/judge.ts';
import { LONG_BAN } from './support/log.ts';

// Takes CTDB to recovery while etcd is silent: that the lock is lost, asked for in vain, and looked for again.
const EXPECTED_IN_SILENCE = [
  /High RECLOCK latency/,
  /Unable to take cluster lock - unknown error/,
  /Unable to take cluster lock - timeout/,
  /Time out getting recovery lock/,
  /Unexpected error when testing recovery lock/,
  // Nobody holds it any more, and etcd answers again: true.
  /able to take recovery lock/,
  /Took recovery lock from daemon/,
];

void describe('CTDB 4.17 while etcd has its own troubles', () => {
  let bed;
  let ctdb;
  let leader;
  let judge;
  let key;

  const keyNow = async () => (await bed.etcd.keys(LOCK_DIRECTORY))[0]?.key;

  /** Forces recoveries one after the other until `work` is done; resolves to how many. */
  const recoverDuring = async (work) => {
    const ended = new AbortController();
    const finished = work.finally(() => {
      ended.abort();
    });
    let recoveries = 0;
    while (!ended.signal.aborted) {
      const { status } = await ctdb
        .node(recoveries % 3)
        .run('/usr/bin/ctdb', ['-T', '20', 'recover'], 30_000);
      if (status === 0) recoveries += 1;
    }
    await finished;
    return recoveries;
  };

  /**
   * Waits until all nodes are OK after the lock was lost, and asserts that none was banned.
   *
   * Known failure, `long-ban` in docs/limits.md: the leader can read its own last broadcast after it has lost the lock. It then
   * begins a recovery, and bans itself (samba, `leader_handler` and `do_recovery` in ctdb/server/ctdb_recoverd.c).
   */
  const assertBack = async (t) => {
    leader = await ctdb.allOk(ctdb.nodes, { unban: true });
    await judge.assertTidy(leader);
    const banned = ctdb.nodes.filter((node) => judge.lines(LONG_BAN, [node]).length > 0);
    for (const node of banned) {
      const lines = judge.lines(/leader=|lock helper terminated|lock not held|banning credits/, [node]);
      assert.match(lines.join('\n'), new RegExp(`broadcast, leader=${node.pnn}\n.*lock not held`));
      t.diagnostic('known failure: the leader has banned itself after its own broadcast');
    }
    const ownBans = banned.map(({ pnn }) => new RegExp(`^node ${pnn}: Banning node ${pnn} `));
    judge.assertNoComplaint(...EXPECTED_IN_SILENCE, ...ownBans);
  };

  before(async () => {
    bed = await Bed.make();
    ctdb = bed.ctdb;
    for (const node of ctdb.nodes) await node.ctdb('setvar', 'RerecoveryTimeout', '1');
  });

  after(async () => {
    await bed[Symbol.asyncDispose]();
  });

  beforeEach(async () => {
    leader = await ctdb.allOk();
    judge = new Judge(ctdb);
    key = await keyNow();
  });

  void it('comes back by itself when etcd has lost its majority and found it again, with nobody banned', async (t) => {
    const [first, second] = [bed.etcd.member(0), bed.etcd.member(1)];
    const fromMs = Date.now();
    await Promise.all([first.stop('SIGKILL'), second.stop('SIGKILL')]);
    const lost = await judge.awaitLine(/Cluster lock helper terminated/);
    // The lease is 9 s, of which its holder claims 7.5.
    assert.ok(lost.atMs - fromMs < 8_000, `held on for ${lost.atMs - fromMs} ms`);
    await delay(SHORT ? 15_000 : 60_000);
    assert.deepEqual(judge.lines(/Took cluster lock/), []);
    // docs/when-it-fails.md: what opens a database waits until a node leads again.
    const open = () =>
      leader.run('/usr/bin/ctdb', ['-T', '4', 'attach', 'outage.tdb'], 10_000).then(({ status }) => status);
    assert.notEqual(await open(), 0);
    assert.notDeepEqual(judge.lines(/outage\.tdb deferred .* in recovery mode/), []);
    assert.deepEqual(judge.lines(/Freeze db/), [], 'an open database is not frozen');
    first.start();
    second.start();
    const backMs = Date.now();
    const took = await judge.awaitLine(/Took cluster lock/);
    assert.ok(took.atMs - backMs < 20_000, `leader after ${took.atMs - backMs} ms`);
    await assertBack(t);
    assert.equal(await open(), 0);
  });

  void it('bans nobody when the majority is lost in the middle of recoveries', async (t) => {
    for (const outageMs of [2_000, 6_000, 30_000]) {
      judge = new Judge(ctdb);
      const [first, second] = [bed.etcd.member(1), bed.etcd.member(2)];
      const outage = async () => {
        await delay(1_500);
        await Promise.all([first.stop('SIGKILL'), second.stop('SIGKILL')]);
        await delay(outageMs);
        first.start();
        second.start();
        await Promise.all([first.healthy(), second.healthy()]);
      };
      await recoverDuring(outage());
      await assertBack(t);
    }
  });

  void it('is asked for again in vain, and quickly, while all members are frozen', async (t) => {
    for (const member of bed.etcd.members) member.freeze();
    await judge.awaitLine(/Cluster lock helper terminated/);
    await judge.awaitLine(/Unable to take cluster lock/);
    for (const member of bed.etcd.members) member.thaw();
    await assertBack(t);
    for (const node of ctdb.nodes) {
      const [attempt, failed] = [/^Attempting to take/, /^Unable to take/].map(
        (pattern) => node.log.grep(pattern, judge.since(node))[0],
      );
      if (attempt !== undefined && failed !== undefined && failed.atMs > attempt.atMs)
        assert.ok(failed.atMs - attempt.atMs < 4_000, `answered after ${failed.atMs - attempt.atMs} ms`);
    }
  });

  // The last one leaves another release of etcd behind.
  for (const name of ['member dies', 'member is frozen', 'etcd is upgraded']) {
    void it(`does not notice in a storm of recoveries: ${name}`, async () => {
      for (const member of SHORT || name.startsWith('etcd') ? [0] : [0, 1, 2]) {
        const event = eventNamed(name);
        const recoveries = await recoverDuring(
          event.run({ etcd: bed.etcd, random: () => member }, event.seconds),
        );
        assert.ok(recoveries > 0);
      }
      assert.equal(await ctdb.allOk(), leader);
      assert.equal(await keyNow(), key);
      assert.deepEqual(judge.lines(/Start election|cluster lock/i), []);
      await judge.assertTidy(leader);
      judge.assertNoComplaint();
    });
  }
});
