// Cuts and hangs in which clients reach every node: one side has to stop before the other grants its files.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { readNodeState } from '../../src/ctdb/tool/node-state.ts';
import { spawnTied } from '../support/processes.ts';
import { waitFor, within } from '../support/wait.ts';
import { followerIsCutOff, halfCut, leaderIsCutOff, stopsOf } from './support/scripts.ts';
import { sendSignal } from './support/node.ts';
import { stage } from './support/stage.ts';
import { BANNED, GIVEN_UP, RECOVERED } from './support/log.ts';

const fenceStateOf = (node) =>
  readNodeState(async (command, args) => {
    const { status, ...output } = await node.run(command, args);
    return { kind: 'exited', code: status, ...output };
  });

/** Resolves 3 s after so many bans in a row, each as long as the node's first, would have expired. */
async function outlastBans(trial, node, count) {
  const { atMs, text } = await trial.awaitLine(BANNED, [node]);
  await delay(Math.max(0, atMs + (count * Number(/\d+/.exec(text)) + 3) * 1_000 - Date.now()));
}

stage('no acknowledged write is lost', {}, (scene) => {
  scene('a follower loses the nodes', async (trial, play) => {
    await play(followerIsCutOff(trial, 'nodes'));
    assert.deepEqual(stopsOf(trial), [[trial.other.pnn, 'fence-other-side']]);
  });

  scene.long('a follower loses the nodes and etcd', async (trial, play) => {
    await play(followerIsCutOff(trial, 'nodes', 'etcd'));
    assert.deepEqual(stopsOf(trial), [[trial.other.pnn, 'fence-no-etcd']]);
  });

  scene.long('the cut ends 1 s after the follower was given up', (trial, play) =>
    play({
      ...followerIsCutOff(trial, 'nodes'),
      lasts: () => trial.awaitLine(GIVEN_UP, [trial.leader]).then(() => delay(1_000)),
    }),
  );

  scene.long("the leader's ctdbd hangs, and wakes", async (trial, play) => {
    const { leader } = trial;
    await play({ lost: [leader], fault: () => trial.hang(leader.ctdbd()) });
    assert.equal(trial.judge.lines(/\[lost-ctdbd\]$/).length, 1);
  });

  scene("the fence is killed once, and the leader's ctdbd hangs later", async (trial, play) => {
    const { leader } = trial;
    const [killed] = leader.fences();
    sendSignal(killed.pid, 'SIGKILL');
    await waitFor('another fence runs', () => leader.fences().some(({ pid }) => pid !== killed.pid));
    await play({ lost: [leader], fault: () => trial.hang(leader.ctdbd()), tolerated: ['fence failed'] });
    assert.deepEqual(stopsOf(trial), [[leader.pnn, 'fence-ctdbd']]);
  });

  scene.long('a record is locked during the ban', async (trial, play) => {
    const { ctdb, other, network } = trial;
    const fault = async () => {
      await copyFile(
        new URL('./support/lock-record.py', import.meta.url),
        join(ctdb.shared, 'lock-record.py'),
      );
      const args = ['/shared/lock-record.py', `/var/lib/ctdb/volatile/locking.tdb.${other.pnn}`];
      const locker = spawnTied('nsenter', other.entry('python3', args), {
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      await within('the record is locked', 20_000, once(locker.stdout, 'data'));
      const { pid } = other
        .processes()
        .find(({ command }) => command.startsWith('python3 /shared/lock-record.py'));
      trial.defer(() => sendSignal(pid, 'SIGTERM'));
      await network.cut(other, 'nodes');
    };
    const lasts = async () => {
      await trial.untilTakenOver([other]);
      await outlastBans(trial, other, 1);
    };
    await play({ lost: [other], fault, lasts });
  });

  scene.long('a node that may not lead is cut off', async (trial, play) => {
    await trial.other.ctdb('setleaderrole', 'off');
    trial.defer(() => trial.other.ctdb('setleaderrole', 'on'));
    await play(followerIsCutOff(trial, 'nodes'));
  });

  scene.long('two followers lose each other, and both reach the leader', async (trial, play) => {
    await play(halfCut(trial, trial.other, trial.third));
    assert.deepEqual(
      stopsOf(trial).map(([, id]) => id),
      ['fence-half-cut'],
    );
  });

  scene('the leader loses the nodes and etcd, and stays stopped', async (trial, play) => {
    const { leader, other } = trial;
    const lasts = async () => {
      await trial.untilTakenOver([leader]);
      // The fence renews its ban while the cause lasts.
      await outlastBans(trial, leader, 3);
      assert.deepEqual([await fenceStateOf(leader), await fenceStateOf(other)], ['banned', 'serving']);
    };
    await play({ ...leaderIsCutOff(trial), lasts });
    assert.deepEqual(stopsOf(trial), [[leader.pnn, 'fence-no-etcd']]);
  });

  scene.long('the leader loses the nodes and keeps etcd', async (trial, play) => {
    const { leader, others, network } = trial;
    await play({ lost: others, fault: () => network.cut(leader, 'nodes') });
    assert.deepEqual(
      stopsOf(trial),
      others.map(({ pnn }) => [pnn, 'fence-other-side']),
    );
  });

  scene.long('one way: a follower hears nobody', (trial, play) => {
    const { ctdb, other, network } = trial;
    return play({ lost: [other], fault: () => network.deafen(other, ctdb.others(other)) });
  });

  scene.long('one way: the leader does not hear a follower', (trial, play) => {
    const { leader, other, network } = trial;
    return play({ lost: [other], fault: () => network.deafen(leader, [other]) });
  });

  // The leader keeps the lock and recovers alone, so the others stop. Then it loses the lock, and one of them has to lead.
  for (const [name, loseLock, line] of [
    ['the watchdog kills its holder', 'SIGSTOP', 'lost-watchdog'],
    ['its holder gets SIGKILL', 'SIGKILL', 'lost-killed'],
    ['it may not lead any more'],
  ])
    scene.long(`a lone leader stops when ${name}`, async (trial, play) => {
      const { ctdb, leader, other, network } = trial;
      const fault = async () => {
        await network.cut(leader, 'nodes');
        await trial.awaitLine(RECOVERED, [leader]);
        if (loseLock === undefined) {
          trial.defer(() => leader.ctdb('setleaderrole', 'on'));
          return leader.ctdb('setleaderrole', 'off');
        }
        await network.cut(leader, 'etcd');
        sendSignal(leader.holder().pid, loseLock);
      };
      await play({ lost: [leader], mayStop: ctdb.nodes, plans: trial.plansOf(leader, other), fault });
      if (line !== undefined) assert.equal(trial.judge.lines(new RegExp(`\\[${line}\\]$`)).length, 1);
    });
});

stage(
  'with lock_ttl = 30, no acknowledged write is lost',
  { settings: { lock_ttl: 30, refresh: 1 } },
  (scene) => scene.long('the leader loses the nodes and etcd', (trial, play) => play(leaderIsCutOff(trial))),
);
