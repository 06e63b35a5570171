import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Bed } from './support/bed.ts';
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

// One election of etcd takes up to 2 s. After a longer time without a leader, a helper may fail to answer or to renew.
const OUTAGE_MS = 3_000;
const MOST_TRIES = 3;

/** Resolves when `work` is done, to the longest time meanwhile in which no member had a leader and answered. */
async function longestOutageMs({ members }, work) {
  let [lastMs, longestMs] = [performance.now(), 0];
  const note = () => {
    longestMs = Math.max(longestMs, performance.now() - lastMs);
    lastMs = performance.now();
  };
  const ask = async (member) => (await member.isHealthy()) && note();
  const asking = setInterval(() => members.forEach(ask), 250);
  await work.finally(() => clearInterval(asking));
  note();
  return longestMs;
}

void describe('CTDB 4.17 while etcd has its own troubles', () => {
  let bed;
  let ctdb;
  let leader;
  let judge;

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

  /** Waits until all nodes are OK after the lock was lost, and asserts that CTDB blamed none, except by `long-ban`. */
  const assertBack = async (t) => {
    leader = await ctdb.allOk(ctdb.nodes, { unban: true });
    await judge.assertTidy(leader);
    const banned = ctdb.nodes.filter((node) => judge.lines(LONG_BAN, [node]).length > 0);
    for (const node of banned) {
      assert.ok(judge.hasBannedItself(node), judge.lines(/lock|leader=|[Bb]anning/, [node]).join('\n'));
      t.diagnostic('long-ban: the leader has banned itself after its own broadcast');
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
  });

  afterEach(async (t) => {
    if (!t.passed) t.diagnostic(`the logs are ${await ctdb.keepLogs()}, up to ${new Date().toISOString()}`);
  });

  void it('comes back by itself when etcd has lost its majority and found it again, with nobody banned', async (t) => {
    const [first, second] = [bed.etcd.member(0), bed.etcd.member(1)];
    const fromMs = Date.now();
    await Promise.all([first.stop('SIGKILL'), second.stop('SIGKILL')]);
    const lost = await judge.awaitLine(/Cluster lock helper terminated/);
    // The lease is 9 s, of which its holder claims 7.5.
    assert.ok(lost.atMs - fromMs < 8_000, `held on for ${lost.atMs - fromMs} ms`);
    await delay(60_000);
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
    t.diagnostic(`a leader after ${Math.round(took.atMs - backMs)} ms`);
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

  void it('is asked for again in vain, and answers before CTDB’s timeout, while all members are frozen', async (t) => {
    for (const member of bed.etcd.members) member.freeze();
    await judge.awaitLine(/Cluster lock helper terminated/);
    await Promise.all(ctdb.nodes.map((node) => judge.awaitLine(/^Unable to take cluster lock/, [node])));
    for (const member of bed.etcd.members) member.thaw();
    await assertBack(t);
    for (const node of ctdb.nodes) {
      const [attempt, failed] = [/^Attempting to take/, /^Unable to take/].map(
        (pattern) => node.log.grep(pattern, judge.since(node))[0],
      );
      const tookMs = Math.round(failed.atMs - attempt.atMs);
      t.diagnostic(`node ${node.pnn} got its answer after ${tookMs} ms`);
      // A deadline of safety: after its leader timeout, CTDB 4.22 can let a node lead without the lock.
      assert.ok(tookMs < 5_000);
    }
  });

  /** The lock stays where it is. A try that fails is repeated if etcd itself was out, which says nothing of the helper. */
  const assertUnnoticed = async (t, event, member, tries = 1) => {
    judge = new Judge(ctdb);
    const key = await keyNow();
    const storm = recoverDuring(event.run({ etcd: bed.etcd, random: () => member }, event.seconds));
    const outageMs = await longestOutageMs(bed.etcd, storm);
    t.diagnostic(`try ${tries}: etcd had no leader for ${Math.round(outageMs)} ms at most`);
    try {
      assert.ok((await storm) > 0);
      assert.equal((await ctdb.allOk(ctdb.nodes, { unban: true })).pnn, leader.pnn);
      assert.equal(await keyNow(), key);
      assert.deepEqual(judge.lines(/Start election|cluster lock/i), []);
      await judge.assertTidy(leader);
      judge.assertNoComplaint();
    } catch (error) {
      if (outageMs < OUTAGE_MS || tries === MOST_TRIES) throw error;
      await assertBack(t);
      await assertUnnoticed(t, event, member, tries + 1);
    }
  };

  // The last one leaves another release of etcd behind.
  for (const name of ['member dies', 'member is frozen', 'etcd is upgraded']) {
    void it(`does not notice in a storm of recoveries: ${name}`, async (t) => {
      for (const member of name.startsWith('etcd') ? [0] : [0, 1, 2])
        await assertUnnoticed(t, eventNamed(name), member);
    });
  }
});
