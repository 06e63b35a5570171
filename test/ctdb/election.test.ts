// Our election does all that CTDB's own does. CTDB_LOCK=fcntl runs the control.
import assert from 'node:assert/strict';
import { connectTo } from '../support/control-contract.ts';
import { waitFor } from '../support/wait.ts';
import { Judge } from './support/judge.ts';
import { RECOVERED } from './support/log.ts';
import { sendSignal } from './support/node.ts';
import { tell } from './support/scripts.ts';
import { stage, WITHOUT_SMBD } from './support/stage.ts';
import { seconds } from './support/trial.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

const restart = (trial, node) =>
  trial.defer(async () => {
    await waitFor('CTDB has exited', () => node.processes().length === 0, { withinMs: 90_000 });
    await node.startCtdb();
  });

const DEPARTURES = {
  stopped: (trial, node) => {
    trial.defer(() => tell(node, 'continue'));
    return tell(node, 'stop');
  },
  'shut down': (trial, node) => {
    restart(trial, node);
    return node.ctdb('shutdown');
  },
  killed: (trial, node) => {
    restart(trial, node);
    sendSignal(node.ctdbd().pid, 'SIGKILL');
  },
};

/** Makes the leader no lmaster, and the owner of some records. */
async function ownRecords({ ctdb, leader }) {
  const judge = new Judge(ctdb);
  await leader.ctdb('attach', 'records.tdb');
  await leader.ctdb('setlmasterrole', 'off');
  await judge.awaitLine(RECOVERED, [leader]);
  await judge.awaitLine(/^Reenabling recoveries/, [leader]);
  for (const key of KEYS) await leader.ctdb('writekey', 'records.tdb', key, 'value');
}

for (const [version, release] of [
  ['4.17', 'bookworm'],
  ['4.22', 'trixie'],
])
  stage(`on CTDB ${version}`, { release, ...WITHOUT_SMBD }, (scene) => {
    // CTDB itself ignores such a broadcast from 4.22.4 on.
    scene('the leader leads on after the late broadcast of a former one', async (trial) => {
      const { leader, other, judge } = trial;
      using own = connectTo(leader.socketPath());
      await own.client.caughtUp(); // ctdbd delivers a message before it acts on the controls that came with it
      own.client.nameLeader(other.pnn);
      const sinceThen = () => own.heard.leaders.slice(own.heard.leaders.indexOf(other.pnn) + 1);
      await own.until(
        'three broadcasts have followed',
        () => own.heard.leaders.includes(other.pnn) && sinceThen().length >= 3,
      );
      assert.deepEqual([new Set(sinceThen()), judge.lines(/^Start election/)], [new Set([leader.pnn]), []]);
    });

    scene("no recovery waits for a leader's shutdown event that opens a database", async (trial, _, test) => {
      const { leader, other } = trial;
      await other.ctdb('attach', 'registry.tdb', 'persistent');
      // As Debian's init script of smbd does with `include = registry`, a moment after the holder has let go.
      await trial.onEvents(leader, 'shutdown', 'sleep 0.5; net conf list && touch /tmp/opened');
      await trial.untilReadyToRecover();
      await DEPARTURES['shut down'](trial, leader);
      const { atMs: fromMs } = await trial.awaitLine(/^Shutdown sequence commencing/, [leader]);
      const { atMs: frozenAtMs } = await trial.awaitLine(/^Recovery mode set to ACTIVE/, [other]);
      const { atMs } = await trial.awaitLine(RECOVERED, [other]);
      test.diagnostic(
        `recovered after ${seconds(atMs - fromMs)}, with ${seconds(atMs - frozenAtMs)} in recovery mode`,
      );
      const { status } = await leader.run('rm', ['/tmp/opened']);
      await trial.end();
      assert.equal(status, 0, 'the event has not opened the database');
    });

    for (const [way, depart] of Object.entries(DEPARTURES))
      scene(
        `the records of a leader that is no lmaster can be read when it is ${way}`,
        async (trial, _, test) => {
          const { leader, other, judge } = trial;
          await ownRecords(trial);
          const fromMs = Date.now();
          const departed = depart(trial, leader);
          await judge.awaitLine(/^Took cluster lock/, trial.others);
          const read = (key) => other.run('ctdb', ['-T', '15', 'readkey', 'records.tdb', key]);
          const statuses = (await Promise.all(KEYS.map(read))).map(({ status }) => status);
          const afterMs = Date.now() - fromMs;
          test.diagnostic(
            `${statuses.filter((status) => status === 0).length} of ${KEYS.length} read after ${seconds(afterMs)}`,
          );
          await departed;
          if (way === 'stopped') await leader.ctdb('setlmasterrole', 'on');
          await trial.end();
          assert.deepEqual(new Set(statuses), new Set([0]));
          if (process.env['CTDB_LOCK'] !== 'fcntl') assert.equal(await judge.leaderTimeouts(), 0);
        },
      );
  });
