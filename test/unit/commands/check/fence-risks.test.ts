import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnosticText } from '../../../../src/base/diagnostic.ts';
import { runChecks } from '../../../../src/commands/check/checklist.ts';
import { needsAction } from '../../../../src/commands/check/finding.ts';
import { pluginResult } from '../../../../src/commands/check/plugin.ts';
import { DEFAULT_TCP } from '../../../../src/ctdb/tcp-settings.ts';
import { DEFAULT_TUNABLES } from '../../../../src/ctdb/tool/tunables.ts';
import { inspectFenceRisks } from '../../../../src/inspect/fence-risks.ts';
import { healthyFacts } from '../../../support/facts.ts';

const NOW_MS = Date.parse('2026-01-02T03:04:05Z');

function factsOf({ config, tunables, risks, report, ctdb, isWithoutEtcd }) {
  const facts = healthyFacts();
  Object.assign(facts.config, { fence: true, refreshMs: 1_000, ...config });
  Object.assign(facts.ctdb, { tunables: { ...DEFAULT_TUNABLES, ...tunables }, ...ctdb });
  // Then the advice on the holder's lease and on the leader timeout stays out of it.
  facts.view.contenders = [];
  facts.ctdb.conf.leaderTimeoutS = undefined;
  return {
    ...facts,
    view: isWithoutEtcd ? undefined : facts.view,
    wallNowMs: NOW_MS,
    fenceReport: report,
    fenceRisks: { tcp: DEFAULT_TCP, shares: { caching: [] }, ...risks },
  };
}

const FAST = { KeepaliveInterval: 1, KeepaliveLimit: 6 };
const tcp = (changes) => ({ tcp: { ...DEFAULT_TCP, ...changes } });
const SHORT_PROBES = { keepalive_time: 5, keepalive_intvl: 1, keepalive_probes: 5 };
const database = (megabytes) => ({ largestDatabase: { name: 'locking.tdb', bytes: megabytes * 1e6 } });
const LOOP = { recoveryLoop: { at: 'noon', giveUpMs: 6_000, command: 'the command' } };
const CEPH = { shares: { caching: [{ share: 'data', cephConf: '/c.conf' }] } };
const HANGS = { shares: { caching: [], unknown: { source: 'testparm', clause: 'testparm hangs' } } };
const UNREADABLE = { shares: { caching: [], unknown: { source: 'ceph.conf', clause: 'denied' } } };
const stopped = (isThisNode) => ({ roles: [{ pnn: 0, isThisNode, isStopped: true, isInactive: true }] });
const SLOW = { ttlMs: 300_000, refreshMs: 30_000 };
const FENCED = { fenced: { cause: 'fence-ctdbd', reason: 'it hangs', since: 'noon' } };
const NO_ETCD = { fenced: { ...FENCED.fenced, cause: 'fence-no-etcd' } };
const failed = (count, agoMs) => ({
  failedRecoveries: { count, at: new Date(NOW_MS - agoMs).toISOString() },
});

for (const [changes, ids, text = /^/] of [
  [{}, ''],
  [
    { risks: tcp({ retries2: 5 }) },
    'ctdb-undercut',
    /with net.ipv4.tcp_retries2 = 5 .*12\.6 s.*tcp_retries2=6$/,
  ],
  [
    { risks: tcp({ rto_max_ms: 1_000 }) },
    'ctdb-undercut',
    /tcp_rto_max_ms = 1000.*14\.4 s.*tcp_retries2=26$/,
  ],
  [{ risks: tcp({ rto_max_ms: 1_000, retries2: 26 }) }, ''],
  [{ risks: tcp(SHORT_PROBES) }, 'ctdb-undercut', /tcp_keepalive_time = 5.* 10 s.*tcp_keepalive_time=20$/],
  [{ risks: tcp({ ...SHORT_PROBES, keepalive_time: 20 }) }, ''],
  [{ risks: tcp({ ...SHORT_PROBES, retries2: 5 }) }, 'ctdb-undercut ctdb-undercut'],
  [{ risks: tcp({ retries2: 6 }) }, ''],
  [{ risks: tcp({ retries2: 5 }), tunables: FAST }, ''],
  [{ risks: { tcp: undefined } }, 'fence-unknown'],
  [{ tunables: { ControlTimeout: 24 } }, 'ctdb-undercut'],
  [{ tunables: { ControlTimeout: 25 } }, ''],
  [{ tunables: { ControlTimeout: 0 } }, ''],
  [{ tunables: { KeepaliveLimit: 20 } }, 'ctdb-undercut', /ControlTimeout above 100/],

  [{ config: SLOW }, 'fence-slow-refresh', /raise KeepaliveLimit on/],
  [
    { config: { ...SLOW, refreshMs: 70_000 } },
    'fence-slow-refresh',
    /raise KeepaliveLimit and ControlTimeout on/,
  ],
  [
    { config: SLOW, tunables: { KeepaliveLimit: 10 }, risks: tcp({ retries2: 6 }) },
    'fence-slow-refresh ctdb-undercut',
    /raise net.ipv4.tcp_retries2 on/,
  ],
  [{ config: { fence: false }, tunables: { ControlTimeout: 5 } }, 'ctdb-unfenced', /raise ControlTimeout$/],

  [{ tunables: FAST, risks: database(490) }, ''],
  [{ tunables: FAST, risks: database(510) }, 'ctdb-long-recovery', /locking.tdb.*raise KeepaliveLimit on/],
  [{ risks: database(2_500) }, ''],
  [{ risks: database(2_800) }, 'ctdb-long-recovery'],
  [{ tunables: FAST, report: LOOP, risks: database(510) }, 'ctdb-recovery-loop', /the command$/],
  [{ report: LOOP }, ''],
  [{ config: { fence: false }, risks: { ...database(9_000), ...CEPH } }, ''],

  [{ risks: CEPH }, 'samba-ceph-cache', /\[data\].*\/c.conf/],
  [{ risks: HANGS }, 'samba-unknown', /testparm hangs/],
  [{ risks: HANGS, ctdb: { daemon: { state: 'stopped' } } }, ''],
  [{ risks: HANGS, ctdb: stopped(true) }, 'ctdb-node-down'],
  [{ risks: HANGS, ctdb: stopped(false) }, 'ctdb-node-down samba-unknown'],
  [{ risks: HANGS, report: FENCED }, 'ctdb-fenced'],
  [{ risks: UNREADABLE }, 'samba-unknown', /denied(?!.*testparm)/],

  [{ report: failed(1, 0) }, ''],
  [{ report: failed(2, 35_000) }, 'ctdb-recovery-fails', /repair.*only if.*stop ctdb$/],
  [{ report: failed(2, 0), isWithoutEtcd: true }, 'ctdb-recovery-fails', /^(?!.*stop).*repair.*etcd/],
  [{ ctdb: { fenceProgram: { state: 'outdated' } } }, 'fence-outdated', /restart.*read the lock/],
  [{ ctdb: { daemon: { state: 'running', lock: '/file' } } }, 'ctdb-restart', /restart.*read the lock/],
  [{ report: failed(9, 90_000) }, ''],

  [{ report: FENCED }, 'ctdb-fenced', /noon.*it hangs.*fence-ctdbd/],
  [{ report: NO_ETCD }, 'ctdb-fenced', /hosts.*stop CTDB/],
  [{ report: NO_ETCD, isWithoutEtcd: true }, 'ctdb-fenced', /^(?!.*stop CTDB)/],
  [{ report: { unread: 'denied' }, ctdb: { fence: { state: 'running', pid: 7 } } }, 'fence-unknown'],
])
  test(`${JSON.stringify(changes)} gives ${ids || 'no warning'}`, () => {
    const found = runChecks(factsOf(changes)).filter(needsAction);
    assert.equal(found.map(({ id }) => id).join(' '), ids);
    if (found.length > 0) assert.match(diagnosticText(found[0]), text);
  });

test('the line for a monitor names failing recoveries, however many other problems come first', () => {
  const facts = factsOf({ report: failed(2, 0) });
  const other = { verdict: 'problem', id: 'net-none', endpoint: '', message: 'long '.repeat(200) };
  const run = { isComplete: false, timeoutMs: 10_000, tookMs: 10_000 };
  assert.match(
    pluginResult(facts, [other, ...runChecks(facts)], run).line,
    /CRITICAL.*\[ctdb-recovery-fails\]/,
  );
});

// After a cold start, a recovery waits for the event `startup` of a node whose ctdbd answers all the while.
test('a recovery that took longer than the keepalive gives no warning', async () => {
  const risks = await inspectFenceRisks(async (_, args) => {
    const stdout = args.includes('uptime')
      ? 'Duration of last recovery/failover: 30.500000 seconds\n'
      : 'end';
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  });
  assert.deepEqual(runChecks(factsOf({ risks: { ...risks, ...tcp() } })).filter(needsAction), []);
});

test('the plugin says first that the node is fenced, also when its time is over', () => {
  const facts = {
    ...factsOf({ report: FENCED }),
    discoveryFailure: { id: 'srv-dns', message: 'x'.repeat(800) },
  };
  const run = { isComplete: false, timeoutMs: 10_000, tookMs: 10_000 };
  const { status, line } = pluginResult(facts, runChecks(facts), run);
  assert.deepEqual([status, /\[[\w-]+\]/.exec(line)[0]], [2, '[ctdb-fenced]']);
});
