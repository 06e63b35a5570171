// The order of a stop: smbd is suspended, CTDB releases the addresses, the sessions end. CTDB_LOCK=fcntl runs the control.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isRunning, processState, spawnTied } from '../support/processes.ts';
import { waitFor, within } from '../support/wait.ts';
import { Clients } from './support/clients.ts';
import { BANNED, INACTIVE, LONG_BAN, RECOVERED } from './support/log.ts';
import { followerIsCutOff, stopped, tell } from './support/scripts.ts';
import { stage, WITHOUT_SMBD } from './support/stage.ts';
import { seconds, Trial } from './support/trial.ts';

const NO_RELEASEIP = /\[fence-no-releaseip\]$/;

const RELEASES = [
  ['4.13', 'bullseye'],
  ['4.17', 'bookworm'],
  ['4.22', 'trixie'],
];

const CLIENTS_PER_ADDRESS = 20;

const PATIENCE = { withinMs: 60_000, everyMs: 250 };

const logOf = (node, name) => join(node.plan.directory, 'log', name);
const textOf = (file) => (existsSync(file) ? readFileSync(file, 'latin1') : '');
const listens = async (node) => (await node.run('ss', ['-Hltn'])).stdout.includes(':445 ');
const suspendedOn = (node) => node.processes().filter(({ pid }) => processState(pid) === 'T');

/** Resolves to a function that gives the addresses for which the node has run `releaseip` since. */
async function recordReleases(trial, node) {
  await rm(logOf(node, 'released'), { force: true });
  await trial.onEvents(node, 'releaseip', 'echo "$3" >>/var/log/ctdb/released');
  return () => [...new Set(textOf(logOf(node, 'released')).match(/\S+/g))].sort();
}

/** Resolves to the pids of its sessions, in the order of their start. */
async function startStandIn(trial, node, database, ...args) {
  for (const name of ['smbd-stand-in.py', 'lock-record.py'])
    await copyFile(new URL(`./support/${name}`, import.meta.url), join(trial.ctdb.shared, name));
  const words = ['/shared/smbd-stand-in.py', database, ...args];
  // Below another process: nsenter suspends itself with its child, and would never go on.
  const entry = node.entry('setsid', ['--fork', '--wait', 'python3', ...words]);
  const child = spawnTied('nsenter', entry, { stdio: ['pipe', 'pipe', 'inherit'] });
  trial.defer(() => child.stdin.end());
  await within('the stand-in runs', 120_000, once(child.stdout, 'data'));
  const all = node.processes().filter(({ command }) => command.startsWith(`python3 ${words[0]}`));
  return all.filter(({ parentPid }) => all.some(({ pid }) => pid === parentPid)).map(({ pid }) => pid);
}

async function addAddress(node, address) {
  await node.ctdb('addip', `${address}/64`, 'eth0');
  const hasIt = async () => (await node.addressesAmong([address])).length > 0;
  await waitFor('the node has the new address', hasIt, { withinMs: 60_000, everyMs: 250 });
}

for (const [version, release] of RELEASES)
  stage(`on CTDB ${version} with two addresses a node`, { release, addressesPerNode: 2 }, (scene) => {
    scene('a node that is cut off runs releaseip for both', async (trial, play) => {
      const { other, judge } = trial;
      const addresses = await other.publicAddresses();
      const released = await recordReleases(trial, other);
      const script = followerIsCutOff(trial, 'nodes');
      let seen;
      const lasts = async () => {
        await trial.untilTakenOver([other]);
        await waitFor('the addresses are gone', async () => (await other.publicAddresses()).length === 0);
        seen = released();
      };
      await play({ ...script, lasts });
      assert.deepEqual([seen, judge.lines(NO_RELEASEIP), suspendedOn(other)], [addresses.sort(), [], []]);
    });

    scene('clients that connect again at once neither hang nor make smbd panic', async (trial, _, test) => {
      const { ctdb, other } = trial;
      const panics = () => textOf(logOf(other, 'log.smbd')).match(/PANIC/g)?.length ?? 0;
      const addresses = Array(CLIENTS_PER_ADDRESS)
        .fill(await other.publicAddresses())
        .flat();
      const clients = await Clients.start(ctdb, addresses, ['keep']);
      trial.defer(() => clients.stop());
      trial.defer(() => tell(other, 'continue'));
      const [before, fromMs] = [panics(), Date.now()];
      await tell(other, 'stop');
      await waitFor('the addresses are gone', async () => (await other.publicAddresses()).length === 0);
      const goneAtMs = Date.now();
      const waiting = () => clients.waitingSince(goneAtMs);
      await waitFor('all clients write again', () => waiting() === 0, { withinMs: 45_000 }).catch(
        () => undefined,
      );
      const longestS = Math.max(...clients.saw(fromMs, Date.now()).map(({ pauseS }) => pauseS));
      const result = { hang: waiting(), panics: panics() - before };
      test.diagnostic(`${JSON.stringify(result)}; the longest pause is ${longestS.toFixed(1)} s`);
      await trial.end();
      assert.deepEqual(result, { hang: 0, panics: 0 });
    });
  });

stage("with CTDB's default keepalive", { profile: 'default', addressesPerNode: 2 }, (scene) => {
  scene('CTDB releases each address when etcd fails while a node is down', async (trial, _, test) => {
    const { leader, other, third, judge } = trial;
    const survivors = [leader, other];
    const countIs = (count) => async () =>
      (await Promise.all(survivors.map((node) => node.publicAddresses()))).flat().length === count;
    await third.ctdb('shutdown');
    trial.defer(() => third.startCtdb());
    await trial.awaitLine(/^Reenabling recoveries/, [leader]);
    await waitFor('the others have all addresses', countIs(6), PATIENCE);
    for (const node of survivors) await trial.onEvents(node, 'releaseip', 'sleep 0.3');
    for (const node of survivors) await trial.network.cut(node, 'etcd');
    await waitFor('the addresses are gone', countIs(0), PATIENCE);
    await trial.end();
    await trial.ctdb.allOk(trial.ctdb.nodes, { unban: true });
    test.diagnostic(
      `${String(judge.lines(NO_RELEASEIP)).match(/(\d+\.){3}\d+/g)?.length ?? 0} of 6 without releaseip`,
    );
    // A busy machine can need more than the 3.5 s, so this judges the time that CTDB was given.
    for (const node of survivors) {
      const { atMs } = await trial.awaitLine(/\[fence-no-etcd\]$/, [node]);
      for (const removal of node.log.grep(NO_RELEASEIP, judge.since(node)))
        assert.ok(removal.atMs - atMs > 2_500, `removed after ${seconds(removal.atMs - atMs)}`);
    }
  });

  // CTDB's race is rare. NoIPFailback has the same effect on one takeover run.
  scene("a node that a recovery's takeover run leaves out gets addresses again", async (trial) => {
    const { leader, other } = trial;
    await leader.ctdb('setvar', 'NoIPFailback', '1');
    for (const command of ['disable', 'enable', 'ipreallocate']) await other.ctdb(command);
    assert.deepEqual(await other.publicAddresses(), []);
    const script =
      'if [ "$1" = recovered ]; then touch /tmp/recovered; elif [ -e /tmp/recovered ]; then ctdb setvar NoIPFailback 0; fi';
    await trial.onEvents(leader, 'recovered|ipreallocated', script);
    await leader.ctdb('recover');
    await waitFor('it has an address', async () => (await other.publicAddresses()).length > 0, PATIENCE);
    await trial.end();
  });
});

stage("with smbd as a shell's job", WITHOUT_SMBD, (scene) =>
  scene('a stop ends the sessions, but neither smbd nor the script', async (trial, play) => {
    const scripts = [];
    for (const node of trial.ctdb.nodes) {
      const entry = node.entry('bash', ['-c', 'set -m; smbd --daemon --foreground --no-process-group & fg']);
      scripts.push(spawnTied('nsenter', entry, { stdio: ['pipe', 'ignore', 'ignore'] }));
      await waitFor('smbd listens', () => listens(node), PATIENCE);
    }
    await play(stopped(trial, trial.other));
    const { other } = trial;
    assert.deepEqual(
      [scripts[other.pnn].exitCode, await listens(other), suspendedOn(other)],
      [null, true, []],
    );
  }),
);

const WAIT_FOR_RESET = `
import socket, sys
try: socket.create_connection((sys.argv[1], 445), timeout=20).recv(1)
except ConnectionResetError: pass`;

// Neither connection is ever registered with CTDB, so the node that takes the address over does not reset it.
stage('a client that has just connected', { addressesPerNode: 2 }, (scene) => {
  const faults = {
    'ctdbd hangs': (trial, node) => trial.hang(node.ctdbd()),
    'smbd is suspended': async (trial, node) => {
      await trial.onEvents(node, 'releaseip', 'sleep 1');
      trial.defer(() => tell(node, 'continue'));
      void tell(node, 'stop');
      await trial.awaitLine(/\[fence-inactive\]$/, [node]);
    },
  };
  for (const [name, fault] of Object.entries(faults))
    scene(`while ${name} is reset after the takeover`, async (trial, _, test) => {
      const { ctdb, other, judge } = trial;
      const [address] = await other.publicAddresses();
      await fault(trial, other);
      const { status } = await ctdb.clientMachine.run('python3', ['-c', WAIT_FOR_RESET, address], 40_000);
      const endedAtMs = Date.now();
      const { atMs } = await trial.awaitLine(new RegExp(`^Takeover of IP ${address}/`));
      test.diagnostic(`it ends ${seconds(endedAtMs - atMs)} after the takeover`);
      await trial.end();
      assert.deepEqual([status, judge.lines(/\[fence-no-tickle\]$/)], [0, []]);
    });
});

// From the start of an address's release until it is blocked, it connects every 5 ms. Prints how many connections nobody resets.
const CONNECT_TO_THE_END = `
import os, select, socket, sys, time
while not os.path.exists('/shared/releasing-' + sys.argv[1]): time.sleep(0.001)
left = set()
try:
    while True: left.add(socket.create_connection((sys.argv[1], 445), timeout=0.2)); time.sleep(0.005)
except OSError: made, end = len(left), time.time() + 20
while left and time.time() < end: left -= set(select.select(left, [], [], 0.1)[0])
print(made, len(left))`;

// Such a connection can begin and end between two listings. A busy machine hides that. TRIALS says how many stops are made.
for (const [version, release] of RELEASES)
  stage(`on CTDB ${version}, clients that connect`, { release }, (scene) =>
    scene(`just before CTDB ${version} releases their address are reset`, async (first, _, test) => {
      const { ctdb, etcd } = first;
      const missed = [];
      for (let left = Number(process.env['TRIALS'] ?? 2); left > 0; left -= 1) {
        const trial = await Trial.begin({ ctdb, etcd });
        const { other } = trial;
        const [address] = await other.publicAddresses();
        await rm(join(ctdb.shared, `releasing-${address}`), { force: true });
        // The fence has suspended smbd by then.
        await trial.onEvents(other, 'releaseip', 'sleep 1; touch "/shared/releasing-$3"');
        trial.defer(() => tell(other, 'continue'));
        const client = ctdb.clientMachine.run('python3', ['-c', CONNECT_TO_THE_END, address], 60_000);
        await tell(other, 'stop');
        const [made, hanging] = (await client).stdout.split(' ').map(Number);
        await trial.end();
        assert.ok(made > 0, 'no client has connected');
        missed.push(hanging);
      }
      test.diagnostic(`connections that hang, in each stop: ${missed.join(' ')}`);
      assert.equal(Math.max(...missed), 0);
    }),
  );

stage('with slow event scripts', { addressesPerNode: 2 }, (scene) => {
  scene('the fence removes the addresses that are left, IPv6 too, and says so', async (trial, play) => {
    const { other, judge } = trial;
    const address = 'fd00:67::1';
    await addAddress(other, address);
    await trial.onEvents(other, 'releaseip', 'sleep 3');
    const lasts = async () => {
      await trial.untilTakenOver([other]);
      assert.deepEqual([await other.addressesAmong([address]), await other.publicAddresses()], [[], []]);
    };
    await play({ ...followerIsCutOff(trial, 'nodes'), lasts });
    assert.match(judge.lines(NO_RELEASEIP)[0], new RegExp(address));
    await other.ctdb('delip', address);
  });

  scene(
    'a suspended session that has locked a record does not make a short ban a long one',
    async (trial, play) => {
      const { other, leader } = trial;
      const database = `/var/lib/ctdb/volatile/locking.tdb.${other.pnn}`;
      await trial.onEvents(other, 'releaseip', 'sleep 3');
      const fault = async () => {
        const [session] = await startStandIn(trial, other, database, '1', '/shared/lock-record.py', database);
        await tell(other, 'ban', '3');
        await trial.awaitLine(BANNED, [other]);
        await waitFor('the session is ended', () => !isRunning(session), { withinMs: 30_000 });
      };
      await play({ lost: [other], plans: trial.plansOf(other, leader), fault });
      assert.deepEqual([trial.judge.lines(LONG_BAN), suspendedOn(other)], [[], []]);
    },
  );
});

// The leader's takeover run fails while a stopped node still releases an address, and two such runs cost a ban of 300 s.
stage('with five addresses a node, and a second for each release', { addressesPerNode: 5 }, (scene) => {
  for (const role of ['leader', 'other'])
    scene(
      `CTDB does not ban ${role === 'leader' ? 'a leader' : 'a follower'} that is stopped`,
      async (trial, play, test) => {
        const node = trial[role];
        await trial.onEvents(node, 'releaseip', 'sleep 1');
        const script = stopped(trial, node);
        const lasts = async () => {
          await waitFor('the addresses are gone', async () => (await node.publicAddresses()).length === 0, {
            withinMs: 30_000,
            everyMs: 250,
          });
          await trial.untilTakenOver([node]);
          test.diagnostic(`${trial.judge.lines(/^Takeover run unsuccessful/).length} takeover runs failed`);
        };
        await play({ ...script, plans: script.plans.slice(0, 1), lasts });
      },
    );
});

stage('with 2,000 stand-ins for sessions', WITHOUT_SMBD, (scene) =>
  scene('the last is suspended before the recovery after ctdb stop ends', async (trial, _, test) => {
    const { leader, other } = trial;
    await other.ctdb('attach', 'sessions.tdb');
    const database = `/var/lib/ctdb/volatile/sessions.tdb.${other.pnn}`;
    const sessions = await startStandIn(trial, other, database, '2000');
    assert.equal(sessions.length, 2_000);
    const last = sessions.at(-1);
    // The fence learns of a new client of ctdbd within 2 s, and shows nothing of its search.
    await delay(6_000);
    trial.defer(() => tell(other, 'continue'));
    const told = tell(other, 'stop');
    const hasStopped = () => processState(last) === 'T' || !isRunning(last);
    await waitFor('it no longer runs', hasStopped, { withinMs: 20_000, everyMs: 5 });
    const stoppedAtMs = Date.now();
    const afterMs = stoppedAtMs - (await trial.awaitLine(INACTIVE, [other])).atMs;
    const aheadMs = (await trial.awaitLine(RECOVERED, [leader])).atMs - stoppedAtMs;
    test.diagnostic(
      `after ${Math.round(afterMs)} ms, and ${Math.round(aheadMs)} ms before the recovery ends`,
    );
    await told;
    await trial.end();
    assert.ok(aheadMs > 0);
  }),
);
