import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { PROFILES } from '../../src/ctdb/profiles.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { waitFor } from '../support/wait.ts';
import { Bed, startEtcd } from './support/bed.ts';
import { HELPER, LOCK_DIRECTORY } from './support/cluster.ts';
import { eventNamed } from './support/events.ts';
import { Judge } from './support/judge.ts';
import { sendSignal } from './support/node.ts';
import { Scene } from './support/scene.ts';

async function handover(node, ...args) {
  const fromMs = performance.now();
  const { status, stdout } = await node.run(HELPER, ['handover', '--json', ...args], 30_000);
  const said = JSON.parse(stdout || '{}');
  return { status, ...said, id: /\[(\S+)\]$/.exec(said.error)?.[1], tookMs: performance.now() - fromMs };
}

// Runs its arguments in a new pid namespace, where the pid of the node's ctdbd is that of another ctdbd, which has a fence.
// The pipe stays open: opened anew, it can be at its end, because the first writer has not closed it yet.
const NAMESAKE = `export CTDBD=$(ctdb getpid); ready=$(mktemp -u); mkfifo $ready; exec 3<>$ready
be='mount -t tmpfs tmpfs /run/ctdb; printf $0 >/proc/self/comm; echo >&3; sleep infinity; :'
echo $((CTDBD - 1)) >/proc/sys/kernel/ns_last_pid
for name in ctdbd ctdb_etcd_fence; do unshare --mount --propagation unchanged sh -c "$be" $name & read -r _ <&3; done
test "$(cat /proc/$CTDBD/comm)" = ctdbd
"$@" 3>&-`;
const BESIDE_A_NAMESAKE = [
  ...'--pid --fork --mount-proc --propagation unchanged sh -ec'.split(' '),
  NAMESAKE,
  'sh',
];

const mayLead = async (node) => (await node.ctdb('getcapabilities')).includes('LEADER: YES');
const allMayLead = async ({ nodes }) => (await Promise.all(nodes.map(mayLead))).every(Boolean);

async function assertMoves(ctdb, test, nameOf = ({ pnn }) => String(pnn)) {
  const leader = await ctdb.allOk();
  const [here, target] = ctdb.others(leader);
  const judge = new Judge(ctdb);
  const { tookMs, ...said } = await handover(here, '--to', nameOf(target));
  test.diagnostic(`${(await here.ctdb('version')).trim()}: ${Math.round(tookMs)} ms`);
  assert.deepEqual(said, {
    status: 0,
    state: 'moved',
    previous_leader: leader.pnn,
    leader: target.pnn,
    error: null,
    id: undefined,
  });
  assert.ok(await allMayLead(ctdb));
  assert.equal(await ctdb.allOk(), target);
  await judge.assertTidy(target);
  await judge.awaitLine(/\[info-handover]/, [leader]);
  judge.assertNoComplaint();
  assert.deepEqual(judge.lines(/^Start election/), []);
}

void describe('handover', () => {
  let bed, ctdb;

  before(async () => {
    bed = await Bed.make({ lockArguments: '--name FSCLUSTER', tunables: { RerecoveryTimeout: 3 } });
    ({ ctdb } = bed);
  });

  after(() => bed[Symbol.asyncDispose]());

  void it("moves the lead to the chosen node, without an election of CTDB's own", (test) =>
    assertMoves(ctdb, test, ({ address }) => address));

  void it("works from a pid namespace that shares only ctdbd's socket, as do check and status", async () => {
    const leader = await ctdb.allOk();
    const [here, target] = ctdb.others(leader);
    const apart = {
      run: (program, args, limitMs) => here.run('unshare', [...BESIDE_A_NAMESAKE, program, ...args], limitMs),
    };
    const { results } = JSON.parse((await apart.run(HELPER, ['check', '--json'], 60_000)).stdout);
    const unknown = results.filter(({ id }) => /^(ctdb-unknown|fence-(?!slow))/.test(id));
    assert.deepEqual(
      unknown.map(({ id }) => id),
      ['fence-unknown'],
      JSON.stringify(unknown),
    );
    const metrics = await apart.run(HELPER, ['status', '--openmetrics']);
    assert.match(metrics.stdout, /^ctdb_etcd_lock_fenced 0$/m, JSON.stringify(metrics));
    const { status, leader: pnn, error } = await handover(apart, '--to', String(target.pnn));
    assert.deepEqual([status, pnn], [0, target.pnn], error);
  });

  void it('changes nothing when there is nothing to do, or the target or etcd is not fit', async () => {
    const leader = await ctdb.allOk();
    const [here, target] = ctdb.others(leader);
    const held = await bed.etcd.keys(LOCK_DIRECTORY);
    const expect = async (args, ...wanted) => {
      const { status, state, id } = await handover(here, ...args);
      assert.deepEqual([status, id ?? state], wanted);
    };
    await expect(['--before-stop'], 0, 'unchanged');
    await expect(['--to', String(leader.pnn)], 0, 'unchanged');
    await expect(['--to', 'nowhere'], 1, 'handover-target');
    await expect(['--to', '192.0.2.1'], 1, 'handover-target');
    const hosts = `echo ${leader.address} leader >/tmp/hosts; mount --bind /tmp/hosts /etc/hosts`;
    assert.equal((await here.run('sh', ['-ec', hosts])).status, 0);
    await expect(['--to', 'leader'], 0, 'unchanged');
    assert.equal((await handover(leader, '--to', `FS${leader.pnn}`)).state, 'unchanged');

    await target.ctdb('setleaderrole', 'off');
    await expect(['--to', String(target.pnn)], 1, 'handover-target');
    assert.equal(await mayLead(target), false);
    await target.ctdb('setleaderrole', 'on');

    await expect(['--name', 'OTHER'], 1, 'handover-lock');
    await bed.etcd.etcdctl(['put', `${LOCK_DIRECTORY}abc`, 'waiter']);
    await expect([], 1, 'handover-lock');
    await bed.etcd.etcdctl(['del', `${LOCK_DIRECTORY}abc`]);
    await using other = await startEtcd();
    const both = `hosts = ${bed.etcd.hosts},${other.hosts}\nnetbios_name = ${basename(LOCK_DIRECTORY)}\n`;
    await writeFile(join(ctdb.shared, 'two-clusters'), both);
    await expect(['--config', '/shared/two-clusters'], 1, 'etcd-stores');
    await here.cut('etcd');
    await expect([], 1, 'net-silent').finally(() => here.reconnect('etcd'));

    assert.deepEqual(await bed.etcd.keys(LOCK_DIRECTORY), held);
    assert.ok(await allMayLead(ctdb));
  });

  void it('check sees the roles of all nodes, and the tunables of the running ctdbd', async () => {
    const leader = await ctdb.allOk();
    const set = async (role, bans) => {
      await leader.ctdb('setvar', 'EnableBans', bans);
      for (const node of ctdb.others(leader)) await node.ctdb('setleaderrole', role);
    };
    await set('off', '0');
    const { stdout } = await leader.run(HELPER, ['check', '--json']).finally(() => set('on', '1'));
    const ids = JSON.parse(stdout).results.map(({ id }) => id);
    for (const id of ['ctdb-roles', 'ctdb-no-bans', 'ctdb-outage', 'ctdb-etcd-outage'])
      assert.ok(ids.includes(id), id);
  });

  void it('moves the lead twice in a row, although the second target has just lost an election', async () => {
    const leader = await ctdb.allOk();
    const [first, second] = ctdb.others(leader);
    const judge = new Judge(ctdb);
    for (const target of [first, second]) {
      const { status, leader: pnn } = await handover(leader, '--to', String(target.pnn));
      assert.deepEqual([status, pnn], [0, target.pnn]);
    }
    assert.deepEqual(judge.lines(/^Start election/), []);
  });

  void it('says that it failed when the target has no etcd, and another node leads', async () => {
    const [here, target] = ctdb.others(await ctdb.allOk());
    await target.cut('etcd');
    try {
      const { status, id } = await handover(here, '--to', String(target.pnn));
      assert.deepEqual([status, id], [2, 'handover-failed']);
      await waitFor(
        'another node has the lock',
        async () => (await bed.etcd.keys(LOCK_DIRECTORY)).length === 1,
        { withinMs: 60_000, everyMs: 250 },
      );
    } finally {
      await target.reconnect('etcd');
    }
    assert.notEqual(await ctdb.allOk(), target);
  });

  void it('leaves a leader behind when it is killed', async () => {
    const leader = await ctdb.allOk();
    const [here, target] = ctdb.others(leader);
    const judge = new Judge(ctdb);
    const running = handover(here, '--to', String(target.pnn));
    await judge.awaitLine(/^Releasing cluster lock/, [leader]);
    for (const { pid, command } of here.processes())
      if (command.startsWith(`${HELPER} handover`)) sendSignal(pid, 'SIGKILL');
    await running;
    await judge.awaitLine(/^Took cluster lock/);
    await judge.assertTidy(await ctdb.allOk());
  });

  void it('--before-stop spares the stop an election', async () => {
    const leader = await ctdb.allOk();
    const said = await handover(leader, '--before-stop');
    assert.equal(said.state, 'moved');
    const stop = new Judge(ctdb);
    await leader.ctdb('shutdown');
    assert.equal((await ctdb.allOk(ctdb.others(leader))).pnn, said.leader);
    assert.deepEqual(stop.lines(/Start election/), []);
  });

  void it('--before-stop does not fail when the last other node stops during it', async (test) => {
    const running = ctdb.nodes.filter((node) => node.ctdbd() !== undefined);
    const leader = await ctdb.allOk(running);
    const other = running.find((node) => node !== leader);
    const judge = new Judge(ctdb);
    // So that it cannot take the lock first.
    await other.cut('etcd');
    const stopping = handover(leader, '--before-stop');
    await judge.awaitLine(/^Releasing cluster lock/, [leader]);
    await other.ctdb('shutdown');
    const { status, state, tookMs } = await stopping;
    assert.deepEqual([status, state], [0, 'unchanged']);
    test.diagnostic(`${Math.round(tookMs)} ms`);
  });
});

for (const release of ['trixie', 'forky'])
  void it(`handover moves the lead with the CTDB of ${release}`, async (test) => {
    await using bed = await Bed.make({ release });
    await assertMoves(bed.ctdb, test);
  });

void it('the cluster gets a leader when the target of a handover crashes', async () => {
  await using bed = await Bed.make();
  const { ctdb } = bed;
  const leader = await ctdb.allOk();
  const [here, target] = ctdb.others(leader);
  const judge = new Judge(ctdb);
  sendSignal(target.recoverd().pid, 'SIGSTOP');
  const running = handover(here, '--to', String(target.pnn));
  await judge.awaitLine(/^Releasing cluster lock/, [leader]);
  target.killEverything();
  const { status, id } = await running;
  assert.deepEqual([status, id], [2, 'handover-failed']);
  await ctdb.allOk([leader, here]);
});

void it('nodes of the previous release and new ones hand over in both directions, by the command of each', async (test) => {
  const old = await PREVIOUS.build();
  await using bed = await Bed.make({ binaryOf: (pnn) => (pnn === 0 ? old : undefined) });
  const { ctdb } = bed;
  const [oldNode, newNode] = ctdb.nodes;
  for (const here of [newNode, oldNode])
    for (const target of [newNode, oldNode, ctdb.node(2)]) {
      const { status, leader, tookMs } = await handover(here, '--to', String(target.pnn));
      test.diagnostic(`on node ${here.pnn} to node ${target.pnn}: ${Math.round(tookMs)} ms`);
      assert.deepEqual([status, leader], [0, target.pnn]);
      assert.equal(await ctdb.allOk(), target);
    }
});

void it('the cluster has a leader again after a former one has woken from a hang', async (test) => {
  const { config: settings, ...timing } = PROFILES.fast;
  await using scene = await Scene.make({ settings, ...timing });
  const judge = new Judge(scene.ctdb);
  const hang = eventNamed('leader hangs');
  const { leaderS } = await scene.play(hang);
  test.diagnostic(judge.lines(/\[lost-/).join('\n'));
  test.diagnostic(`a leader after ${leaderS?.toFixed(1)} s`);
  assert.ok(leaderS < hang.seconds, 'another node leads before it wakes');
  await judge.assertTidy(scene.leader);
  assert.deepEqual(scene.doubleClaims(), []);
});

void it('handover refuses CTDB 4.13', async () => {
  await using bed = await Bed.make({ release: 'bullseye' });
  const { status, id } = await handover(bed.ctdb.node(0));
  assert.deepEqual([status, id], [1, 'handover-version']);
});
