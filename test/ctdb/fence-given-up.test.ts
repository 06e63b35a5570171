// Other ways than a silent keepalive in which CTDB stops counting a node, and what the fence needs to be ahead of them.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { STEP_MS } from '../../src/fence/timing.ts';
import { waitFor } from '../support/wait.ts';
import { optionsOf } from './support/bed.ts';
import { BANNED, GIVEN_UP, RECOVERED } from './support/log.ts';
import { sendSignal } from './support/node.ts';
import {
  briefResets,
  followerIsCutOff,
  halfCut,
  oversleeps,
  pausedAndCutOff,
  windowMsOf,
} from './support/scripts.ts';
import { stage } from './support/stage.ts';
import { seconds } from './support/trial.ts';

const TOOK = /^Took cluster lock/;

const LONGEST_WINDOW_MS = 5_000;

/** No fence can be ahead of such a fault, so the scene only bounds the time for which both sides serve. */
async function playWindow(play, test, script) {
  const windowMs = windowMsOf(
    await play({ ...script, tolerated: ['granted twice', 'records lost'] }),
    script,
  );
  test.diagnostic(`both sides served for ${seconds(windowMs)}`);
  assert.ok(windowMs < LONGEST_WINDOW_MS);
}

/**
 * CTDB dials each node once a second, so the follower can be back at the leader one attempt before it is at the third node.
 * That is a half cut, and only then may the third node stop too (docs/design/rare-cases.md).
 */
function followerIsReset(trial, test) {
  const { leader, other, third } = trial;
  const script = briefResets(trial, other);
  const mayStop = [other];
  const backAtMs = async (node) =>
    (await trial.awaitLine(new RegExp(`connected to ${other.address}:`), [node])).atMs;
  const lasts = async () => {
    await script.lasts();
    const halfCutMs = (await backAtMs(third)) - (await backAtMs(leader));
    test.diagnostic(`it is back at the third node ${Math.round(halfCutMs)} ms after the leader`);
    if (halfCutMs >= STEP_MS) mayStop.push(third);
  };
  return { ...script, mayStop, lasts };
}

/** Frees the lock. Until the fault ends, none of `nodes` may take it. */
async function forbidToLead(trial, nodes) {
  const setRole = (role) => Promise.all(nodes.map((node) => node.ctdb('setleaderrole', role)));
  trial.defer(() => setRole('on'));
  await setRole('off');
  await trial.awaitLine(/^Releasing cluster lock/, [trial.leader]);
}

/** A follower is cut off and given up. Then the lock becomes free, and only that node may take it. */
function lostNodeTakesLock(trial, whenFree) {
  const { ctdb, leader, other, third, network } = trial;
  const fault = async () => {
    await network.cut(other, 'nodes');
    await trial.awaitLine(BANNED, [other]);
    await trial.awaitLine(RECOVERED, [leader]);
    await forbidToLead(trial, [third, leader]);
    await whenFree?.();
  };
  return { lost: [third], mayStop: ctdb.nodes, plans: trial.plansOf(third, other).slice(0, 1), fault };
}

/** Moves each node's address to another device. The kernel goes on answering for it on eth0. */
const addressesOn = (device) => async (ctdb) => {
  for (const node of ctdb.nodes) {
    await node.ip('link', 'add', 'dead', 'up', 'type', 'veth', 'peer', 'name', 'unplugged');
    await node.ip('address', 'flush', 'dev', 'eth0');
    await node.ip('address', 'add', `${node.address}/32`, 'dev', device);
    await node.ip('address', 'add', `${node.address.replace(/\d+$/, 60 + node.pnn)}/16`, 'dev', 'eth0');
  }
};

for (const [where, device] of [
  ['lo', 'lo'],
  ['a link without carrier', 'dead'],
])
  stage(`with the private addresses on ${where}`, { prepare: addressesOn(device) }, (scene) =>
    scene('the others stop for a holder that they have given up', (trial, play) =>
      play(lostNodeTakesLock(trial)),
    ),
  );

stage('with the fast profile', {}, (scene) => {
  scene('resets for 0.7 s end the sessions of a follower', (trial, play, test) =>
    playWindow(play, test, followerIsReset(trial, test)),
  );

  scene("resets for 0.7 s at the leader end one side's sessions", (trial, play, test) =>
    playWindow(play, test, { ...briefResets(trial, trial.leader), mayStop: trial.ctdb.nodes }),
  );

  scene('a follower that wakes after it was given up stops at once', (trial, play, test) =>
    playWindow(play, test, oversleeps(trial, trial.other)),
  );

  scene(
    'a fence that is restarted during a stop puts off the recovery of its node',
    async (trial, play, test) => {
      const { other } = trial;
      const restartFence = async () => {
        // Without a holder the stop has no cause any more, so a new fence does not begin it anew.
        await delay(2_000);
        sendSignal(other.fences()[0].pid, 'SIGKILL');
      };
      await play({ ...lostNodeTakesLock(trial, restartFence), tolerated: ['fence failed'] });
      const [took, recovered] = [
        await trial.awaitLine(TOOK, [other]),
        await trial.awaitLine(RECOVERED, [other]),
      ];
      test.diagnostic(`it recovered ${seconds(recovered.atMs - took.atMs)} after it took the lock`);
      assert.ok(recovered.atMs - took.atMs > 4_000);
    },
  );

  scene(
    'a starting node that the others do not list leaves a free lock to them',
    async (trial, play, test) => {
      const { ctdb, network } = trial;
      const stranger = await ctdb.bootStranger();
      const attempts = () => stranger.log.grep(/^(Took|Unable to take) cluster lock/);
      const untilAttempt = (count) =>
        waitFor('it asks for the lock', () => attempts().length > count, { withinMs: 60_000, everyMs: 100 });
      const fault = async () => {
        // If the others refused it, it would connect again 600 times a second.
        await network.cut(stranger, ...ctdb.nodes);
        await stranger.startCtdb();
        await untilAttempt(0);
        await forbidToLead(trial, ctdb.nodes);
      };
      const lasts = async () => {
        await untilAttempt(attempts().length);
        stranger.killEverything();
      };
      await play({ fault, lasts, plans: ctdb.nodes.flatMap((node) => trial.plansOf(node)) });
      for (const { text } of stranger.log.grep(/\[take-/).slice(-1)) test.diagnostic(text);
      assert.deepEqual(stranger.log.grep(TOOK), []);
    },
  );
});

stage('with the default profile', { profile: 'default' }, (scene) => {
  scene('a follower wakes from a pause of 18 s, and its network stays away', (trial, play) =>
    play(pausedAndCutOff(trial, trial.other, () => delay(18_000))),
  );
});

for (const settings of [
  { tcp_retries2: 5 },
  { tcp_rto_max_ms: 1_000 },
  { tcp_keepalive_time: 5, tcp_keepalive_intvl: 1, tcp_keepalive_probes: 5 },
]) {
  const entries = Object.entries(settings);
  // tcp_rto_max_ms came with Linux 6.15.
  const [lacking] = entries.find(([name]) => !existsSync(`/proc/sys/net/ipv4/${name}`)) ?? [];
  if (lacking !== undefined) {
    void it(`with ${lacking}`, { skip: 'this kernel lacks the setting' });
    continue;
  }
  const prepare = async (ctdb) => {
    for (const node of ctdb.nodes)
      for (const [name, value] of entries) await node.sysctl(`ipv4.${name}`, value);
  };
  stage(
    `with ${entries.map((entry) => entry.join(' = ')).join(', ')}`,
    { profile: 'default', prepare },
    (scene) =>
      scene('a follower stops before the kernel ends its connections', async (trial, play, test) => {
        await play(followerIsCutOff(trial, 'nodes'));
        // A late stop loses records only if the recovery is quicker, so the order is judged too.
        const aheadMs = (await trial.awaitLine(GIVEN_UP)).atMs - trial.stops()[0].atMs;
        test.diagnostic(`it stops ${Math.round(aheadMs)} ms before the first node is given up`);
        assert.ok(aheadMs > 0);
      }),
  );
}

stage(
  'with ControlTimeout = 15',
  { profile: 'default', tunables: { ...optionsOf('default').tunables, ControlTimeout: 15 } },
  (scene) =>
    scene('one of two followers stops before smbd takes its processes for dead', (trial, play) => {
      const script = halfCut(trial, trial.other, trial.third);
      const lasts = async () => {
        await delay(17_000);
        trial.witnesses.wakeWitnesses();
        await script.lasts();
      };
      return play({ ...script, lasts });
    }),
);
