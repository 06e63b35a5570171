import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { EtcdError } from '../../../src/base/errors.ts';
import { memberRow, memberTable } from '../../../src/commands/status/members.ts';
import { ctdbLeader } from '../../../src/ctdb/tool/leader.ts';
import { viewLock, withPnn } from '../../../src/inspect/lock-view.ts';
import { healthyFacts } from '../../support/facts.ts';

const DIRECTORY = '/_locks/_ctdb/FILES/';

/** The lock as a member shows it whose answer about the lease has this many seconds. */
function view(leftS, value = '') {
  const key = { key: `${DIRECTORY}1f`, value, leaseId: '31', createRevision: 7n, modRevision: 7n };
  const member = {
    readDirectory: () => ({ header: { clusterId: '1', revision: 9n }, keys: [key] }),
    timeToLive: () => ({ remainingMs: leftS * 1_000, grantedTtlMs: 9_000 }),
  };
  return viewLock(DIRECTORY, { call: (question) => Promise.resolve(question(member)) }, 0);
}

/** Runs nothing: answers with what is listed for a command, and fails for every other one. */
const runs = (answers) => (command, args) => {
  const stdout = answers[[command, ...args].join(' ')];
  return Promise.resolve({
    kind: 'exited',
    code: stdout === undefined ? 1 : 0,
    stdout: stdout ?? '',
    stderr: '',
  });
};

test('the time of a lease is unknown while a new raft leader has not set its end', async () => {
  assert.equal((await view(8)).contenders[0].lease.remainingMs, 8_000);
  assert.equal((await view(9_223_372_036)).contenders[0].lease, null);
});

test('CTDB without a leader is told from one that does not run', async () => {
  assert.deepEqual(await ctdbLeader(runs({ 'ctdb -T 4 leader': '2\n' })), { kind: 'leader', pnn: 2 });
  assert.deepEqual(await ctdbLeader(runs({ 'ctdb -T 4 recmaster': '2\n' })), { kind: 'leader', pnn: 2 });
  assert.deepEqual(await ctdbLeader(runs({ 'ctdb -T 4 pnn': '0\n' })), { kind: 'none' });
  assert.equal((await ctdbLeader(runs({}))).kind, 'silent');
});

test('CTDB tells the number of the holder: by the address of its host, or the own one', async () => {
  const record = { host: 'fs2', pid: 1, start_ticks: 1, ttl: 9, refresh: 2, boot_id: '', namespaces: '' };
  const run = runs({
    'ctdb -T 4 pnn': '0\n',
    'ctdb -T 4 -X listnodes': '|0|10.0.0.1|\n|1|10.0.0.2|\n',
    'getent ahosts fs2': '10.0.0.2 STREAM fs2\n10.0.0.2 DGRAM\n',
  });
  const pnn = async (values, ownHost) =>
    (await withPnn(await view(8, JSON.stringify({ ...record, ...values })), ownHost, run)).contenders[0]
      .record.pnn;
  assert.equal(await pnn({}, 'fs1'), 1);
  assert.equal(await pnn({}, 'fs2'), 0);
  assert.equal(await pnn({ addresses: '10.0.0.2' }, 'fs2'), 1);
  assert.equal(await pnn({ addresses: '10.0.0.9' }, 'fs1'), undefined);
  assert.equal(await pnn({ host: 'fs3' }, 'fs1'), undefined);
  assert.equal(await pnn({ pnn: 5 }, 'fs1'), 5);
});

test('the addresses in its record give the number of a holder whose name does not resolve', async () => {
  const run = async (name) => ({
    kind: 'exited',
    code: 0,
    stdout: name === 'ctdb' ? '|0|192.0.2.1|\n|1|192.0.2.2|' : '',
  });
  const view = { contenders: [{ record: { host: 'fs2', addresses: ['192.0.2.2'] } }] };
  assert.equal((await withPnn(view, 'fs1', run)).contenders[0].record.pnn, 1);
});

test('the table names each member with its role and state, also one that is down', () => {
  const {
    probes: [leader, follower],
    memberLists,
  } = healthyFacts();
  const cases = [
    [leader, 'etcd1 leader running'],
    [{ ...follower, alarms: [{ alarm: 'NOSPACE' }] }, 'etcd2 follower alarm'],
    [{ ...follower, status: { ...follower.status, leaderId: '0' } }, 'etcd2 null no leader'],
    [{ ...follower, status: undefined, version: '\u001b[2J' }, 'etcd2 null running'],
    [new EtcdError('timeout', 'etcd3:2379', ''), 'etcd3 null failed'],
    [new EtcdError('noLeader', 'other:2379', ''), 'null null no leader'],
  ];
  const rows = cases.map(([result]) => memberRow(result, memberLists[0].members));
  assert.deepEqual(
    rows.map(({ name, role, state }) => `${name} ${role} ${state}`),
    cases.map(([, row]) => row),
  );
  // Colors move no column, and are the only control sequences.
  assert.equal(stripVTControlCharacters(memberTable(rows, { hasColor: true })), memberTable(rows, {}));
});

test('the table fits a terminal of 80 columns, and keeps the state of each member', () => {
  const { probes, memberLists } = healthyFacts();
  const results = [probes[0], new EtcdError('timeout', '[2001:db8:1:2::3]:2379', '')];
  const rows = results.map((result) => memberRow(result, memberLists[0].members));
  assert.match(memberTable(rows, {}), /.{81}/);
  assert.doesNotMatch(memberTable(rows, { columns: 80 }), /.{81}/);
  assert.match(memberTable(rows, { columns: 80 }), /Version[^]*\[net-silent]/);
  assert.match(memberTable(rows, { columns: 20 }), /\[net-silent]/);
});
