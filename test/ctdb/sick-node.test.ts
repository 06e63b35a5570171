// Nodes that are sick from their start, and what `check` says where such a node still fails the recoveries.
import assert from 'node:assert/strict';
import { appendFile, writeFile } from 'node:fs/promises';
import { waitFor } from '../support/wait.ts';
import { HELPER } from './support/cluster.ts';
import { RECOVERED } from './support/log.ts';
import { forceRecoveries } from './support/recoveries.ts';
import { followerIsCutOff, tell, withMemberOf } from './support/scripts.ts';
import { asJoined, fileOf, sicken, SICKNESSES, tolerated, UNCHECKED } from './support/sickness.ts';
import { stage, WITHOUT_SMBD } from './support/stage.ts';

/** The leader keeps etcd and recovers alone, so a fence that does not see its lock serves beside it. */
const leaderLosesNodes = ({ leader, others, network }) => ({
  lost: others,
  fault: () => network.cut(leader, 'nodes'),
});

for (const [version, release, sickness] of [
  ['4.13', 'bullseye', 'a missing key'],
  ['4.17', 'bookworm', 'a typo'],
  ['4.22', 'trixie', 'a firewall'],
]) {
  let cure;
  const prepare = async (ctdb) => (cure = await SICKNESSES[sickness](ctdb.node(2)));
  stage(
    `CTDB ${version} starts with ${sickness} on one node`,
    () => asJoined({ release, prepare }),
    (scene) =>
      scene('all nodes serve, and that one stops when the leader loses the nodes', async (trial, play) => {
        const sick = trial.ctdb.node(2);
        assert.notDeepEqual(sick.log.grep(UNCHECKED), []);
        trial.defer(cure);
        await play({ tolerated, ...leaderLosesNodes(trial) });
        assert.equal(trial.stops().find(({ node }) => node === sick).id, 'fence-no-etcd');
      }),
  );
}

stage(
  'two nodes and a third member',
  () => asJoined({ nodes: 2 }),
  (scene) =>
    scene('the follower has a firewall, and is then cut off with its member', async (trial, play) => {
      await sicken(trial, trial.other, 'a firewall');
      await play(withMemberOf(trial, trial.other, followerIsCutOff(trial, 'nodes')));
    }),
);

for (const [version, release] of Object.entries({ 4.17: 'bookworm', 4.22: 'trixie' })) {
  let correcting;
  const prepare = async (ctdb) => {
    const node = ctdb.node(2);
    await appendFile(fileOf(node, 'etcd'), 'netbios_name = MISTYPED\n');
    const hasFailed = () => node.log.grep(/Daemon able to take recovery lock/).length >= 3;
    correcting = waitFor('recoveries fail', hasFailed, { withinMs: 180_000, everyMs: 250 }).then(() =>
      writeFile(fileOf(node, 'etcd'), node.plan.etcdConfig),
    );
  };
  stage(
    `a name that is corrected while CTDB ${version} runs`,
    { release, lockArguments: '', prepare },
    (scene) =>
      scene('that node stops when the leader loses the nodes', async (trial, play) => {
        await correcting;
        await play(leaderLosesNodes(trial));
      }),
  );
}

stage(
  'all nodes lose their key, with the bare lock string',
  async () => ({ ...(await asJoined({})), lockArguments: '' }),
  (scene) =>
    scene('check advises a repair and no stop, and all addresses stay', async (trial, _, test) => {
      const { ctdb, leader } = trial;
      const addresses = () => Promise.all(ctdb.nodes.map((node) => node.publicAddresses()));
      const before = await addresses();
      await trial.untilReadyToRecover();
      for (const node of ctdb.nodes) trial.defer(await SICKNESSES['a missing key'](node));
      await tell(leader, 'recover');
      for (const node of ctdb.nodes) {
        const look = async () => {
          const { results } = JSON.parse((await node.run(HELPER, ['check', '--json'], 60_000)).stdout);
          return results.some(({ id }) => id === 'ctdb-recovery-fails') && results;
        };
        const results = await waitFor('recoveries fail', look, { withinMs: 60_000 });
        const advice = results.flatMap(({ remedy }) => remedy ?? []).join(' | ');
        test.diagnostic(advice);
        assert.doesNotMatch(advice, /(stop|restart) ctdb|ctdb stopped/i);
      }
      assert.deepEqual(await addresses(), before);
      await trial.end();
      await trial.awaitLine(RECOVERED, [leader]);
      assert.deepEqual([await addresses(), trial.stops()], [before, []]);
    }),
);

stage('check, with the bare lock string', { ...WITHOUT_SMBD, lockArguments: '' }, (scene) => {
  const alarms = ({ nodes }) =>
    Promise.all(
      nodes.map(async (node) => {
        const { stdout } = await node.run(HELPER, ['check', '--plugin']);
        assert.match(stdout, /^CTDB LOCK /);
        return stdout.includes('[ctdb-recovery-fails]');
      }),
    );
  const untilAll = (ctdb, wanted) =>
    waitFor(`the alarm is ${wanted} on all nodes`, async () => !(await alarms(ctdb)).includes(!wanted), {
      withinMs: 60_000,
    });

  scene('gives no alarm in ordinary recoveries, or in a slow one', async (trial) => {
    const { ctdb, leader, judge } = trial;
    await forceRecoveries(ctdb, 3);
    await ctdb.allOk();
    await trial.untilReadyToRecover();
    await trial.onEvents(leader, 'recovered', 'sleep 15');
    const successes = () => judge.lines(/Recovery complete$/).length;
    const before = successes();
    await tell(leader, 'recover');
    const look = async () => {
      assert.deepEqual(await alarms(ctdb), [false, false, false]);
      return successes() > before;
    };
    await waitFor('the recovery has ended', look, { withinMs: 60_000, everyMs: 2_000 });
    await trial.end();
  });

  scene(
    "tells of a leader with another name, while the others' checks take their free lock",
    async (trial) => {
      const { ctdb, leader, others } = trial;
      await trial.untilReadyToRecover();
      for (const node of others) await appendFile(fileOf(node, 'etcd'), 'netbios_name = OTHER\n');
      await tell(leader, 'recover');
      await trial.awaitLine(/Daemon able to take recovery lock/, others);
      const reports = [];
      for (let round = 0; round < 5; round += 1)
        reports.push(...(await Promise.all(others.map((node) => node.run(HELPER, ['check', '--brief'])))));
      for (const node of others) await writeFile(fileOf(node, 'etcd'), node.plan.etcdConfig);
      await untilAll(ctdb, false);
      assert.deepEqual(
        reports.filter(({ stdout }) => !stdout.includes('ctdb-rival')),
        [],
      );
    },
  );

  for (const sickness of ['a typo', 'a firewall'])
    scene(
      `tells on all nodes that ${sickness} fails the recoveries, until CTDB stops there`,
      async (trial) => {
        const { ctdb, leader, other } = trial;
        await trial.untilReadyToRecover();
        const cure = await SICKNESSES[sickness](other);
        await tell(leader, 'recover');
        await untilAll(ctdb, true);
        await trial.awaitLine(RegExp(`failed to set recovery mode NORMAL on node ${other.pnn}`), [leader]);
        await other.ctdb('shutdown');
        await trial.awaitLine(RECOVERED, [leader]);
        await untilAll(ctdb, false);
        await cure();
        await waitFor('ctdbd has exited', () => other.ctdbd() === undefined);
        await other.startCtdb();
      },
    );
});
