// The fence does no harm: the faulty node stops, healthy ones go on, and it removes only what CTDB puts back.
import assert from 'node:assert/strict';
import { appendFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../support/wait.ts';
import { GIVEN_UP } from './support/log.ts';
import { followerIsCutOff, stopsOf, stunned } from './support/scripts.ts';
import { stage } from './support/stage.ts';
import { seconds } from './support/trial.ts';

const ctdbdHangs = (trial, node) => ({ lost: [node], fault: () => trial.hang(node.ctdbd()) });

/** The node's storage is gone until the fault ends, or the resolved function is called. */
const sicken = (trial, node) => trial.onEvents(node, 'monitor', 'exit 1');

const UNHEALTHY_LEADER = 'an unhealthy leader loses the nodes but not etcd, and no healthy node stops';

async function unhealthyLeaderIsCutOff(trial, play, test) {
  const { leader, other, others, network } = trial;
  let cutAtMs;
  const fault = async () => {
    await sicken(trial, leader);
    await trial.awaitLine(/^monitor event failed/, [leader]);
    const hasNone = async () => (await leader.publicAddresses()).length === 0;
    await waitFor('the leader has lost its public addresses', hasNone, { withinMs: 60_000, everyMs: 250 });
    cutAtMs = Date.now();
    await network.cut(leader, 'nodes');
  };
  const plans = [trial.plansOf(leader, other)[0], ...others.map((node) => trial.plansOf(node)[0])];
  const { outcomes } = await play({ lost: [leader], plans, fault });
  assert.deepEqual(stopsOf(trial)[0], [leader.pnn, 'fence-unhealthy']);
  const refusals = trial.judge.lines(/\[take-inactive]$/, [leader]).length;
  const afterMs = outcomes[0].rival.grantedMs - cutAtMs;
  test.diagnostic(`its file is granted ${seconds(afterMs)} after the cut; ${refusals} helpers left the lock`);
}

stage('on CTDB 4.22', { release: 'trixie' }, (scene) => scene(UNHEALTHY_LEADER, unhealthyLeaderIsCutOff));

stage('with the default profile', { profile: 'default' }, (scene) => {
  scene(UNHEALTHY_LEADER, unhealthyLeaderIsCutOff);

  for (const lengthS of [19, 22])
    scene(`a follower is stunned for ${lengthS} s, and no other node stops`, (trial, play) =>
      play({
        ...stunned(trial, trial.other),
        lasts: () =>
          delay(lengthS * 1_000)
            .then(() => trial.end())
            .then(() => delay(12_000)),
      }),
    );
});

stage('with the fast profile', {}, (scene) => {
  scene(UNHEALTHY_LEADER, unhealthyLeaderIsCutOff);

  // Until its monitor event has failed, it is a healthy holder, for which the others have to stop.
  scene(
    'a leader loses the nodes and then its storage, and the healthy nodes come back',
    async (trial, play, test) => {
      const { ctdb, leader, other, network } = trial;
      const fault = () => network.cut(leader, 'nodes').then(() => sicken(trial, leader));
      const { outcomes, fromMs } = await play({
        lost: [leader],
        mayStop: ctdb.nodes,
        plans: trial.plansOf(leader, other),
        fault,
      });
      const afterMs = Math.max(...outcomes.map(({ rival }) => rival.grantedMs)) - fromMs;
      test.diagnostic(`a healthy node serves after ${seconds(afterMs)}`);
    },
  );

  scene('a lone survivor that was unhealthy comes back', async (trial, play, test) => {
    const { ctdb, leader, other, others } = trial;
    let cure;
    const fault = async () => {
      cure = await sicken(trial, leader);
      await Promise.all(others.map((node) => trial.powerOff(node)));
    };
    const lasts = async () => {
      await trial.awaitLine(/^monitor event failed/, [leader]);
      await trial.awaitLine(GIVEN_UP, [leader]);
      await delay(10_000);
      await cure();
      const fromMs = Date.now();
      await ctdb.allOk([leader]);
      test.diagnostic(`it is OK ${seconds(Date.now() - fromMs)} after its storage came back`);
      await trial.untilTakenOver(others);
    };
    await play({ lost: others, mayStop: ctdb.nodes, plans: trial.plansOf(other, leader), fault, lasts });
  });

  scene(
    "ctdbd hangs, and another service's address in the subnet of a public one stays",
    async (trial, play) => {
      const { other } = trial;
      const [ours, foreign] = ['10.67.0.1', '10.67.0.9'];
      // The kernel's default: the later addresses of a subnet go with its first.
      for (const device of ['all', 'eth0']) await other.sysctl(`ipv4.conf.${device}.promote_secondaries`, 0);
      await other.ctdb('addip', `${ours}/24`, 'eth0');
      const hasOurs = async () => (await other.addressesAmong([ours])).length > 0;
      await waitFor('the node has the new address', hasOurs, { withinMs: 60_000, everyMs: 250 });
      await other.ip('address', 'add', `${foreign}/24`, 'dev', 'eth0');
      await play(ctdbdHangs(trial, other));
      assert.deepEqual(stopsOf(trial), [[other.pnn, 'fence-ctdbd']]);
      assert.deepEqual(await other.addressesAmong([foreign]), [foreign]);
    },
  );
});

const staticOf = (node) => node.address.replace(/\d+$/, 101 + node.pnn);

async function disableFailover({ nodes }) {
  for (const node of nodes) {
    const etc = join(node.plan.directory, 'etc');
    await appendFile(join(etc, 'ctdb.conf'), '[failover]\n  disabled = true\n');
    await writeFile(join(etc, 'public_addresses'), `${staticOf(node)}/16 eth0\n`);
  }
}

stage('with failover disabled', { addressesPerNode: 0, prepare: disableFailover }, (scene) =>
  scene('ctdbd hangs, and the node has its address when it serves again', async (trial, play) => {
    const { other } = trial;
    const address = staticOf(other);
    await other.ip('address', 'add', `${address}/16`, 'dev', 'eth0');
    await play(ctdbdHangs(trial, other));
    assert.deepEqual(await other.addressesAmong([address]), [address]);
  }),
);

stage('with ten addresses a node, and a slow event script', { addressesPerNode: 10 }, (scene) =>
  scene('no address is on two nodes', async (trial, play, test) => {
    const { ctdb, leader, other } = trial;
    const script = followerIsCutOff(trial, 'nodes');
    const fault = async () => {
      await trial.onEvents(other, 'releaseip', 'sleep 1');
      await script.fault();
    };
    const doubled = new Set();
    const lasts = async () => {
      const fromMs = Date.now();
      const areMoved = async () => {
        // In this order: what the node still has afterwards was on both.
        const taken = (await Promise.all(ctdb.others(other).map((node) => node.publicAddresses()))).flat();
        const kept = await other.publicAddresses();
        for (const address of kept) if (taken.includes(address)) doubled.add(address);
        return kept.length === 0 && taken.length === ctdb.publicAddresses.length;
      };
      await waitFor('the addresses have moved', areMoved, { withinMs: 90_000, everyMs: 200 });
      test.diagnostic(`moved after ${seconds(Date.now() - fromMs)}; ${doubled.size} were on two nodes`);
      await trial.untilTakenOver([other]);
    };
    await play({ ...script, plans: trial.plansOf(other, leader).slice(0, 2), fault, lasts });
    assert.deepEqual([...doubled], []);
  }),
);
