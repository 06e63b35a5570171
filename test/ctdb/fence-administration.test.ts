// The fence beside what an administrator does: settings, bans, other servers on the node, and `handover`.
import assert from 'node:assert/strict';
import { appendFile, mkdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../support/wait.ts';
import { SECOND_PORT } from './support/node.ts';
import { followerIsCutOff, stopsOf } from './support/scripts.ts';
import { stage } from './support/stage.ts';
import { BANNED, GIVEN_UP, RECOVERED } from './support/log.ts';

// Longer than a ban of the fence.
const OUTLASTING_MS = 8_000;

/** Changes a file of a node's /etc/ctdb until the fault ends. */
async function changeFile(trial, node, name, change) {
  const file = join(node.plan.directory, 'etc', name);
  const text = await readFile(file);
  trial.defer(async () => {
    // In one step, because the fence reads it meanwhile.
    await writeFile(`${file}.new`, text, { mode: 0o600 });
    await rename(`${file}.new`, file);
  });
  await change(file);
}

/** Sets `fence = no` on all running nodes, for good: a fence still has a cause for 5 s after a node is back. */
async function turnFenceOff({ ctdb }) {
  const line = 'fence = no\n';
  for (const { plan } of ctdb.nodes) {
    const file = join(plan.directory, 'etc/etcd');
    if (!(await readFile(file, 'utf8')).endsWith(line)) await appendFile(file, line);
  }
}

const WITHOUT_FENCE = ['granted twice', 'records lost', 'ban of 300 s'];

/** Starts an smbd that is no client of ctdbd, on a port that Samba uses by default. Returns that port. */
async function startForeignSmbd(trial, node) {
  const port = 139;
  const places = [
    'private dir',
    'lock directory',
    'state directory',
    'cache directory',
    'pid directory',
    'ncalrpc dir',
  ];
  await mkdir(join(trial.ctdb.shared, 'foreign'), { recursive: true });
  await writeFile(
    join(trial.ctdb.shared, 'foreign/smb.conf'),
    `[global]
smb ports = ${port}
map to guest = bad user
guest account = root
load printers = no
log file = /shared/foreign/log
${places.map((place) => `${place} = /shared/foreign\n`).join('')}[data]
path = /shared/data
guest ok = yes
read only = no
`,
  );
  const { status, stderr } = await node.run('smbd', ['--daemon', '--configfile=/shared/foreign/smb.conf']);
  assert.equal(status, 0, stderr);
  return port;
}

/** An address at which witnesses reach another port of the node, since Samba's library for Python takes none. */
async function addressOfPort({ ctdb }, node, port) {
  const address = node.address.replace(/\d+$/, String(200 + (port % 50)));
  const target = ['--jump', 'DNAT', '--to-destination', `${node.address}:${port}`];
  await ctdb.witnessMachine.iptables(
    '--table',
    'nat',
    '--insert',
    'OUTPUT',
    '--destination',
    address,
    '--protocol',
    'tcp',
    ...target,
  );
  return address;
}

stage('the administrator turns the fence off', {}, (scene) => {
  scene(
    'fence = no holds for a leader that runs already, and both sides grant one file',
    async (trial, play) => {
      await turnFenceOff(trial);
      const { leader, network } = trial;
      // One after the other, or CTDB's own ban could come first and hide a stop.
      const fault = async () => {
        await network.cut(leader, 'nodes');
        await trial.awaitLine(RECOVERED, [leader]);
        await network.cut(leader, 'etcd');
      };
      const plans = trial.plansOf(leader, trial.other);
      const { faults } = await play({ lost: [leader], plans, fault, tolerated: WITHOUT_FENCE });
      assert.deepEqual(stopsOf(trial), []);
      // This also shows that the witnesses see a loss.
      for (const kind of ['granted twice', 'records lost'])
        assert.ok(
          faults.some((fault) => fault.kind === kind),
          kind,
        );
    },
  );

  scene('with fence = no, the holder of a hung ctdbd is still ended', async (trial, play) => {
    const { leader } = trial;
    await turnFenceOff(trial);
    await play({ lost: [leader], fault: () => trial.hang(leader.ctdbd()), tolerated: WITHOUT_FENCE });
    assert.equal(trial.judge.lines(/\[lost-ctdbd\]$/).length, 1);
    assert.deepEqual(stopsOf(trial), []);
  });
});

/** Each node reaches etcd at the default address, so its file needs nothing but `fence = no`. */
async function turnOnlyFenceOff({ nodes, etcd }) {
  for (const node of nodes) {
    const { address, endpoint } = etcd.member(node.pnn);
    await node.run('sysctl', ['net.ipv4.conf.all.route_localnet=1']);
    for (const rule of [
      `OUTPUT --destination 127.0.0.1 --protocol tcp --dport 2379 --jump DNAT --to-destination ${endpoint}`,
      `POSTROUTING --destination ${address} --jump SNAT --to-source ${node.address}`,
    ])
      await node.iptables('--table', 'nat', '--append', ...rule.split(' '));
    await writeFile(join(node.plan.directory, 'etc/etcd'), 'fence = no\n');
  }
}

stage('the administrator takes fence = no back', { prepare: turnOnlyFenceOff }, (scene) => {
  scene('by deleting the file, and a node that is cut off stops in time', async (trial, play) => {
    for (const { plan } of trial.ctdb.nodes) await rm(join(plan.directory, 'etc/etcd'));
    await play({ ...followerIsCutOff(trial, 'nodes', 'etcd'), tolerated: ['fence failed'] });
  });
});

stage('the fence and the administrator', {}, (scene) => {
  scene("an administrator's ban is not shortened", async (trial, play) => {
    const { other, network } = trial;
    const fault = async () => {
      await network.cut(other, 'nodes');
      // The tool asks a neighbor whether this node is banned (samba, ctdb/tools/ctdb.c, get_nodemap). So it fails until there
      // is one again, and then succeeds without effect until that has heard of the ban.
      const unban = async () => {
        await other.run('ctdb', ['unban']);
        return trial.judge.lines(/^Unbanning this node/, [other]).length > 0;
      };
      trial.defer(() => waitFor('the ban is lifted', unban, { withinMs: 60_000, everyMs: 500 }));
      // The ban takes effect at once. The tool then waits for a leader.
      await other.run('ctdb', ['-T', '1', 'ban', '600']);
    };
    const lasts = async () => {
      await trial.untilTakenOver([other]);
      await trial.awaitLine(GIVEN_UP, [other]);
      await delay(OUTLASTING_MS);
      assert.deepEqual(trial.judge.lines(new RegExp(`${BANNED.source}|^Banning timed out`)), [
        `node ${other.pnn}: Banning this node for 600 seconds`,
      ]);
    };
    await play({ lost: [other], fault, lasts });
  });

  scene(
    'sessions on another port are ended, the listener and a foreign smbd are not',
    async (trial, play) => {
      const { leader, other } = trial;
      const listeners = async () =>
        (await other.run('ss', ['-Hltnp', 'sport = :445'])).stdout.match(/pid=\d+/g);
      const before = await listeners();
      const [second, foreign] = [SECOND_PORT, await startForeignSmbd(trial, other)];
      const plans = [
        { node: other, address: await addressOfPort(trial, other, second), rivalOn: leader },
        { node: other, address: await addressOfPort(trial, other, foreign) },
      ];
      const { outcomes } = await play({ ...followerIsCutOff(trial, 'nodes'), plans });
      assert.deepEqual(
        outcomes.map(({ witness }) => witness.endedMs !== undefined),
        [true, false],
      );
      assert.ok(outcomes[1].witness.records.at(-1).sentMs > outcomes[0].rival.grantedMs);
      assert.notEqual(before, null);
      assert.deepEqual(await listeners(), before);
      await other.run('sh', ['-c', 'kill "$(cat /shared/foreign/smbd*.pid)"']);
    },
  );
});

// From 4.22 on, each call of `ctdb` fails without a ctdb.conf that it can load.
stage('on CTDB 4.22, a follower is cut off', { release: 'trixie' }, (scene) => {
  for (const [name, change] of [
    ['has a typo', (file) => appendFile(file, '  transport = tpc\n')],
    // Lost storage gives an error such as EIO. So does this path, while a file that is only missing is none for CTDB.
    ['is a link into the lost storage', (file) => rm(file).then(() => symlink('/dev/null/ctdb.conf', file))],
  ])
    scene(`and its ctdb.conf ${name}`, async (trial, play) => {
      const { other, network } = trial;
      const fault = async () => {
        await changeFile(trial, other, 'ctdb.conf', change);
        assert.equal((await other.run('ctdb', ['pnn'])).status, 1);
        await network.cut(other, 'nodes');
      };
      await play({ lost: [other], fault });
      assert.deepEqual(stopsOf(trial), [[other.pnn, 'fence-other-side']]);
    });
});
