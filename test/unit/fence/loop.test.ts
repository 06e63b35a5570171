// What the fence does and tells, in which order. The model in test/model judges whether that is safe.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { DEFAULT_TCP } from '../../../src/ctdb/tcp-settings.ts';
import { Fence } from '../../../src/fence/loop.ts';
import { STEP_MS } from '../../../src/fence/timing.ts';
import { addressOf, stateOf } from '../../support/fence-doubles.ts';

const FAST = { deadMs: 6_000, intervalMs: 1_000, publicAddresses: ['192.0.2.1'] };
const INACTIVE = { isRecovered: false, isRecovering: true, isFrozen: true };
const without = (lost) =>
  [0, 1, 2].map((pnn) => ({ pnn, address: addressOf(pnn), isDisconnected: pnn === lost }));

/**
 * Runs a fence, and returns what it has done as `[millisecond, action]`, and what it has reported.
 * @param stateAt the changes to ctdbd's state at a time; undefined while ctdbd hangs
 * @param holder what etcd shows of the holder
 * @param readingMs how long etcd has taken to show it
 * @param tcp the changes to the kernel's settings
 * @param onRead called with the time of each reading of the whole state
 * @param releaseMs from the suspension until CTDB has released the addresses
 * @param silentFromMs from then on, the other nodes answer no ping
 * @param stallsAt where the fence stalls once, for 10 s
 * @param at called before each step
 */
function run({
  ms,
  stateAt,
  at = () => undefined,
  isEnabled = true,
  isLockFree = false,
  holder,
  readingMs = 0,
  helpers = [],
  addressHosts = [0],
  releaseMs = 0,
  stallsAt,
  silentFromMs = Infinity,
  tcp = {},
  onRead,
}) {
  let nowMs = 0;
  let onView, told, goneAtMs;
  const [actions, reports, owed, reads, searches] = [[], [], [], [], []];
  const stall = (place) => {
    if (place === stallsAt && nowMs >= 3_000 && nowMs < 6_000) nowMs += 10_000;
  };
  const ignore = () => undefined;
  const note = (action) => () => void actions.push([nowMs, action]);
  const logged = (id) => void actions.push([nowMs, id]);
  const fence = new Fence({
    now: () => nowMs,
    log: { error: logged, notice: logged, detail: ignore },
    report: (changes) => reports.push(changes),
    daemon: {
      readState: (on) => (onRead?.(nowMs), owed.push((state) => on((told = state)))),
      checkState: (on) => owed.push((state) => on(!isDeepStrictEqual(state, told))),
      ping: (_, on) => nowMs < silentFromMs && owed.push(() => on(Infinity)),
      ban: note('ban'),
      resign: note('resign'),
      setRecoveryMode: note('recovery mode'),
      callElection: note('election'),
      flush: () => stall('write'),
      announceAddresses: note('announce'),
      readAddressHosts: (on) => on(addressHosts),
      askForTakeoverRun: note('takeover run'),
      deferRecovery: ignore,
      send: ignore,
    },
    machine: {
      findListeners: ignore,
      tickleClients: ignore,
      suspendSessions: () => {
        searches.push(nowMs);
        if (goneAtMs === undefined) note('suspend')();
        goneAtMs ??= nowMs + releaseMs;
      },
      hasAddress: () => nowMs < goneAtMs,
      removeAddresses: () => {
        note('remove')();
        goneAtMs = nowMs;
      },
      endSessions: () => (note('kill')(), 'none'),
      helpers: () => (stall('search for the holder'), helpers),
      endHelper: ignore,
      tcpSettings: () => ({ ...DEFAULT_TCP, ...tcp }),
    },
    watchLock: (on) => ((onView = on), () => (onView = undefined)),
    readIsEnabled: (on) => reads.push(on),
  });
  for (; nowMs < ms; nowMs += STEP_MS) {
    at(nowMs, fence);
    const firedAtMs = nowMs;
    fence.step(firedAtMs);
    // The timer is overdue after a stall, and can fire before ctdbd has answered what was just written.
    if (stallsAt === 'write' && nowMs > firedAtMs) fence.step(nowMs);
    const changes = stateAt(nowMs);
    do {
      for (const on of reads.splice(0)) on(isEnabled);
      while (changes !== undefined && owed.length > 0) owed.shift()(stateOf({ ...FAST, ...changes }));
    } while (reads.length > 0);
    if (isLockFree || holder) onView?.({ sentAtMs: nowMs - readingMs, holder });
  }
  const timesOf = (wanted) => actions.flatMap(([atMs, action]) => (action === wanted ? atMs : []));
  return { actions, reports, searches, timesOf };
}

const hangsAfterFirstAnswer = (atMs) => (atMs === 0 ? {} : undefined);
const leads = (pnn, untilMs) => (atMs, fence) => atMs > 0 && atMs < untilMs && fence.onLeader(pnn);

test('the sessions of a hung ctdbd stop at once, and are killed when its addresses have had a step to go', () => {
  assert.deepEqual(run({ ms: 4_750, stateAt: hangsAfterFirstAnswer, releaseMs: Infinity }).actions, [
    [4_250, 'suspend'],
    [4_250, 'ban'],
    [4_250, 'remove'],
    [4_250, 'fence-ctdbd'],
    [4_500, 'kill'],
  ]);
});

test('the search for sessions is repeated at each step of a suspension, because a listener may run on', () => {
  const stateAt = (atMs) => (atMs < 1_000 ? {} : { ...INACTIVE, isStopped: true });
  const { searches, timesOf } = run({ ms: 3_000, stateAt, releaseMs: 1_000 });
  assert.deepEqual([[...new Set(searches)], timesOf('kill')[0]], [[1_000, 1_250, 1_500, 1_750], 2_000]);
});

test('no session stays suspended when ctdbd wakes before that step', () => {
  const { timesOf } = run({ ms: 5_000, stateAt: (atMs) => (atMs === 0 || atMs >= 4_250 ? {} : undefined) });
  assert.deepEqual([timesOf('suspend'), timesOf('kill')[0]], [[4_250], 4_500]);
});

test('the sessions of a ctdbd that has never answered are killed at once, and the log says that its addresses stay', () => {
  assert.deepEqual(run({ ms: 4_250, stateAt: () => undefined }).actions, [
    [4_000, 'suspend'],
    [4_000, 'kill'],
    [4_000, 'fence-ctdbd'],
    [4_000, 'fence-failed'],
  ]);
});

for (const [name, changes] of [
  ['stopped', { isStopped: true }],
  ['banned', { banS: 60 }],
]) {
  const scene = {
    ms: 5_000,
    at: leads(0, 1_500),
    stateAt: (atMs) => (atMs < 1_250 ? {} : { ...INACTIVE, ...changes }),
  };

  test(`a leader that others have ${name} suspends its sessions within a step and resigns, but does not count as fenced`, () => {
    const { actions, reports } = run(scene);
    assert.deepEqual(
      new Set(actions.map(String)),
      new Set(['1250,resign', '1250,suspend', '1250,fence-inactive', '1500,kill']),
    );
    assert.deepEqual(reports, [{ fenced: undefined }]);
  });

  test(`with fence = no, a leader that others have ${name} only resigns`, () => {
    assert.deepEqual(run({ ...scene, isEnabled: false }).actions, [[1_250, 'resign']]);
  });
}

/** The first time of `ban`, `remove` and `kill`, from the suspension. */
function stopOf(scene) {
  const { timesOf } = run({ ms: 40_000, ...scene });
  return ['ban', 'remove', 'kill'].map((action) => timesOf(action)[0] - timesOf('suspend')[0]);
}

const NEVER = NaN;
const RESET = {
  stateAt: () => ({}),
  at: (atMs, fence) => atMs === 1_250 && fence.onNote({ kind: 'reset', pnn: 1, rank: 5, agoMs: 0 }),
};
const cutOff = (changes) => ({ stateAt: () => changes, silentFromMs: 2_000 });
/** Node 2 is down and etcd is silent, so the leader's broadcasts end with its lease. */
const outage = (leaseMs, vnnMap = [0, 1]) => ({
  stateAt: () => ({ deadMs: 25_000, nodes: without(2), vnnMap }),
  at: leads(1, leaseMs),
});
const stopped = (isFrozen) => ({
  stateAt: (atMs) => (atMs < 1_250 ? {} : { ...INACTIVE, isStopped: true, isFrozen }),
});

for (const [name, scene, releaseMs, expected] of [
  ['CTDB releases the addresses of a node that is cut off', cutOff({}), 750, [0, NEVER, 750]],
  ['the fence removes those that the others can take over', cutOff({}), Infinity, [0, 2_000, 2_250]],
  ['that is later with the default keepalive', cutOff({ deadMs: 25_000 }), Infinity, [0, 3_500, 3_750]],
  ['after a reset CTDB gets one second', RESET, Infinity, [0, 1_000, 1_250]],
  [
    'CTDB gets the usual time when etcd fails while a node is down',
    outage(7_500),
    Infinity,
    [0, 3_500, 3_750],
  ],
  ['also with a long lock_ttl', outage(25_000), Infinity, [0, 3_500, 3_750]],
  [
    'but one second if no recovery has left that node out',
    outage(7_500, [0, 1, 2]),
    Infinity,
    [0, 1_000, 1_250],
  ],
  ['and one second after a pause', { ...outage(7_500), stallsAt: 'write' }, Infinity, [0, 1_000, 1_250]],
  ['the addresses of a stopped node are left to CTDB', stopped(true), 6_000, [NEVER, NEVER, 6_000]],
  ['its sessions end although an address stays', stopped(true), Infinity, [NEVER, NEVER, 10_000]],
  ['they end sooner if they keep a database from freezing', stopped(false), Infinity, [NEVER, NEVER, 4_000]],
])
  test(`in a stop: ${name}`, () => assert.deepEqual(stopOf({ ...scene, releaseMs }), expected));

test('smbd goes on when the connection to ctdbd ends during the suspension', () => {
  const at = (atMs, fence) => atMs === 2_000 && fence.close();
  assert.deepEqual(stopOf({ ...stopped(true), at, releaseMs: Infinity }), [NEVER, NEVER, 750]);
});

test('no stop begins after the connection to ctdbd has ended', () => {
  const stateAt = (atMs) => {
    if (atMs === 1_250) fences[0].close(); // between the step and the reading of the setting
    return {};
  };
  const fences = [];
  const at = (atMs, fence) => (fences.push(fence), RESET.at(atMs, fence));
  assert.deepEqual(run({ ms: 1_500, stateAt, at }).actions, []);
});

test('a ctdbd that hangs just after a renewal of its ban finds another when it wakes', () => {
  const stateAt = (atMs) => (atMs < 6_250 ? {} : atMs < 6_500 ? { ...INACTIVE, banS: 6 } : undefined);
  assert.deepEqual(run({ ms: 12_000, stateAt, silentFromMs: 2_000 }).timesOf('ban'), [6_000, 7_250]);
});

for (const place of ['write', 'search for the holder'])
  test(`a stall of the fence is no silence of ctdbd or of another node: at the ${place}`, () => {
    const stateAt = () => ({ isRecovering: true });
    assert.deepEqual(run({ ms: 20_000, stateAt, at: leads(1, 500), stallsAt: place }).actions, []);
  });

test('the ban follows its cause at once, also if ctdbd owes another answer then', () => {
  const { timesOf } = run({ ms: 2_000, ...RESET });
  assert.deepEqual([timesOf('fence-reset'), timesOf('ban')[0]], [[1_250], 1_250]);
});

for (const releaseMs of [0, Infinity])
  test(`a stop gets its ban although its cause ends before ctdbd answers, ${releaseMs ? 'with' : 'without'} addresses`, () => {
    // A leader's broadcast ends the cause.
    const stateAt = (atMs) =>
      atMs >= 5_250 && atMs < 5_750 ? undefined : { nodes: without(atMs < 1_000 ? undefined : 2) };
    const at = (atMs, fence) => atMs >= 5_500 && fence.onLeader(1);
    const { timesOf } = run({ ms: 7_000, stateAt, at, releaseMs });
    assert.deepEqual([timesOf('fence-no-etcd'), timesOf('ban')], [[5_250], [5_750]]);
  });

test('a stop is reported with its cause until a recovery has taken the node back', () => {
  const stateAt = (atMs) =>
    atMs === 0 || atMs >= 8_000 ? {} : atMs < 6_000 ? undefined : { ...INACTIVE, banS: 6 };
  const causes = (ms) => run({ ms, stateAt }).reports.map(({ fenced }) => fenced?.cause);
  assert.deepEqual(causes(8_000), [undefined, 'fence-ctdbd']);
  assert.deepEqual(causes(9_000), [undefined, 'fence-ctdbd', undefined]);
});

test('a new fence leaves the report of a node that is still fenced as it is', () => {
  assert.deepEqual(run({ ms: 2_000, stateAt: () => INACTIVE }).reports, []);
});

/** Each 10 s, a recovery begins, ctdbd hangs for 6 s, and the node is banned. */
const slowRecoveries = (between) => (atMs) => {
  const inMs = atMs % 10_000;
  if (inMs < 1_000) return { isRecovering: true, generation: 7 + Math.floor(atMs / 10_000) };
  return inMs < 7_000 ? undefined : inMs < 9_000 ? { ...INACTIVE, banS: 6 } : between;
};

test('the second stop during one recovery names the command that ends the loop', () => {
  const { timesOf, reports } = run({ ms: 20_000, stateAt: slowRecoveries(INACTIVE) });
  assert.deepEqual(timesOf('fence-recovery-loop'), timesOf('fence-ctdbd').slice(1));
  const { giveUpMs, command } = reports.find(({ recoveryLoop }) => recoveryLoop).recoveryLoop;
  assert.deepEqual(
    [giveUpMs, command],
    [6_000, 'for n in 0 1 2; do ctdb -n $n setvar KeepaliveLimit 30; done'],
  );
});

test('a release and a stop in one attempt are no loop, nor are stops in two recoveries', () => {
  const { timesOf } = run({ ms: 20_000, stateAt: slowRecoveries({}), helpers: [7] });
  assert.deepEqual(
    ['lost-ctdbd', 'fence-ctdbd', 'fence-recovery-loop'].map((id) => timesOf(id).length),
    [2, 2, 0],
  );
});

test('the command also raises ControlTimeout where that would undercut the new keepalive', () => {
  const stateAt = (atMs) => {
    const changes = slowRecoveries(INACTIVE)(atMs);
    return changes && { ...changes, controlTimeoutMs: 20_000 };
  };
  const { command } = run({ ms: 20_000, stateAt }).reports.find(
    ({ recoveryLoop }) => recoveryLoop,
  ).recoveryLoop;
  assert.match(command, /setvar ControlTimeout 30;.* setvar KeepaliveLimit 30;/);
});

test('the command raises the limits of the kernel first, and lowers no keepalive', () => {
  const stateAt = (atMs) => {
    const changes = slowRecoveries(INACTIVE)(atMs);
    return changes && { ...changes, deadMs: 40_000 };
  };
  const tcp = { retries2: 5, keepalive_time: 2, keepalive_intvl: 1, keepalive_probes: 4 };
  const { reports } = run({ ms: 20_000, stateAt, tcp });
  assert.match(
    reports.find(({ recoveryLoop }) => recoveryLoop).recoveryLoop.command,
    /^onnode all sysctl -w net.ipv4.tcp_retries2=7 net.ipv4.tcp_keepalive_time=26 && .* KeepaliveLimit 40;/,
  );
});

test('a stop names the lost node by number and address', () => {
  const { reports } = run({ ms: 10_000, stateAt: (atMs) => (atMs < 1_000 ? {} : { nodes: without(2) }) });
  assert.match(reports.find(({ fenced }) => fenced).fenced.reason, /node 2 \(10.0.0.3\)/);
});

test('after a node is retired, ctdbd is asked as seldom as before its loss', () => {
  const askedAtMs = [];
  const nodesAt = (atMs) => without(atMs < 10_000 ? undefined : 2).slice(0, atMs < 11_000 ? 3 : 2);
  run({
    ms: 30_000,
    at: leads(0, Infinity),
    stateAt: (atMs) => ({ nodes: nodesAt(atMs) }),
    onRead: (atMs) => askedAtMs.push(atMs),
  });
  const countFrom = (fromMs) => askedAtMs.filter((atMs) => atMs >= fromMs && atMs < fromMs + 8_000).length;
  assert.deepEqual([countFrom(1_000), countFrom(20_000)], [4, 4]);
});

test('the election is called once, after recovery mode is set, when the leader is lost and the lock is free', () => {
  const electionsOf = (lost, isLockFree) =>
    run({
      ms: 4_000,
      isLockFree,
      at: leads(2, 1_000),
      stateAt: (atMs) => (atMs < 1_000 ? {} : { nodes: without(lost) }),
    })
      .actions.filter(([, action]) => ['recovery mode', 'election'].includes(action))
      .map(String);
  assert.deepEqual(
    [electionsOf(2, true), electionsOf(2, false), electionsOf(1, true)],
    [['1000,recovery mode', '1000,election'], [], []],
  );
});

test('after a recovery the addresses are announced, unless the node is fenced', () => {
  const at = (atMs, fence) => atMs % 1_000 === 500 && fence.onRecovered();
  const { timesOf } = run({ ms: 3_000, at, stateAt: (atMs) => (atMs < 1_000 ? {} : INACTIVE) });
  assert.deepEqual(timesOf('announce'), [500]);
});

for (const [name, addressHosts, changes, expected] of [
  ['asks for one takeover run if it has no address and another node has two', [1, 2, 2], {}, [3_000]],
  ['asks for none if it has an address', [0, 2, 2, 2], {}, []],
  ['asks for none if there are fewer addresses than nodes', [1, 2], {}, []],
  ['asks for none while it is unhealthy', [1, 2, 2], { isUnhealthy: true }, []],
  ['asks for none while it starts', [1, 2, 2], { runState: 'starting' }, []],
])
  test(`a node that a recovery takes back ${name}`, () => {
    const stateAt = (atMs) => (atMs < 3_000 ? INACTIVE : changes);
    const at = (atMs, fence) => [1_000, 3_000].includes(atMs) && fence.onRecovered();
    const { timesOf } = run({ ms: 8_000, stateAt, at, addressHosts });
    assert.deepEqual([timesOf('announce'), timesOf('takeover run')], [[3_000], expected]);
  });

for (const [name, stateAt, successesMs, expected] of [
  ['attempts of 5 s that fail', (atMs) => ({ generation: 2 + Math.floor(atMs / 5_000) }), [], [1, 2, 3]],
  [
    'only the failures since the last success',
    (atMs) => ({ generation: 2 + Math.floor(atMs / 5_000) }),
    [12_000],
    [1, 0, 1],
  ],
  [
    'nothing for recoveries that succeed before it has seen them',
    (atMs) => ({ generation: 2 + Math.floor(atMs / 10_000) }),
    [10_000, 20_000],
    [0, 0],
  ],
  [
    'nothing for one slow recovery',
    (atMs) => (atMs < 1_000 ? {} : { generation: 99, isRecovering: true }),
    [],
    [],
  ],
  [
    'nothing for a ban and the recovery after it',
    (atMs) => (atMs < 1_000 ? {} : atMs < 9_000 ? { ...INACTIVE, generation: 1 } : { generation: 99 }),
    [],
    [],
  ],
])
  test(`the fence counts ${name}`, () => {
    const at = (atMs, fence) => successesMs.includes(atMs) && fence.onRecovered();
    const told = run({ ms: 22_000, stateAt, at }).reports.filter((one) => 'failedRecoveries' in one);
    assert.deepEqual(
      told.map(({ failedRecoveries }) => failedRecoveries?.count ?? 0),
      expected,
    );
  });

const holderOn = (pnn, renewedAfterMs) => ({ record: { addresses: [addressOf(pnn)] }, renewedAfterMs });

for (const [name, holder, isTold, changes] of [
  ['of a holder here that renews', holderOn(0, 1), true],
  ['of one on a connected node', holderOn(1, 1), true],
  ['nothing of one on a lost node', holderOn(2, 1), false],
  ['nothing of one of another cluster', holderOn(9, 1), false],
  ['nothing of one that was not seen to renew', holderOn(0, undefined), false],
  ['nothing outside a recovery', holderOn(0, 1), false, { isRecovering: false }],
  ['nothing while the nodes are only quiet', holderOn(0, 1), false, { nodes: without() }],
])
  test(`the fence tells the lock check ${name}`, () => {
    const stateAt = (atMs) => (atMs < 1_000 ? {} : { nodes: without(2), isRecovering: true, ...changes });
    const { reports } = run({ ms: 4_000, stateAt, holder, silentFromMs: 1_000, at: leads(0, Infinity) });
    assert.equal(reports.filter((one) => 'holderSeenAt' in one).length > 1, isTold);
  });

test('the fence dates its sight of the holder from the send of the reading', (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 10_000 });
  const stateAt = (atMs) => (atMs < 1_000 ? {} : { nodes: without(2), isRecovering: true });
  const { reports } = run({ ms: 4_000, stateAt, holder: holderOn(1, 1), readingMs: 700 });
  assert.equal(Date.parse(reports.findLast((one) => 'holderSeenAt' in one).holderSeenAt), 9_300);
});
