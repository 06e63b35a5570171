import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { moveLead, untilReadyForStop } from '../../../src/commands/handover/move.ts';
import { planHandover } from '../../../src/commands/handover/plan.ts';
import { DROP_IN_FILES } from '../../../src/ctdb/drop-in.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const LEADER_TIMEOUT_MS = 5_000;
const FLAGS = ['Disconnected', 'Banned', 'Stopped', 'Disabled', 'Unhealthy'];
const isInactive = ({ flag }) => FLAGS.slice(0, 3).includes(flag);
const printed = (stdout, code = 0) => ({ kind: 'exited', code, stdout, stderr: '' });

/** Three nodes behind the tool `ctdb` of node 1. Node 0 leads, and the lowest node that can wins an election. */
class FakeCtdb {
  clock = new FakeClock();
  interrupt = new AbortController();
  interrupted = this.interrupt.signal;
  nodes = [0, 1, 2].map((pnn) => ({ pnn, mayLead: true }));
  leader = 0;
  version = '4.17.12-Debian';
  recoversUntilMs = 0;
  changes = [];

  constructor({ nodes = {}, ...fields } = {}) {
    Object.assign(this, fields);
    for (const node of this.nodes) Object.assign(node, nodes[node.pnn]);
  }

  get roles() {
    return this.nodes.map(({ mayLead }) => mayLead);
  }

  in(ms, action) {
    this.clock.at(this.clock.now() + ms, action);
  }

  run = async (_, args, timeoutMs) => {
    const [, pnn = 1, command, value] = /^-T \d+ (?:-X )?(?:-n (\d) )?(\w+) ?(.*)/.exec(args.join(' '));
    const node = this.nodes[pnn];
    if (command === 'version') return printed(this.version);
    if (this.isDown || node.isSilent || node.flag === 'Disconnected') return printed('', 1);
    if (command === 'leader') return this.#nextBroadcast(timeoutMs);
    if (command === 'setleaderrole') return this.#setRole(node, value);
    const row = (one) =>
      `|${one.pnn}|${FLAGS.map((flag) => +(one.flag === flag)).join('|')}|${+isInactive(one)}|${one === node ? 'Y' : 'N'}|`;
    const outputs = {
      pnn: '1',
      listvars: 'RerecoveryTimeout = 7',
      statistics: ` recovering ${+(isInactive(node) || this.clock.now() < this.recoversUntilMs)}`,
      getcapabilities: `|LEADER|LMASTER|\n|${+node.mayLead}|1|`,
      nodestatus: [`|Node|${FLAGS.join('|')}|Inactive|ThisNode|`, ...this.nodes.map(row)].join('\n'),
    };
    return printed(outputs[command]);
  };

  async #nextBroadcast(timeoutMs) {
    for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += 1_000) {
      await new Promise((resolve) => this.in(1_000, resolve));
      if (this.leader !== undefined) return printed(String(this.leader));
    }
    return { kind: 'timeout' };
  }

  #setRole(node, role) {
    this.changes.push(`${node.pnn} ${role}`);
    node.mayLead = role === 'on';
    if (!node.mayLead && node.pnn === this.leader) {
      // One more broadcast can be under way.
      this.in(1_100, () => (this.leader = undefined));
      this.in(1_000 + LEADER_TIMEOUT_MS, () => {
        this.leader = this.nodes.find((one) => one.mayLead && !isInactive(one) && !one.lacksEtcd)?.pnn;
      });
    }
    return node.losesAnswer && role === 'off' ? { kind: 'timeout' } : printed('');
  }

  /** The result of `running`, which has to come within that time. */
  async within(timeoutMs, running) {
    let isDone = false;
    void Promise.allSettled([running]).then(() => (isDone = true));
    await this.clock.advanceUntil(() => isDone, timeoutMs);
    return running;
  }

  handOver(to, timeoutMs = 10_000) {
    return this.within(
      timeoutMs,
      planHandover(to, this).then((plan) => moveLead(plan, LEADER_TIMEOUT_MS, this)),
    );
  }
}

for (const [name, setting, to, leader] of [
  ['any node', {}, undefined, 1],
  ['the chosen node', {}, 2, 2],
  ['a healthy node', { nodes: { 1: { flag: 'Unhealthy' } } }, undefined, 2],
  ['a node whose role is on', { nodes: { 1: { mayLead: false } } }, undefined, 2],
  ['the node that is left', { nodes: { 2: { flag: 'Disconnected' } } }, undefined, 1],
  ['another node when this one is stopped', { nodes: { 1: { flag: 'Stopped' } } }, undefined, 2],
  ['a node after a short recovery', { recoversUntilMs: 3_000 }, undefined, 1],
])
  test(`handover moves the lead to ${name}, and leaves the roles as they were`, async () => {
    const ctdb = new FakeCtdb(setting);
    const { roles } = ctdb;
    assert.deepEqual(await ctdb.handOver(to), { leader });
    assert.deepEqual(ctdb.roles, roles);
  });

for (const [id, setting, to] of [
  ['handover-version', { version: '4.15.13' }],
  ['handover-version', { version: '4.9.5-Debian' }],
  ['handover-ctdb', { isDown: true }],
  ['handover-ctdb', { leader: undefined }],
  ['handover-ctdb', { recoversUntilMs: 60_000 }],
  ['handover-ctdb', { nodes: { 2: { isSilent: true } } }, 1],
  ['handover-ctdb', { nodes: { 0: { mayLead: false } } }],
  ['handover-target', {}, 3],
  ['handover-target', { nodes: { 1: { mayLead: false }, 2: { mayLead: false } } }],
  ...FLAGS.map((flag) => ['handover-target', { nodes: { 2: { flag } } }, 2]),
])
  test(`handover refuses with ${id} and changes nothing: ${JSON.stringify({ ...setting, to })}`, async () => {
    const ctdb = new FakeCtdb(setting);
    await assert.rejects(ctdb.handOver(to), { id });
    assert.deepEqual(ctdb.changes, []);
  });

for (const [name, id, timeoutMs, disturb] of [
  ['Ctrl-C', 'handover-interrupted', 3_100, ({ interrupt }) => interrupt.abort()],
  ['a target without etcd', 'handover-failed', 11_100, ({ nodes }) => (nodes[2].lacksEtcd = true)],
  ['the loss of the target', 'handover-failed', 4_100, ({ nodes }) => (nodes[2].flag = 'Disconnected')],
  ['the win of another node', 'handover-failed', 9_000, ({ nodes }) => (nodes[1].mayLead = true)],
])
  test(`handover restores the roles after ${name}`, async () => {
    const ctdb = new FakeCtdb();
    ctdb.in(3_000, () => disturb(ctdb));
    assert.equal((await ctdb.handOver(2, timeoutMs)).failure.id, id);
    assert.deepEqual(ctdb.changes, ['1 off', '0 off', '1 on', '0 on']);
  });

test('a change that was not confirmed is undone, and the leader is left alone', async () => {
  const ctdb = new FakeCtdb({ nodes: { 2: { losesAnswer: true } } });
  assert.equal((await ctdb.handOver(1)).failure.id, 'handover-failed');
  assert.deepEqual(ctdb.changes, ['2 off', '2 on']);
});

test('a role that cannot be restored is a failure, although the lead has moved', async () => {
  const ctdb = new FakeCtdb();
  ctdb.in(3_000, () => (ctdb.nodes[2].flag = 'Disconnected'));
  const { leader, failure } = await ctdb.handOver(1);
  assert.deepEqual([leader, failure.id, ctdb.roles], [1, 'handover-role', [true, true, false]]);
  assert.match(failure.message, /node 2$/);
});

test('a stop waits for RerecoveryTimeout from the end of the recovery', async () => {
  const ctdb = new FakeCtdb({ recoversUntilMs: 4_000 });
  await ctdb.within(12_000, untilReadyForStop(0, ctdb));
  assert.ok(ctdb.clock.now() > 4_000 + 7_000);
});

test('a stop does not wait for a new leader that has stopped too', async () => {
  const ctdb = new FakeCtdb({ leader: undefined });
  await assert.doesNotReject(ctdb.within(3_100, untilReadyForStop(0, ctdb)));
});

test('join installs the same systemd files as the packages ship', () => {
  for (const [path, text] of Object.entries(DROP_IN_FILES))
    assert.equal(text, readFileSync(new URL(`../../../packaging/systemd/${path}`, import.meta.url), 'utf8'));
});
