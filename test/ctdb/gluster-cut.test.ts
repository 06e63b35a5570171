// GlusterFS does not fence: a client that is cut off keeps a write, and sends it when the network is back. By then the file
// can have another owner. All bricks are on another machine, where that happens in every cut.
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { brickTimeoutsFor } from '../../src/commands/check/checks/bricks.ts';
import { limitsOf } from '../../src/fence/timing.ts';
import {
  changeVolume,
  manualSettings,
  onGluster,
  serveVolume,
  settingsOf,
  WITHOUT_MOUNT,
} from './support/gluster.ts';
import { keepaliveOf } from './support/partition.ts';
import { stage } from './support/stage.ts';
import { seconds } from './support/trial.ts';

const FILES = 4;

// Gluster lets go of its lock on a file 1 s after the last write. While it holds that, no rival can write.
const IDLE_MS = 3_000;

const TIMEOUTS = [
  'server.tcp-user-timeout',
  'server.keepalive-time',
  'server.keepalive-interval',
  'network.ping-timeout',
];

// The network faults that docs/tuning.md lets the connections to the bricks outlast.
const HARMLESS_MS = { default: 10_000, fast: 1_500 };

const cutOff = ({ ctdb, network, other }) => network.cut(other, 'nodes', 'etcd', ...ctdb.storage.servers);

/**
 * Resolves to the number of files that have lost a record.
 * @param changeMs when in the cut another node makes a file
 */
async function playWaitingWrite(trial, play, test, changeMs) {
  const { other, leader } = trial;
  const plan = { node: other, address: other.address, rivalOn: leader, rests: true, asksEarly: false };
  let cutAtMs;
  const fault = async () => {
    await delay(IDLE_MS);
    await cutOff(trial);
    cutAtMs = Date.now();
  };
  const lasts = async () => {
    const { witnesses } = trial;
    const written = witnesses.pairs[0].witness.records.length;
    // The last write before the stop leaves the storage the least time to give it up.
    const writeMs = limitsOf(keepaliveOf(other) * 1_000).patienceMs - 1_500;
    // With upcalls, a brick tells the silent node of this change, and waits for its whole timeout again.
    await delay(changeMs ?? writeMs * 0.85);
    await leader.run('touch', [`/srv/files/changed-${cutAtMs}`]);
    await delay(Math.max(0, cutAtMs + writeMs - Date.now()));
    witnesses.wakeWitnesses();
    await witnesses.until('the rivals write', ({ rival }) => rival.records.length >= 5, 90_000);
    const left = witnesses.sessionsLeftOn(other).length;
    await trial.network.heal();
    const firstMs = Math.min(...witnesses.pairs.map(({ rival }) => rival.records[0].atMs));
    test.diagnostic(`a rival writes after ${seconds(firstMs - cutAtMs)}; ${left} sessions are left then`);
    // TCP's next attempt carries the old write, up to 26 s later.
    const isAnswered = ({ witness }) =>
      witness.records.length > written || witnesses.sessionsLeftOn(other).length === 0;
    await witnesses.until('no write waits any more', isAnswered, 90_000);
  };
  const plans = Array(FILES).fill(plan);
  const { outcomes } = await play({ lost: [other], plans, fault, lasts, tolerated: ['records lost'] });
  const files = outcomes.filter(({ lost }) => lost > 0).length;
  test.diagnostic(`${files} of ${FILES} files have lost a record`);
  return files;
}

/** Fails if a client gets an error. One writes throughout. The other is idle, and writes again at the end of the fault. */
async function playShortFault(trial, play, lengthMs) {
  const { other } = trial;
  const plans = [false, true].map((rests) => ({
    node: other,
    address: other.address,
    rests,
    asksEarly: false,
  }));
  const fault = async () => {
    // By default a brick probes an idle connection after 20 s. With a timeout of 20 s, one lost probe would end it.
    await delay(20_000 - lengthMs / 2);
    await cutOff(trial);
  };
  const lasts = async () => {
    await delay(lengthMs - 500);
    trial.witnesses.wakeWitnesses();
    await delay(500);
    await trial.network.heal();
    const healedAtMs = Date.now();
    const isDecided = ({ witness }) =>
      witness.endedMs !== undefined || witness.records.at(-1).sentMs > healedAtMs;
    await trial.witnesses.until('both write again', isDecided);
  };
  await play({ plans, fault, lasts });
}

for (const [version, release] of [
  [10, 'bookworm'],
  [11, 'trixie'],
])
  for (const profile of ['default', 'fast']) {
    const where = `GlusterFS ${version}, ${profile} profile`;
    stage(`on ${where}`, { ...onGluster(release, { isApart: true }), profile }, (scene) => {
      // With Gluster's own timeouts, only the fence prevents it.
      scene(`${where}, without a mount: a write that waits does not land`, async (trial, ...rest) => {
        await serveVolume(trial.ctdb, { settings: manualSettings(...TIMEOUTS), share: WITHOUT_MOUNT });
        assert.equal(await playWaitingWrite(trial, ...rest), 0);
      });

      scene(`${where}, mounted: a write that waits does not land`, async (trial, ...rest) => {
        // As at a site that follows the remedy of `check`.
        await serveVolume(trial.ctdb, { settings: manualSettings(...TIMEOUTS) });
        await changeVolume(trial.ctdb, settingsOf(profile));
        assert.equal(await playWaitingWrite(trial, ...rest), 0);
      });

      scene(`${where}, mounted: it lands with Gluster's own timeouts`, async (trial, ...rest) => {
        await serveVolume(trial.ctdb, { settings: manualSettings(...TIMEOUTS) });
        assert.notEqual(await playWaitingWrite(trial, ...rest), 0);
      });

      scene(`${where}, mounted with upcalls: a write that waits does not land`, async (trial, ...rest) => {
        const { 'server.tcp-user-timeout': timeoutS } = brickTimeoutsFor(
          keepaliveOf(trial.other) * 1_000,
          true,
        );
        const changes = ['features.cache-invalidation on', `server.tcp-user-timeout ${timeoutS}`];
        const settings = [...settingsOf(profile), ...changes.map((one) => `gluster volume set vol ${one}`)];
        await serveVolume(trial.ctdb, { settings });
        assert.equal(await playWaitingWrite(trial, ...rest, timeoutS * 1_000 - 1_200), 0);
      });

      for (const [name, share] of Object.entries({ 'without a mount': WITHOUT_MOUNT, mounted: [] }))
        scene(`${where}, ${name}: a short network fault gives no client an error`, async (trial, play) => {
          await serveVolume(trial.ctdb, { settings: settingsOf(profile), share });
          await playShortFault(trial, play, HARMLESS_MS[profile]);
        });
    });
  }
