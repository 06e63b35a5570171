// Faults that leave a quorum reachable, and so must not cost the lock. `npm run faults:transport -- --cases` runs them at
// full length.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { slowDown } from '../fault/link.ts';
import { Bed, QUICK } from '../fault/transport/bed.ts';
import { FAULTS } from '../fault/transport/faults.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { addLogins, counterOf } from '../support/live-cluster.ts';
import { assertWithin } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';

const IS_FULL = process.env['FULL_LENGTH'] !== undefined;

/** Resolves to the index of the member that has the holder's watch, which is the one that it renews through. */
function memberInUse({ cluster }) {
  const watchersOf = (member) => counterOf({ members: [member] }, 'etcd_debugging_mvcc_watcher_total');
  return waitFor('the watch is open', async () => {
    const index = (await Promise.all(cluster.members.map(watchersOf))).indexOf(1);
    return index >= 0 && index;
  });
}

/** Processor time of the holder in one minute, in milliseconds. */
async function processorMs(bed) {
  const tasks = `/proc/${bed.holder.pid}/task`;
  const readNs = () =>
    readdirSync(tasks).reduce(
      (sum, id) => sum + parseInt(readFileSync(`${tasks}/${id}/schedstat`, 'latin1')),
      0,
    );
  await bed.holdFor(15_000);
  const beforeNs = readNs();
  await bed.holdFor(60_000);
  return Math.round((readNs() - beforeNs) / 1e6);
}

void describe(
  'with a quorum in reach',
  { concurrency: 3, skip: process.getuid() !== 0 && 'needs root' },
  () => {
    test("the lock is kept while the members' machines reboot in turn [real time]", async () => {
      await using bed = await Bed.make();
      await bed.hold(IS_FULL ? {} : QUICK);
      const first = await memberInUse(bed);
      for (const [turn, outageMs] of [70_000, 40_000, 40_000].entries()) {
        await bed.renewed(); // so that the next renewal meets the refusal, and none is under way
        const heal = await FAULTS.reboot(bed, (first + turn) % 3);
        await bed.holdFor(IS_FULL ? outageMs : 500);
        await bed.renewed();
        await heal();
      }
    });

    test('the lock is kept behind a load balancer when the member in use loses its peers [real time]', async () => {
      await using bed = await Bed.make();
      const { cluster } = bed;
      // The member knows that it has no raft leader before the next renewal, which so meets refusals and no silence.
      await bed.hold({ hosts: (await bed.relayTo(cluster.members)).endpoint, lock_ttl: 12, refresh: 4 });
      await FAULTS.noLeader(bed, await memberInUse(bed));
      await bed.renewed();
    });

    test('a longer lock_ttl keeps the lock when each round trip to the raft leader takes 0.6 s [real time]', async () => {
      await using bed = await Bed.make();
      await bed.hold({ lock_ttl: 30 });
      const leader = bed.hosts[await bed.cluster.leaderIndex()];
      bed.defer(await slowDown(bed.network, leader, { delayMs: 300, jitterMs: 0, loss: 0 }));
      await bed.renewed();
      if (IS_FULL) await bed.holdFor(60_000);
    });

    test('the only endpoint works again after a damaged TLS record', async () => {
      await using bed = await Bed.make({ members: 1, tls: true });
      await bed.hold(QUICK);
      for (const damage of [FAULTS.damageResponse, FAULTS.damageRequest]) {
        await bed.renewed();
        damage(bed, 0);
        await bed.renewed();
        assert.equal(bed.relays[0].damageFrom, undefined);
      }
    });

    test('with dial_timeout, the dials stop when a frozen member is back [real time]', async () => {
      await using bed = await Bed.make({ members: 1 });
      await bed.hold({ lock_ttl: 30, refresh: 0.2, read_timeout: 0.5, dial_timeout: 1 });
      const thaw = FAULTS.freeze(bed, 0);
      await bed.holdFor(IS_FULL ? 8_000 : 2_000);
      await thaw();
      await bed.renewed();
      assert.ok((await bed.dialsIn(IS_FULL ? 20_000 : 2_000)) <= 1);
      assert.equal(bed.sockets().length, 1);
    });

    for (const fault of ['refuse', 'drop']) {
      test(`a dead member (${fault}) costs two sockets and a dial a second at most [real time]`, async (context) => {
        await using bed = await Bed.make({ tls: true });
        await FAULTS[fault](bed, 0);
        await bed.hold();
        const dials = await bed.dialsIn(6_000);
        assert.ok(dials <= 6, `${dials} dials`);
        if (!IS_FULL) return;
        await using healthy = await Bed.make({ tls: true });
        await healthy.hold();
        const [deadMs, healthyMs] = await Promise.all([bed, healthy].map(processorMs));
        context.diagnostic(`processor time: ${deadMs} ms a minute, ${healthyMs} ms with all members`);
        assertWithin(2 * healthyMs, deadMs);
      });
    }

    test('the lock is taken when only the first member rejects the authentication', async () => {
      const memberArgs = (index, { ca }) =>
        index === 0 ? [] : [`--trusted-ca-file=${ca.certFile}`, '--client-cert-auth'];
      await using bed = await Bed.make({ tls: true, memberArgs });
      await addLogins(bed.cluster, { endpoints: bed.cluster.member(0).endpoint });
      const { certFile, keyFile } = await bed.ca.issue({ commonName: 'samba' });
      for (const relay of bed.relays.slice(1)) relay.delayMs = 50; // so that the rejection comes first
      await bed.hold({ ...QUICK, cert: certFile, key: keyFile });
      await bed.renewed();
      await bed.holder.release();
      await assert.rejects(
        bed.hold({ hosts: bed.relays[0].endpoint, cert: certFile, key: keyFile }),
        /\[auth-no-cn\]/,
      );
    });

    for (const [what, members, breakWatch] of [
      ['after a compaction', 1, (relay) => relay.reset()],
      ['because its member is gone', 3, (relay) => relay.refuse()],
    ]) {
      test(`a deletion is seen long before the next renewal when the watch has broken ${what}`, async () => {
        await using bed = await Bed.make({ members });
        const holder = await bed.hold({ lock_ttl: 300, refresh: 200 });
        const relay = bed.relays[await memberInUse(bed)];
        for (const command of ['put a 1', 'put a 2', 'compact 4'])
          await bed.cluster.etcdctl(command.split(' '));
        breakWatch(relay);
        await bed.holdFor(1_000);
        await bed.cluster.etcdctl(['del', '--prefix', '/_locks/']);
        await holder.endOfFile();
        assert.equal((await holder.exited()).status, 4);
      });
    }

    for (const tls of [false, true]) {
      test(`the watch does not delay a restart of the only endpoint${tls ? ', with TLS' : ''} [real time]`, async () => {
        await using bed = await Bed.make({ members: 1, release: LATEST_RELEASE, tls });
        await bed.hold({ hosts: bed.cluster.hosts, ...(!IS_FULL && QUICK) });
        for (let round = 0; round < (IS_FULL ? 8 : 1); round += 1) {
          await memberInUse(bed);
          const startMs = performance.now();
          const start = await FAULTS.restart(bed, 0);
          // etcd would wait 7 s for a stream that stays open.
          assertWithin(7_000, performance.now() - startMs);
          await start();
          await bed.renewed();
        }
      });
    }
  },
);
