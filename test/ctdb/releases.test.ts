import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { isAtLeast } from '../../src/commands/check/etcd-bugs.ts';
import { ADDED_RELEASES, DEFAULT_RELEASE, etcdVersion } from '../support/etcd-programs.ts';
import { waitFor } from '../support/wait.ts';
import { startEtcd } from './support/bed.ts';
import { CtdbCluster, LOCK_DIRECTORY } from './support/cluster.ts';
import { eventNamed } from './support/events.ts';
import { CTDB_COMPLAINTS, Judge } from './support/judge.ts';
import { BANNED, LEADER_TIMEOUT } from './support/log.ts';
import { CTDB_RELEASES, sendSignal } from './support/node.ts';
import { forceRecoveries, tellRecoveries } from './support/recoveries.ts';
import { Scene } from './support/scene.ts';

const RECOVERIES = 20;

// Debian's testing moves on to later ones.
const OLDEST = { trixie: '4.22', forky: '4.25' };

// Each on the etcd of the other tests, and the later one on every etcd that was added to Debian's.
const PAIRS = [
  { release: 'trixie', etcd: DEFAULT_RELEASE },
  ...[DEFAULT_RELEASE, ...ADDED_RELEASES].map((etcd) => ({ release: 'forky', etcd })),
];

for (const release of CTDB_RELEASES)
  void it(`the ctdbd of ${release} has each line whose absence the tests assert`, () => {
    const program = new URL(`../../.cache/ctdb/${release}/usr/sbin/ctdbd`, import.meta.url);
    const texts = readFileSync(program, 'latin1').split('\0');
    const patterns = [...CTDB_COMPLAINTS, BANNED, LEADER_TIMEOUT, /^Start election/, /^Freeze db/];
    assert.deepEqual(
      patterns.filter((pattern) => !texts.some((text) => pattern.test(text))),
      [],
    );
  });

void it('CTDB 4.13 elects one leader by the lock, and one again when its helper is killed', async () => {
  await using etcd = await startEtcd();
  await using ctdb = await CtdbCluster.start({ etcd, release: 'bullseye' });
  const leader = await ctdb.allOk();
  assert.match(await leader.ctdb('version'), /4\.13/);
  await new Judge(ctdb).assertTidy(leader);
  const held = async () => (await etcd.keys(LOCK_DIRECTORY))[0]?.key;
  const first = await held();
  sendSignal(leader.holder().pid, 'SIGKILL');
  await waitFor('another helper holds', async () => ![undefined, first].includes(await held()));
  await new Judge(ctdb).assertTidy(await ctdb.allOk());
});

for (const { release, etcd } of PAIRS) {
  const name = `the CTDB of ${release} starts, recovers, stops and crashes with its lock in etcd ${etcdVersion(etcd)}`;
  void it(name, async (test) => {
    await using scene = await Scene.make({ release, etcdRelease: etcd });
    const { ctdb } = scene;
    const leader = await ctdb.allOk();
    const version = (await leader.ctdb('version')).trim();
    test.diagnostic(`CTDB ${version}`);
    assert.ok(isAtLeast(version, OLDEST[release]), version);
    let judge = new Judge(ctdb);

    test.diagnostic(tellRecoveries(await forceRecoveries(ctdb, RECOVERIES), judge));
    assert.equal(await ctdb.allOk(), leader);
    await judge.assertTidy(leader);
    judge.assertNoComplaint();
    assert.deepEqual(judge.lines(/Start election|cluster lock/i), []);

    for (const [event, fewest, most] of [
      ['leader is stopped', 0, 1],
      ['helper gets SIGKILL', 0, 0],
      // Its lease outlasts CTDB's first leader timeout.
      ['leader dies', 1, 3],
    ]) {
      judge = new Judge(ctdb);
      const { leaderS } = await scene.play(eventNamed(event));
      const waited = await judge.leaderTimeouts();
      test.diagnostic(`${event}: a leader after ${leaderS?.toFixed(1)} s and ${waited} timeouts`);
      assert.ok(fewest <= waited && waited <= most, event);
      await judge.assertTidy(await ctdb.allOk());
      judge.assertNoComplaint();
    }
    assert.deepEqual(scene.doubleClaims(), []);
  });
}
