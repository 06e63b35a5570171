import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { moveLead } from '../../../src/commands/handover/move.ts';
import { planHandover } from '../../../src/commands/handover/plan.ts';
import { DROP_IN_FILES } from '../../../src/ctdb/files/drop-in.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const ELECTION_TIMEOUT_MS = 3_000;
const FLAGS = ['Disconnected', 'Banned', 'Stopped', 'Disabled', 'Unhealthy'];
const isInactive = ({ flag }) => FLAGS.slice(0, 3).includes(flag);
const printed = (stdout, code = 0) => ({ kind: 'exited', code, stdout, stderr: '' });

/** Three nodes behind the tool `ctdb` and the socket of node 1. Node 0 leads, and the lowest node that tries gets the lock. */
class FakeCtdb {
  clock = new FakeClock();
  interrupt = new AbortController();
  interrupted = this.interrupt.signal;
  nodes = [0, 1, 2].map((pnn) => ({ pnn, mayLead: true, outUntilMs: 0 }));
  leader = 0;
  version = '4.17.12-Debian';
  recoversUntilMs = 0;
  lock = 'kept';
  releaseMs = 50;
  holderCalls = true;
  sent = [];

  constructor({ nodes = {}, ...fields } = {}) {
    Object.assign(this, fields);
    for (const node of this.nodes) Object.assign(node, nodes[node.pnn]);
  }

  in(ms, action) {
    this.clock.at(this.clock.now() + ms, action);
  }

  run = async (_, args, timeoutMs) => {
    const [, pnn = 1, command] = /^-T \d+ (?:-X )?(?:-n (\d) )?(\w+)/.exec(args.join(' '));
    const node = this.nodes[pnn];
    if (command === 'version') return printed(this.version);
    if (this.isDown || node.isSilent || node.flag === 'Disconnected') return printed('', 1);
    if (command === 'leader') return this.#nextBroadcast(timeoutMs);
    const row = (one) =>
      `|${one.pnn}|${FLAGS.map((flag) => +(one.flag === flag)).join('|')}|${+isInactive(one)}|${one === node ? 'Y' : 'N'}|`;
    const outputs = {
      pnn: '1',
      runstate: node.isStopping ? 'SHUTDOWN' : 'RUNNING',
      listnodes: this.nodes.map((one) => `|${one.pnn}|10.0.0.${one.pnn + 1}|`).join('\n'),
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

  readLock = async () => this.lock;

  tell = async (send) => {
    if (!this.isDeaf) send(this);
    return !this.isDeaf;
  };

  send(_, note) {
    this.sent.push(note);
  }

  resign(successor) {
    this.sent.push('resign');
    if (this.ignores) return;
    for (const node of this.nodes)
      if (node.pnn !== successor) node.outUntilMs = this.clock.now() + ELECTION_TIMEOUT_MS;
    if (this.leader !== 0) return;
    this.leader = undefined;
    this.in(this.releaseMs, () => {
      this.lock = 'free';
      if (this.holderCalls) this.callElection('all');
    });
  }

  setRecoveryMode() {
    this.sent.push('recovery mode');
  }

  callElection(to) {
    const tries = (node) => [node.pnn, 'all'].includes(to) && node.outUntilMs <= this.clock.now();
    const winner = this.nodes.find((node) => tries(node) && !node.lacksEtcd && !node.isStopping);
    if (this.lock === 'free' && winner !== undefined) [this.lock, this.leader] = ['taken', winner.pnn];
  }

  /** The result of `running`, which has to come within that time. */
  async within(timeoutMs, running) {
    let isDone = false;
    void Promise.allSettled([running]).then(() => (isDone = true));
    await this.clock.advanceUntil(() => isDone, timeoutMs);
    return running;
  }

  handOver(to, timeoutMs = 6_000) {
    return this.within(
      timeoutMs,
      planHandover(to, this).then((plan) => moveLead(plan, this)),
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
  ['the chosen node, from a holder that calls no election', { holderCalls: false }, 2, 2],
  ['the chosen node, after a slow release', { releaseMs: 1_500 }, 2, 2],
  ['a node that has just lost an election', { nodes: { 2: { outUntilMs: 3_900 } } }, 2, 2],
  ['the chosen node, while the lock cannot be read', { readLock: async () => 'unknown' }, 2, 2],
])
  test(`handover moves the lead to ${name}`, async () => {
    const ctdb = new FakeCtdb(setting);
    assert.deepEqual(await ctdb.handOver(to), { leader });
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
    await assert.rejects(ctdb.handOver(to, 10_000), { id });
    assert.deepEqual(ctdb.sent, []);
  });

const all = (fields) => ({ 0: fields, 1: fields, 2: fields });

for (const [name, setting, to, timeoutMs, result] of [
  ['ctdbd does not take the message', { isDeaf: true }, 2, 1_100, {}],
  ['CTDB ignores the message', { ignores: true }, 2, 6_000, {}],
  [
    'the target has no etcd',
    { nodes: { 0: { lacksEtcd: true }, 2: { lacksEtcd: true } } },
    2,
    6_000,
    { leader: 1 },
  ],
  ['the old leader wins again', { nodes: { 2: { lacksEtcd: true } } }, 2, 6_000, {}],
  ['no node has etcd', { nodes: all({ lacksEtcd: true }) }, 2, 24_000, {}],
  ['all nodes stop', { nodes: all({ isStopping: true }) }, undefined, 11_000, { isAlone: true }],
])
  test(`handover says that it failed when ${name}`, async () => {
    const { failure, ...rest } = await new FakeCtdb(setting).handOver(to, timeoutMs);
    assert.deepEqual([failure.id, rest], ['handover-failed', result]);
  });

test('without --to, another fit node will do when the first has no etcd', async () => {
  const ctdb = new FakeCtdb({ nodes: { 0: { lacksEtcd: true }, 1: { lacksEtcd: true } } });
  assert.deepEqual(await ctdb.handOver(), { leader: 2 });
});

test('Ctrl-C ends a handover at once, and before its message changes nothing', async () => {
  for (const [atMs, isSent] of [
    [500, false],
    [1_100, true],
  ]) {
    const ctdb = new FakeCtdb();
    ctdb.in(atMs, () => ctdb.interrupt.abort());
    assert.equal((await ctdb.handOver(2, 1_150)).failure.id, 'handover-interrupted');
    assert.equal(ctdb.sent.includes('resign'), isSent);
  }
});

test('join installs the same systemd files as the packages ship', () => {
  for (const [path, text] of Object.entries(DROP_IN_FILES))
    assert.equal(text, readFileSync(new URL(`../../../packaging/systemd/${path}`, import.meta.url), 'utf8'));
});
