// The fence against a scripted `ctdb`, whose outputs are those of CTDB 4.17. test/ctdb has the real one.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findRecoverd } from '../../../src/ctdb/caller.ts';
import { FenceWatch } from '../../../src/ctdb/fence.ts';
import { readFenceOrder } from '../../../src/ctdb/fence-launcher.ts';
import { readFenceState } from '../../../src/ctdb/fence-probe.ts';
import { formatHolder } from '../../../src/lock/holder-record.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const ok = (stdout) => ({ kind: 'exited', code: 0, stdout, stderr: '' });
const failed = (stderr) => ({ kind: 'exited', code: 1, stdout: '', stderr });
const PINGS = {
  answers: ok('response from 1 time=0.000100 sec  (3 clients)'),
  silent: failed('Control PING failed to node 1, ret=110'),
  disconnected: failed('Node 1 has status DISCONNECTED|UNHEALTHY|INACTIVE'),
  absent: failed('Node 1 does not exist'),
  unasked: failed('Failed to get nodemap from node 0'),
};
const UNREACHABLE = { kind: 'unreachable' };
const FORMER_HOLDER = { host: 'fs0', pid: 100 };

function heldOn(pnn, aliveAfterMs, fields = { addresses: [`10.0.0.${pnn}`] }) {
  const process = { pid: 100, startTicks: 1, bootId: 'boot', namespaces: '1/2' };
  const value = formatHolder({ host: `fs${pnn}`, process, ttlMs: 9_000, refreshMs: 2_000, ...fields });
  return { kind: 'held', value, aliveAfterMs };
}

/** Node 0 of three, in an election. */
class Node {
  clock = new FakeClock();
  reaches = ['answers', 'answers', 'disconnected'];
  frozen = 0;
  recovering = 1;
  banned = 0;
  stopped = 0;
  runState = 'RUNNING';
  /** Outcomes by command; `all` is that of every command. */
  outcomes = {};
  bans = [];
  errorIds = [];
  detailIds = new Set();
  isDone = false;

  constructor(state) {
    Object.assign(this, state);
  }

  run = async (_, args) => {
    const command = args.find((word) => /^[a-z]/.test(word));
    const rows = this.reaches
      .map((_, pnn) => `|${pnn}|10.0.0.${pnn}|${this.banned}|${this.stopped}|`)
      .join('\n');
    const commands = {
      statistics: () => ok(` frozen      ${this.frozen}\n recovering      ${this.recovering}\n`),
      listnodes: () => ok(rows),
      nodestatus: () => ok(`|Node|IP|Banned|Stopped|\n${rows}`),
      ping: () => PINGS[this.reaches[args.at(-2)]],
      runstate: () => ok(this.runState),
      listvars: () => ok('EnableBans = 1'),
      leader: () => ok('UNKNOWN'),
      ban: () => {
        this.bans.push(Number(args.at(-1)));
        this.frozen = 1;
        return { kind: 'timeout' };
      },
    };
    return this.outcomes.all ?? this.outcomes[command] ?? commands[command]();
  };

  /** Starts the fence, unless it runs, and lets it see `view` for `ms`. */
  async see(view, ms = 5_000) {
    if (this.watch === undefined) {
      const log = { error: (id) => this.errorIds.push(id), detail: (id) => this.detailIds.add(id) };
      this.watch = new FenceWatch({ ...this, log });
      void this.watch.run().then(() => (this.isDone = true));
    }
    this.watch.update(view);
    await this.clock.advance(ms);
    return { bans: this.bans, errorIds: this.errorIds, isDone: this.isDone };
  }
}

const WATCHES = { bans: [], errorIds: [], isDone: false };
const EXITS = { ...WATCHES, isDone: true };
const FAILS = { ...EXITS, errorIds: ['fence-failed'] };
const fences = (id, seconds = 5) => ({ bans: [seconds], errorIds: [id], isDone: true });
const third = (reach) => ({ reaches: ['answers', 'answers', reach] });
const leader = { formerHolder: FORMER_HOLDER };

for (const [name, state, view, expected] of [
  ['one ban and one line without etcd and a node', {}, UNREACHABLE, fences('fence-no-etcd')],
  [
    'a former leader does not wait for CTDB',
    { ...leader, ...third('silent') },
    UNREACHABLE,
    fences('fence-no-etcd', 25),
  ],
  ['a former leader does not wait for a renewal', leader, heldOn(2), fences('fence-other-side')],
  ['a former leader ignores its own old key', { ...leader, recovering: 0 }, heldOn(0), WATCHES],
  ['a former leader exits with a leader on its side', { ...leader, recovering: 0 }, heldOn(1), EXITS],
  ['the key of a dead leader fences nobody', {}, heldOn(2), WATCHES],
  ['an older helper renews out of reach', {}, heldOn(2, 1_000, {}), fences('fence-other-side')],
  ['an older helper leads on this side', { outcomes: { leader: ok('1') } }, heldOn(1, 1_000, {}), WATCHES],
  ['a node that is only in the nodes file is not missing', third('absent'), UNREACHABLE, WATCHES],
  [
    'ctdbd names the nodes when their file hangs',
    { outcomes: { listnodes: { kind: 'timeout' } } },
    UNREACHABLE,
    fences('fence-no-etcd'),
  ],
  ['a ping that was never sent shows nothing', { ...leader, ...third('unasked') }, UNREACHABLE, WATCHES],
  ['a frozen node is left alone', { frozen: 1 }, UNREACHABLE, EXITS],
  ['a ban is not replaced while the databases still freeze', { banned: 1 }, UNREACHABLE, WATCHES],
  ['a node that shuts down is left alone', { runState: 'SHUTDOWN' }, UNREACHABLE, EXITS],
  [
    'it exits with ctdbd',
    { outcomes: { all: failed('Failed to connect to CTDB daemon') } },
    UNREACHABLE,
    EXITS,
  ],
  ['it says when bans are disabled', { outcomes: { listvars: ok('EnableBans = 0') } }, UNREACHABLE, FAILS],
  ['it says when ctdb is not installed', { outcomes: { all: { kind: 'missing' } } }, UNREACHABLE, FAILS],
])
  test(name, async () => {
    assert.deepEqual(await new Node(state).see(view), expected);
  });

test('a renewal counts only after the node was given up, and then at once', async () => {
  const node = new Node(third('silent'));
  assert.deepEqual(await node.see(heldOn(2, 1_000)), WATCHES);
  node.reaches[2] = 'disconnected';
  assert.deepEqual(await node.see(heldOn(2, node.clock.now())), WATCHES);
  assert.deepEqual((await node.see(heldOn(2, node.clock.now()), 0)).bans, [5]);
});

test('in an outage of etcd, a former leader survives a slow peer, but not a lost one', async () => {
  const node = new Node({ ...leader, ...third('answers') });
  assert.deepEqual(await node.see(UNREACHABLE), WATCHES);
  assert.deepEqual([...node.detailIds], ['info-fence']);
  node.reaches[2] = 'silent';
  assert.deepEqual(await node.see(UNREACHABLE), WATCHES);
  node.reaches[2] = 'disconnected';
  assert.deepEqual(await node.see(UNREACHABLE), fences('fence-no-etcd'));
});

test('a ctdbd that hangs is judged by what is true when it wakes', async () => {
  for (const [reach, expected] of [
    ['answers', WATCHES],
    ['disconnected', fences('fence-other-side')],
  ]) {
    const node = new Node({ ...leader, outcomes: { all: { kind: 'timeout' } } });
    assert.deepEqual(await node.see(heldOn(2), 60_000), WATCHES);
    Object.assign(node, third(reach), { outcomes: {} });
    assert.deepEqual(await node.see(heldOn(2)), expected);
  }
});

test('a ban that had no effect is repeated, without a second line', async () => {
  const node = new Node({ outcomes: { ban: { kind: 'timeout' } } });
  await node.see(UNREACHABLE);
  node.outcomes = {};
  assert.deepEqual(await node.see(UNREACHABLE), fences('fence-no-etcd'));
});

test('a fenced node is told from one that is banned, stopped or starting', async () => {
  for (const [state, expected] of [
    [{ frozen: 0 }, 'serving'],
    [{}, 'fenced'],
    [{ banned: 1 }, 'banned'],
    [{ outcomes: { nodestatus: failed('Warning: All nodes are banned.') } }, 'banned'],
    [{ stopped: 1 }, 'stopped'],
    [{ runState: 'FIRST_RECOVERY' }, 'starting'],
    [{ outcomes: { all: { kind: 'timeout' } } }, undefined],
  ])
    assert.equal(await readFenceState(new Node({ frozen: 1, ...state }).run), expected);
});

test('nothing that is run by hand is a fence, or gets one', () => {
  assert.equal(findRecoverd({ CTDB_BASE: '/etc/ctdb' }), undefined);
  assert.equal(readFenceOrder(['--fence'], {}), undefined);
});
