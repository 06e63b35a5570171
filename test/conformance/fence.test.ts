// The wiring of the fence: the packed binary below a fake ctdbd. test/model has the rule, and test/ctdb the real CTDB.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { readFenceReport } from '../../src/ctdb/fence-report.ts';
import { FENCE_TITLE, GUARD_OPTION } from '../../src/fence/launcher.ts';
import { removeAddresses } from '../../src/fence/stop/addresses.ts';
import { Sessions } from '../../src/fence/stop/sessions.ts';
import { tickleClients } from '../../src/fence/stop/tickle.ts';
import { formatHolder } from '../../src/lock/holder-record.ts';
import { checkControlContract, connectTo, PUBLIC_ADDRESSES } from '../support/control-contract.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { HelperBase } from '../support/helper-base.ts';
import { inOwnNetwork, lacks } from '../support/namespaces.ts';
import { freePort } from '../support/ports.ts';
import { childrenOf, isRunning, processState, run, runChecked } from '../support/processes.ts';

// After an interrupt, the guard of a `Sessions` of this process runs this file again, without what hides the machine's CTDB.
if (process.argv.includes(GUARD_OPTION)) process.exit();

const THIS_NODE = 0xf0000001;
const [DISCONNECTED, STOPPED] = [0x1, 0x20];
const NODE_2_IS_LOST = { flags: [0, 0, DISCONNECTED], leader: null };
// The rule's verdict, with -vv.
const CTDBD_HANGS = /Fence: fence-ctdbd/;
const SHORT_KEEPALIVE = {
  tunables: { KeepaliveInterval: 1, KeepaliveLimit: 6, ControlTimeout: 60, EnableBans: 1 },
};

/** A node whose fence watches. Unless `settings` name one, it reaches no etcd. */
async function startNode(settings = {}, args = []) {
  const ctdbd = await FakeCtdbd.start({ hosts: `127.0.0.1:${await freePort()}`, ...settings });
  ctdbd.run(args);
  await ctdbd.fence();
  return ctdbd;
}

const alive = (pids) =>
  Object.keys(pids)
    .filter((name) => isRunning(pids[name]))
    .sort();
const suspended = (pids) => alive(pids).filter((name) => processState(pids[name]) === 'T');
const ALL_OF_SMBD = ['listener', 'notifyd', 'session'];

// Both give the listener a process group without a session.
const SHELL_JOB = { detached: true, parent: ['bash', '-c', 'set -m; "$@" & fg >&2', 'bash'] };
const SUPERVISOR = 'import os, subprocess, sys; subprocess.run(sys.argv[1:], preexec_fn=os.setpgrp)';
const SUPERVISED = { detached: true, parent: ['python3', '-c', SUPERVISOR] };

async function appendSetting({ base }, line) {
  await writeFile(
    base.configFile,
    `${(await readFile(base.configFile, 'utf8')).replace(/^fence .*\n/m, '')}${line}\n`,
  );
}

void describe('the fence', { concurrency: 4 }, () => {
  let etcd;
  before(async () => (etcd = await EtcdCluster.start()));
  after(() => etcd.stop());

  test("is tested with a fake that keeps ctdbd's contract", async () => {
    await using ctdbd = await FakeCtdbd.start({});
    ctdbd.set({ flags: [0, 0, DISCONNECTED], vnnMap: [0, 1] });
    await ctdbd.until('node 2 is down', () => ctdbd.state.vnnMap.length === 2);
    const tunables = { ...ctdbd.state.tunables };
    await checkControlContract({
      socket: ctdbd.socket,
      addresses: ['10.98.0.1', '10.98.0.2', '10.98.0.3'],
      hasBroadcasts: true,
      setTunable: (name, value) => ctdbd.set({ tunables: Object.assign(tunables, { [name]: value }) }),
      turnLeaderRoleOff: () => ctdbd.set({ mayLead: 0 }),
      isRecoveryDeferred: (seconds) => ctdbd.state.deferredS === seconds,
      stop: () => ctdbd.set({ flags: [STOPPED, 0, DISCONNECTED] }),
    });
  });

  test('runs once however many helpers start, has no answer pipe, and exits with ctdbd', async () => {
    await using ctdbd = await FakeCtdbd.start({ lock_ttl: 'soon' });
    const outputs = [ctdbd.run(), ctdbd.run([], { isElection: true }), ctdbd.run()];
    const fence = await ctdbd.fence();
    await ctdbd.until('CTDB has read end of file', () => outputs.every((output) => output() === '3EOF'));
    await ctdbd.until('one fence and its shell are left', () => ctdbd.fenceProcesses().length === 2);
    await ctdbd.exit();
    assert.equal(isRunning(fence.pid), false);
  });

  test("kills the sessions of this ctdbd's smbd, renews its ban, and says so once", async () => {
    await using ctdbd = await startNode();
    const [own, foreign] = [await ctdbd.startSmbd(), await ctdbd.startSmbd('other.tdb.0')];
    await ctdbd.rounds(3);
    assert.deepEqual([alive(own), ctdbd.state.bans], [ALL_OF_SMBD, 0]);
    ctdbd.set(NODE_2_IS_LOST);
    await ctdbd.until('the ban is renewed', () => ctdbd.state.bans >= 3);
    assert.deepEqual([alive(own), alive(foreign)], [['listener', 'notifyd'], ALL_OF_SMBD]);
    assert.deepEqual([ctdbd.state.banS, ctdbd.removedAddresses, suspended(own)], [6, [], []]);
    assert.equal(ctdbd.lines('fence-no-etcd').length, 1);
    assert.match(ctdbd.lines('fence-no-etcd')[0], /\bnode 2\b/);
    const fenced = () => readFenceReport(ctdbd.process.pid)?.fenced;
    assert.equal((await ctdbd.until('the stop is reported', fenced)).cause, 'fence-no-etcd');
    process.kill((await ctdbd.fence()).pid, 'SIGKILL');
    await ctdbd.until('the next fence has found the ban', () => ctdbd.lines('fence-inactive').length > 0);
    assert.equal(fenced().cause, 'fence-no-etcd');
    await ctdbd.until('a recovery has taken the node back', () => {
      ctdbd.set({ flags: [0, 0, 0], banS: 0, generation: 8 });
      return fenced() === undefined;
    });
  });

  for (const fence of ['yes', 'no'])
    test(`with fence = ${fence}, a leader that is stopped resigns, and ${fence === 'yes' ? 'ends' : 'keeps'} its sessions`, async () => {
      await using ctdbd = await startNode({ fence });
      const smbd = await ctdbd.startSmbd();
      await ctdbd.rounds(3); // until it has read its file, a fence counts as enabled
      ctdbd.set({ flags: [STOPPED, 0, 0], generation: 1 });
      await ctdbd.until('it resigns', () => ctdbd.state.resignations > 0);
      if (fence === 'yes') await ctdbd.until('the session is killed', () => !isRunning(smbd.session));
      await ctdbd.rounds(3);
      assert.deepEqual(
        [isRunning(smbd.session), ctdbd.state.bans, ctdbd.removedAddresses],
        [fence === 'no', 0, []],
      );
    });

  for (const isBlocked of [false, true])
    test(`lets a session write its cache back, and keeps the ban until it is gone${isBlocked ? ', also if it waits for ctdbd' : ''}`, async () => {
      await using ctdbd = await startNode();
      const file = `${ctdbd.base.base}/storage`;
      const session = await ctdbd.startCachingSession(file, isBlocked);
      ctdbd.set({ flags: [STOPPED, 0, 0], generation: 1 });
      await ctdbd.until('the session is gone', () => !isRunning(session));
      assert.equal(await readFile(file, 'utf8'), 'acknowledged');
      if (isBlocked) assert.ok(ctdbd.state.bans >= 2, 'the ban was not renewed meanwhile');
    });

  test('kills a session of libgfapi after its grace although the cause lasts, and spares one of libcephfs', async () => {
    await using ctdbd = await startNode();
    const file = `${ctdbd.base.base}/storage`;
    const ceph = await ctdbd.startCachingSession('/dev/null', true, 'libcephfs');
    const gluster = await ctdbd.startCachingSession(file, true, 'libgfapi');
    ctdbd.set(NODE_2_IS_LOST);
    await ctdbd.until('the session is killed', () => !isRunning(gluster));
    await ctdbd.rounds(2);
    assert.deepEqual([await readFile(file, 'utf8'), isRunning(ceph)], ['acknowledged', true]);
  });

  test('kills a session of libgfapi also if it cannot be read during its grace', async ({ mock }) => {
    await using ctdbd = await FakeCtdbd.start({});
    const file = `${ctdbd.base.base}/storage`;
    const session = await ctdbd.startCachingSession(file, true, 'libgfapi');
    const sessions = new Sessions(ctdbd.process.pid, assert.fail);
    assert.equal(sessions.end(false), 'caching');
    const { readFileSync } = fs;
    const reading = mock.method(fs, 'readFileSync', (path, ...rest) =>
      path === `/proc/${session}/stat` ? assert.fail('too many open files') : readFileSync(path, ...rest),
    );
    syncBuiltinESMExports();
    await sessions.untilGraceIsOver();
    reading.mock.restore();
    syncBuiltinESMExports();
    await ctdbd.until('the session is killed', () => !isRunning(session));
  });

  // In each case, nothing else would ever kill it.
  for (const [name, isSuspended, victimsOf] of [
    ['ctdbd during its grace', false, (ctdbd) => [ctdbd.process.pid]],
    ['the fence during its grace', false, (_, fence) => [fence.pid]],
    ['the fence and its shell during the suspension', true, (_, fence) => [fence.parentPid, fence.pid]],
  ])
    test(`kills a session of libgfapi also after a kill of ${name}`, async () => {
      await using ctdbd = await FakeCtdbd.start({ hosts: `127.0.0.1:${await freePort()}` });
      // An address that stays keeps smbd suspended.
      if (isSuspended) ctdbd.set({ publicV4: [127, 0, 0, 1] });
      const file = `${ctdbd.base.base}/storage`;
      const session = await ctdbd.startCachingSession(file, true, 'libgfapi');
      ctdbd.run();
      const fence = await ctdbd.fence();
      ctdbd.set(isSuspended ? { flags: [STOPPED, 0, 0], generation: 1 } : NODE_2_IS_LOST);
      await ctdbd.until('the stop has come so far', () =>
        isSuspended ? ctdbd.lines('fence-inactive').length > 0 : fs.existsSync(file),
      );
      for (const pid of victimsOf(ctdbd, fence)) process.kill(pid, 'SIGKILL');
      await ctdbd.until('the session is killed', () => !isRunning(session));
      assert.equal(await readFile(file, 'utf8'), 'acknowledged');
    });

  test('yields to a node of higher rank that is back after a reset', async () => {
    await using ctdbd = await startNode();
    const smbd = await ctdbd.startSmbd();
    using other = connectTo(ctdbd.socket);
    await ctdbd.until('the session is killed', () => {
      other.client.send('all', { kind: 'reset', pnn: 1, rank: 5, agoMs: 0 });
      return !isRunning(smbd.session) && ctdbd.lines('fence-reset').length === 1;
    });
  });

  test('removes no address that CTDB has never put on a node', async () => {
    await using ctdbd = await FakeCtdbd.start({ hosts: `127.0.0.1:${await freePort()}` });
    ctdbd.set({ ...SHORT_KEEPALIVE, addressesOn: [-1, -1] });
    ctdbd.run();
    await ctdbd.fence();
    ctdbd.set({ silent: [THIS_NODE] });
    await ctdbd.until('the node is stopped', () => ctdbd.lines('fence-ctdbd').length > 0);
    await ctdbd.exit();
    assert.deepEqual(ctdbd.removedAddresses, []);
  });

  test(
    "leaves another service's later address in the same subnet, and the kernel's setting, as they were",
    { skip: lacks('net') },
    async () => {
      const script = `
      setting=/proc/sys/net/ipv4/conf/lo/promote_secondaries
      echo 0 >/proc/sys/net/ipv4/conf/all/promote_secondaries; echo 0 >$setting
      for address in 10.99.0.7/24 10.99.0.8/24 fd00:99::7/64; do ip address add $address dev lo; done
      "$@"
      cat $setting; ip -oneline address | grep -o '[^ ]*99[^ ]*/'`;
      let stdout;
      const runApart = async (command, args) => {
        const [unshare, ...options] = inOwnNetwork('ip link set lo up');
        stdout = await runChecked(unshare, [...options, 'sh', '-ec', script, 'sh', command, ...args]);
        return { kind: 'exited', code: 0, stdout };
      };
      const result = await removeAddresses([...PUBLIC_ADDRESSES, '10.99.0.9'], runApart);
      assert.deepEqual(
        [result, stdout.split('\n').slice(-3)],
        [{ removed: PUBLIC_ADDRESSES }, ['0', '10.99.0.8/', '']],
      );
    },
  );

  // The stand-in for `ss -E` prints its lines, and then `ends`. The pause before its kill is the only real one.
  for (const [name, { ends = 'exec tail -f /dev/null', ctdb = 'cat' }, failure] of [
    ['whose connections it has seen, or seen destroyed', {}, undefined],
    ['although one has no route, and says so', { ctdb: "cat; echo 'no route' >&2; return 1" }, /no route/],
    ['although ss -E fails, and says so', { ends: "echo 'overrun' >&2; exit 1" }, /overrun/],
  ])
    test(`tickles the clients in each round ${name}`, async () => {
      await using base = await HelperBase.make({});
      const bin = await base.script(
        'ss',
        `[ "$1" = -EHtn ] || exec echo 'ESTAB 0 0 10.99.0.7:445 10.99.1.1:50000'
        printf 'UNCONN 0 0 [fd00:99::7]:445 %s\\n' '[fd00:99::1]:50001' '[fd00:99::1]:*'
        touch ${base.base}/listed; ${ends}`,
      );
      // Like that of uutils, this stdbuf does not replace itself with its program.
      const programs = `
        PATH=${bin}:$PATH; ip() { :; }; ctdb() { ${ctdb}; }; stdbuf() { shift; "$@"; return; }
        sleep() { [ "$1" != 2 ] || { until [ -e ${base.base}/listed ]; do :; done; command sleep 2; }; }`;
      let result;
      const said = await tickleClients(PUBLIC_ADDRESSES, async (shell, [option, script, ...rest]) => {
        result = await run(shell, [option, programs + script, ...rest]);
        return { ...result, kind: 'exited', code: result.status };
      });
      const tickles = ['10.99.1.1:50000 10.99.0.7:445', 'fd00:99::1:50001 fd00:99::7:445'];
      assert.deepEqual(
        result.stdout.trim().split('\n').sort(),
        tickles.flatMap((one) => Array(15).fill(one)),
      );
      if (failure === undefined) assert.equal(said, undefined);
      else assert.match(said, failure);
    });

  // Any other group would have this process in it.
  for (const [name, options, expected] of [
    ['with a process group of its own', { detached: true }, ALL_OF_SMBD],
    ['without a process group of its own', {}, ['listener', 'session']],
    ['below a supervisor', SUPERVISED, ALL_OF_SMBD],
    ["as a shell's job", SHELL_JOB, ['session']],
  ])
    test(`suspends only this ctdbd's smbd, ${name}`, async () => {
      await using ctdbd = await FakeCtdbd.start({});
      const own = await ctdbd.startSmbd(undefined, options);
      const foreign = await ctdbd.startSmbd('other.tdb.0', options);
      const sessions = new Sessions(ctdbd.process.pid, assert.fail);
      sessions.suspend();
      try {
        await ctdbd.until('it is suspended', () => suspended(own).length >= expected.length);
        assert.deepEqual([suspended(own), suspended(foreign)], [expected, []]);
      } finally {
        sessions.end(false); // or the guard would keep this process alive
      }
      await ctdbd.until('it goes on', () => !isRunning(own.session) && suspended(own).length === 0);
      assert.deepEqual([alive(own), alive(foreign)], [['listener', 'notifyd'], ALL_OF_SMBD]);
    });

  test("suspends a session that a shell's job forks after the first search", async () => {
    await using ctdbd = await FakeCtdbd.start({});
    const smbd = await ctdbd.startSmbd(undefined, SHELL_JOB);
    const sessions = new Sessions(ctdbd.process.pid, assert.fail);
    sessions.suspend();
    try {
      const isNew = (pid) => !Object.values(smbd).includes(pid);
      const later = await ctdbd.until('a client connects', () => {
        const session = childrenOf(smbd.listener).find(isNew);
        // Repeated, because bash puts off the trap of a signal that arrives just before its `read` blocks.
        if (session === undefined) process.kill(smbd.listener, 'SIGUSR1');
        return session;
      });
      sessions.suspend();
      await ctdbd.until('its session is suspended', () => processState(later) === 'T');
    } finally {
      sessions.end(false);
    }
  });

  test('leaves nothing of smbd suspended when its listener is killed meanwhile', async () => {
    await using ctdbd = await FakeCtdbd.start({});
    const smbd = await ctdbd.startSmbd(undefined, { detached: true });
    const sessions = new Sessions(ctdbd.process.pid, assert.fail);
    sessions.suspend();
    process.kill(smbd.listener, 'SIGKILL');
    await ctdbd.until('the listener is gone', () => !isRunning(smbd.listener));
    sessions.suspend();
    sessions.end(false);
    await ctdbd.until('the rest goes on', () => !isRunning(smbd.session) && suspended(smbd).length === 0);
  });

  test('kills a suspended session also if it cannot be read any more', async ({ mock }) => {
    await using ctdbd = await FakeCtdbd.start({});
    const smbd = await ctdbd.startSmbd(undefined, { detached: true });
    const sessions = new Sessions(ctdbd.process.pid, assert.fail);
    sessions.suspend();
    // Nothing else runs in this process until it is restored.
    const { readFileSync } = fs;
    const reading = mock.method(fs, 'readFileSync', (path, ...rest) =>
      path === `/proc/${smbd.session}/stat`
        ? assert.fail('too many open files')
        : readFileSync(path, ...rest),
    );
    syncBuiltinESMExports();
    sessions.end(false);
    reading.mock.restore();
    syncBuiltinESMExports();
    await ctdbd.until('smbd goes on', () => !isRunning(smbd.session) && suspended(smbd).length === 0);
  });

  test('kills a session that was told to exit, also if no search finds it any more', async ({ mock }) => {
    await using ctdbd = await FakeCtdbd.start({});
    const session = await ctdbd.startCachingSession(`${ctdbd.base.base}/written`, true);
    const sessions = new Sessions(ctdbd.process.pid, () => {});
    sessions.suspend();
    assert.equal(sessions.end(false), 'caching');
    // Nothing else runs in this process until they are restored.
    const readings = ['readdirSync', 'readFileSync'].map((name) =>
      mock.method(fs, name, () => assert.fail('too many open files')),
    );
    syncBuiltinESMExports();
    const left = [sessions.end(false), sessions.end(true)];
    for (const reading of readings) reading.mock.restore();
    syncBuiltinESMExports();
    assert.deepEqual(left, ['caching', 'none']);
    await ctdbd.until('it is killed', () => !isRunning(session));
  });

  test('keeps the sessions suspended while it cannot find them', async ({ mock }) => {
    await using ctdbd = await FakeCtdbd.start({});
    const smbd = await ctdbd.startSmbd(undefined, { detached: true });
    const failures = [];
    const sessions = new Sessions(ctdbd.process.pid, (what) => failures.push(what));
    sessions.findListeners();
    // Nothing else runs in this process until it is restored.
    const listing = mock.method(fs, 'readdirSync', () => assert.fail('too many open files'));
    syncBuiltinESMExports();
    sessions.suspend();
    const left = sessions.end(false);
    listing.mock.restore();
    syncBuiltinESMExports();
    await ctdbd.until('smbd is suspended', () => suspended(smbd).length === ALL_OF_SMBD.length);
    assert.deepEqual([left, failures.length, sessions.end(false)], ['unknown', 2, 'none']);
    await ctdbd.until('smbd goes on', () => !isRunning(smbd.session) && suspended(smbd).length === 0);
  });

  for (const [name, victimsOf, survivors = ['listener', 'notifyd']] of [
    ['ctdbd', (ctdbd) => [ctdbd.process.pid]],
    ['the fence and its shell', (_, fence) => [fence.parentPid, fence.pid]],
    ['the fence and ctdbd', (ctdbd, fence) => [fence.pid, ctdbd.process.pid]],
    ['the listener and the fence', (_, fence, smbd) => [smbd.listener, fence.pid], ['notifyd']],
  ])
    test(`leaves nothing of smbd suspended after a kill of ${name}`, async () => {
      await using ctdbd = await FakeCtdbd.start({ hosts: `127.0.0.1:${await freePort()}` });
      // An address that stays keeps smbd suspended. A stopped node removes none.
      ctdbd.set({ publicV4: [127, 0, 0, 1] });
      // The parent outlives the listener, or the others would exit at the end of their input.
      const smbd = await ctdbd.startSmbd(undefined, { parent: ['bash', '-c', 'setsid "$@"; read', 'bash'] });
      ctdbd.run();
      const fence = await ctdbd.fence();
      ctdbd.set({ flags: [STOPPED, 0, 0], generation: 1 });
      await ctdbd.until('the stop has begun', () => ctdbd.lines('fence-inactive').length > 0);
      await ctdbd.until('smbd is suspended', () => suspended(smbd).length === ALL_OF_SMBD.length);
      for (const pid of victimsOf(ctdbd, fence, smbd)) process.kill(pid, 'SIGKILL');
      await ctdbd.until('smbd goes on', () => !isRunning(smbd.session) && suspended(smbd).length === 0);
      assert.deepEqual(alive(smbd), survivors);
    });

  for (const [name, options, targetOf] of [
    ['a daemon', { detached: true }, ({ listener }) => -listener],
    ["a shell's job", SHELL_JOB, ({ session }) => session],
  ])
    test(`ends the suspension of ${name} that an earlier fence has left`, async () => {
      await using ctdbd = await FakeCtdbd.start({ hosts: `127.0.0.1:${await freePort()}` });
      const smbd = await ctdbd.startSmbd(undefined, options);
      process.kill(targetOf(smbd), 'SIGSTOP');
      ctdbd.run();
      await ctdbd.until('smbd goes on', () => !isRunning(smbd.session) && suspended(smbd).length === 0);
    });

  test("leaves an administrator's ban as it is", async () => {
    await using ctdbd = await startNode();
    const smbd = await ctdbd.startSmbd();
    ctdbd.set({ ...NODE_2_IS_LOST, banS: 600, generation: 1 });
    await ctdbd.until('the session is killed', () => !isRunning(smbd.session));
    await ctdbd.rounds(4);
    assert.deepEqual([ctdbd.state.bans, ctdbd.state.banS], [0, 600]);
  });

  test('stops a node that shuts down only when it is cut off, and without a ban', async () => {
    await using ctdbd = await startNode();
    const smbd = await ctdbd.startSmbd();
    ctdbd.set({ runState: 6 });
    await ctdbd.rounds(5);
    ctdbd.set(NODE_2_IS_LOST);
    await ctdbd.rounds(11);
    assert.deepEqual(alive(smbd), ALL_OF_SMBD);
    ctdbd.set({ ...SHORT_KEEPALIVE, silent: [1] });
    await ctdbd.until('the session is killed', () => !isRunning(smbd.session));
    await ctdbd.rounds(2);
    assert.equal(ctdbd.state.bans, 0);
  });

  test('says so when EnableBans is 0', async () => {
    await using ctdbd = await startNode();
    ctdbd.set({ ...NODE_2_IS_LOST, tunables: { ...ctdbd.state.tunables, EnableBans: 0 } });
    await ctdbd.until('it has failed', () => /EnableBans/.test(ctdbd.lines('fence-failed')));
    const late = await ctdbd.startSmbd();
    await ctdbd.until('a later session is killed too', () => !isRunning(late.session));
  });

  for (const [name, takeBack] of [
    ['says yes', (ctdbd) => appendSetting(ctdbd, 'fence = yes')],
    ['has a typo', (ctdbd) => appendSetting(ctdbd, 'fence = yess')],
    ['is gone', ({ base }) => rm(base.configFile)],
  ])
    test(`obeys a new fence = no, until the file ${name}`, async () => {
      await using ctdbd = await startNode({}, ['-vv']);
      const smbd = await ctdbd.startSmbd();
      await appendSetting(ctdbd, 'fence = no');
      ctdbd.set(NODE_2_IS_LOST);
      await ctdbd.until('the rule has a cause', () => /Fence: fence-no-etcd/.test(ctdbd.log));
      await ctdbd.rounds(5);
      assert.deepEqual([alive(smbd), ctdbd.state.bans], [ALL_OF_SMBD, 0]);
      await takeBack(ctdbd);
      await ctdbd.until('the node is stopped', () => ctdbd.state.bans > 0 && !isRunning(smbd.session));
    });

  // The fence gives etcd 4 s to answer.
  for (const [name, damage] of [
    ['is gone', (file) => rm(file)],
    ['has a mistake', (file) => writeFile(file, 'lock_ttl = soon\n')],
  ])
    test(`keeps its configuration when the file ${name}, and finds a holder on a lost node [real time]`, async () => {
      const netbios_name = name.replaceAll(' ', '-').toUpperCase();
      const [, lease] = /lease (\w+)/.exec(await etcd.etcdctl(['lease', 'grant', '300']));
      const process = { pid: 1, startTicks: 1, bootId: 'boot', namespaces: '1/2' };
      const record = formatHolder({ process, ttlMs: 300_000, refreshMs: 60_000, addresses: ['10.98.0.3'] });
      await etcd.etcdctl(['put', '--lease', lease, `/_locks/_ctdb/${netbios_name}/${lease}`, record]);
      await using ctdbd = await startNode({ hosts: etcd.hosts, netbios_name });
      await ctdbd.rounds(2);
      await damage(ctdbd.base.configFile);
      ctdbd.set(NODE_2_IS_LOST);
      await ctdbd.until('the node is stopped', async () => {
        await etcd.etcdctl(['lease', 'keep-alive', '--once', lease]);
        return (
          ctdbd.state.bans > 0 &&
          ctdbd.lines('fence-other-side').length > 0 &&
          ctdbd.lines('fence-failed').length > 0
        );
      });
      assert.deepEqual(
        [ctdbd.lines('fence-other-side').length, ctdbd.lines('fence-failed').length],
        [1, 1],
        ctdbd.log,
      );
    });

  for (const fence of ['yes', 'no'])
    test(`ends the holder of a hung ctdbd with fence = ${fence}`, async () => {
      const netbios_name = `HUNG-${fence}`;
      await using ctdbd = await FakeCtdbd.start({ hosts: etcd.hosts, netbios_name, lock_ttl: 300, fence });
      const output = await ctdbd.until('a helper holds the lock', async () => {
        const one = ctdbd.run(['-vv'], { isElection: true });
        return (await ctdbd.until('it answers', () => one() || undefined)) === '0' && one;
      });
      await ctdbd.fence();
      const smbd = await ctdbd.startSmbd();
      ctdbd.set(SHORT_KEEPALIVE);
      await ctdbd.rounds(6);
      ctdbd.process.kill('SIGSTOP');
      await ctdbd.until('the rule has a cause', () => CTDBD_HANGS.test(ctdbd.log));
      if (fence === 'yes')
        await ctdbd.until('the addresses are removed', () => ctdbd.removedAddresses.length > 0);
      ctdbd.process.kill('SIGCONT');
      await ctdbd.until('the holder has exited', () => output() === '0EOF');
      await ctdbd.rounds(2);
      assert.equal(ctdbd.lines('lost-ctdbd').length, 1);
      assert.deepEqual(
        [isRunning(smbd.session), ctdbd.state.banS, ctdbd.removedAddresses],
        fence === 'yes' ? [false, 6, PUBLIC_ADDRESSES] : [true, 0, []],
      );
    });

  test('does not take its own stall for a hang of ctdbd, whose answer waits unread', async () => {
    await using ctdbd = await startNode({}, ['-vv']);
    const [smbd, fence] = [await ctdbd.startSmbd(), await ctdbd.fence()];
    ctdbd.set(SHORT_KEEPALIVE);
    await ctdbd.rounds(6);
    ctdbd.set({ clientToStall: fence.pid });
    try {
      await ctdbd.until('the fence stalls', () => processState(fence.pid) === 'T');
      await delay(6_000); // the whole keepalive
    } finally {
      process.kill(fence.pid, 'SIGCONT');
    }
    await ctdbd.rounds(3);
    assert.doesNotMatch(ctdbd.log, CTDBD_HANGS);
    assert.deepEqual([ctdbd.state.bans, alive(smbd)], [0, ALL_OF_SMBD]);
  });

  test('asks all nodes for a takeover run, because only the leader acts on it', async () => {
    await using ctdbd = await FakeCtdbd.start({});
    using own = connectTo(ctdbd.socket);
    own.client.askForTakeoverRun(0);
    assert.equal(await ctdbd.until('the request has come', () => ctdbd.state.takeoverRuns[0]), 'all');
  });

  test('is started again when it is killed, and so is its shell', async () => {
    await using ctdbd = await startNode();
    const first = await ctdbd.fence();
    process.kill(first.pid, 'SIGKILL');
    const second = await ctdbd.fence(first);
    process.kill(second.parentPid, 'SIGKILL');
    const third = await ctdbd.fence(second);
    await ctdbd.until('the former fence has exited', () => !isRunning(second.pid));
    process.kill(third.pid, 'SIGTERM');
    await ctdbd.fence(third);
    await ctdbd.until('each time is logged', () => ctdbd.lines('fence-failed').length === 3);
  });

  test('takes no packet of another protocol for an answer, and says so', async () => {
    await using ctdbd = await startNode();
    ctdbd.set({ ...NODE_2_IS_LOST, version: 2 });
    await ctdbd.until('it has failed', () => /version 2/.test(ctdbd.lines('fence-failed')));
    assert.deepEqual(
      ctdbd.fenceProcesses().filter(({ name }) => name === FENCE_TITLE),
      [],
    );
    ctdbd.set({ version: 1 });
    await ctdbd.until('it stops the node', () => ctdbd.state.bans > 0);
    assert.equal(ctdbd.lines('fence-failed').length, 1);
  });

  test('logs a handover', async () => {
    await using ctdbd = await startNode();
    using command = connectTo(ctdbd.socket);
    command.client.send('all', { kind: 'handover', from: 0, to: [1] });
    await ctdbd.until('it is logged', () => ctdbd.lines('info-handover').length === 1);
  });
});

// One at a time, because each replaces functions of this process for seconds.
void describe("a fence that cannot read a session's threads", () => {
  for (const [name, library, { seen = [], failures = Infinity }, signals] of [
    ['kills a session of libgfapi', 'libgfapi', {}, ['SIGKILL']],
    [
      'kills a session of libgfapi beside one of Ceph',
      'libgfapi',
      { seen: ['libcephfs', 'libgfapi'] },
      ['SIGKILL'],
    ],
    ['spares a session on a node with only Ceph', 'libcephfs', { seen: ['libcephfs'] }, []],
    ['spares a session of libcephfs that shows later', 'libcephfs', { failures: 1 }, []],
  ])
    test(name, async ({ mock }) => {
      await using ctdbd = await FakeCtdbd.start({});
      const errors = [];
      const sessions = new Sessions(ctdbd.process.pid, (what) => errors.push(what));
      for (const one of seen) await ctdbd.startCachingSession('/dev/null', true, one);
      sessions.end(false);
      const session = await ctdbd.startCachingSession('/dev/null', true, library);
      const { readdirSync } = fs;
      mock.method(fs, 'readdirSync', (path, ...rest) =>
        path === `/proc/${session}/task` && errors.length < failures
          ? assert.fail('too many open files')
          : readdirSync(path, ...rest),
      );
      syncBuiltinESMExports();
      const kill = mock.method(process, 'kill');
      assert.equal(sessions.end(false), 'caching');
      await sessions.untilGraceIsOver();
      const sent = kill.mock.calls.flatMap(({ arguments: [pid, signal] }) => (pid === session ? signal : []));
      mock.restoreAll();
      syncBuiltinESMExports();
      assert.notEqual(errors.length, 0);
      assert.deepEqual(sent, ['SIGTERM', 'SIGCONT', ...signals]);
    });
});

const READINGS = {
  "the session's stat": ({ session }) => ['readFileSync', `/proc/${session}/stat`],
  "the listener's stat": ({ listener }) => ['readFileSync', `/proc/${listener}/stat`],
  'the list of processes': () => ['readdirSync', '/proc'],
};

/** Does a guard's work for a new smbd. `fails` says whether the nth reading of `what` fails. */
async function endSuspension(ctdbd, mock, listener, what, fails) {
  const smbd = await ctdbd.startSmbd(undefined, { detached: true });
  if (listener === 'suspended') {
    process.kill(-smbd.listener, 'SIGSTOP');
    await ctdbd.until('it is suspended', () => suspended(smbd).length === ALL_OF_SMBD.length);
  }
  const [method, failing] = READINGS[what](smbd);
  const read = fs[method];
  let readings = 0;
  mock.method(fs, method, (path, ...rest) =>
    path === failing && fails((readings += 1)) ? assert.fail('out of memory') : read(path, ...rest),
  );
  syncBuiltinESMExports();
  const listeners = [{ pid: smbd.listener, groupId: smbd.listener }];
  const left = new Sessions(undefined, () => undefined).endSuspensionOf(listeners);
  mock.restoreAll();
  syncBuiltinESMExports();
  assert.notEqual(readings, 0);
  return { smbd, left, readings };
}

// The listener runs if it is a shell's job, or if the fence has died just after its SIGCONT.
for (const listener of ['suspended', 'running'])
  for (const what of Object.keys(READINGS))
    test(`a guard ends just the session of a ${listener} listener, whichever reading of ${what} fails`, async ({
      mock,
    }) => {
      for (let nth = 1, hasFailed = true; hasFailed; nth += 1) {
        await using ctdbd = await FakeCtdbd.start({});
        const { smbd, left, readings } = await endSuspension(ctdbd, mock, listener, what, (n) => n === nth);
        assert.equal(left, 'none', `reading ${nth}`);
        await ctdbd.until(
          `smbd goes on without it, after reading ${nth}`,
          () => !isRunning(smbd.session) && suspended(smbd).length === 0,
        );
        assert.deepEqual(alive(smbd), ['listener', 'notifyd'], `reading ${nth}`);
        hasFailed = readings >= nth;
      }
    });

test('a guard that cannot list the processes leaves smbd suspended', async ({ mock }) => {
  await using ctdbd = await FakeCtdbd.start({});
  const { smbd, left } = await endSuspension(ctdbd, mock, 'suspended', 'the list of processes', () => true);
  assert.equal(left, 'unknown');
  assert.deepEqual(suspended(smbd), ALL_OF_SMBD);
});
