// Each row changes the facts of a healthy cluster, and names every finding that this adds.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { diagnosticText } from '../../../../src/base/diagnostic.ts';
import { EtcdError } from '../../../../src/base/errors.ts';
import { runChecks } from '../../../../src/commands/check/checklist.ts';
import { needsAction } from '../../../../src/commands/check/finding.ts';
import { DEFAULT_TUNABLES } from '../../../../src/ctdb/tool/tunables.ts';
import { FILES } from '../../../../src/setup/node/layout.ts';
import { Authority } from '../../../support/certificates.ts';
import { healthyFacts, HELPER, LOCK_STRING, setLockString } from '../../../support/facts.ts';
import { GUIDE_IDS } from '../../../support/failure-guide.ts';
import { PAGES } from '../../../support/page-blocks.ts';
import { temporaryDirectory } from '../../../support/processes.ts';

const DENIED = new EtcdError('permission', 'etcd1:2379', 'permission denied');
const failure = (id) => ({ id, message: 'a; b', remedy: 'c' });

const ca = await Authority.make(await temporaryDirectory('checklist'), 'ca');
const filed = ({ certFile }) => ({ certificate: new X509Certificate(readFileSync(certFile)), line: 1 });
const serverOnly = filed(await ca.issue({ extensions: ['extendedKeyUsage=serverAuth'] }));
const both = filed(await ca.issue());
const weak = filed(await ca.issue({ digest: 'sha1' }));

/** Sets facts by their paths. `*` stands for every element. */
const set = (changes) => (facts) => {
  const put = (object, [key, ...rest], value) => {
    for (const one of key === '*' ? object.keys() : [key])
      if (rest.length === 0) object[one] = value;
      else put(object[one], rest, value);
  };
  for (const [path, value] of Object.entries(changes)) put(facts, path.split('.'), value);
};
const lock =
  (value, changes = {}) =>
  (facts) => {
    setLockString(facts, value);
    set(changes)(facts);
  };
const down =
  (count, changes = {}) =>
  (facts) => {
    facts.unreachable = facts.probes
      .splice(-count)
      .map(({ endpoint }) => ({ id: 'net-refused', message: '', endpoint }));
    set(changes)(facts);
  };
const expiresIn = (days) =>
  set({
    'probes.0.tls': { chain: [serverOnly.certificate] },
    wallNowMs: serverOnly.certificate.validToDate - days * 86_400_000,
  });
const caFile = (certificates, revocationLines = []) =>
  set({ tlsFiles: { authorities: { certificates, revocationLines }, ownChain: [] } });
const standalone = (sharing) =>
  set({ sharing, 'probes.length': 1, 'endpoints.length': 1, 'memberLists.0.members.length': 1 });
const HOLDER = 'view.contenders.0';
const stopped = (isWanted, untriedForMs, changes) =>
  set({ 'ctdb.daemon': { state: 'stopped' }, 'ctdb.service': { isWanted, untriedForMs }, ...changes });
const FREE = { 'view.contenders': [] };
const PACEMAKER = { 'ctdb.conf.text': '# CTDB-RA: Auto-generated\n' };
const PYTHON_HOLDS = { ...FREE, pythonLock: failure('warn-python') };
const withNode = (flags, changes) =>
  set({ 'config.fence': true, 'ctdb.roles': [{ pnn: 2, address: '192.0.2.3', ...flags }], ...changes });
const RAISED = { 'ctdb.tunables': { ...DEFAULT_TUNABLES, RecoveryDropAllIPs: 86_400 }, 'config.fence': true };
const OUTAGES = 'note ctdb-outage, note ctdb-etcd-outage';
const fromInit = (days) =>
  set({
    'config.tls': { certFile: FILES.client },
    tlsFiles: { authorities: { certificates: [], revocationLines: [] }, ownChain: [both] },
    wallNowMs: both.certificate.validToDate - days * 86_400_000,
  });

const ROWS = [
  ['problem conf-refused', set({ config: undefined, configFailure: { id: 'conf-refused', message: 'a' } })],
  ['note config-none', set({ 'config.file': undefined })],
  ['warning warn-secret', set({ configWarnings: [failure('warn-secret')] }), /^a; b; c$/],
  ['note info-key', set({ configNotes: [failure('info-key')] })],
  ['warning config-writable', set({ writableFiles: ['/a b'] }), /chmod go-w '\/a b'/],
  ['warning times-short', set({ 'config.refreshMs': 5_600, 'dryRun.shortestLeases': [] }), /lower refresh/],
  [
    'warning times-short',
    set({
      'config.ttlMs': 3_000,
      'config.refreshMs': 100,
      'dryRun.shortestLeases': [],
      [`${HOLDER}.record.ttlMs`]: 3_000,
    }),
    /^(?!.*lower refresh)/,
  ],
  ['warning times-watchdog', set({ 'config.watchdog': false })],
  ['problem name-missing', set({ name: undefined, nameFailure: failure('name-missing') })],
  ['warning name-own', set({ hostName: 'files.example.com' }), /stopped on all/],
  ['', set({ hostName: 'files', 'config.given.name': 'FILES', sambaName: 'FILES' })],
  ['note name-samba', set({ sambaName: 'OTHER' })],
  ['note name-differs', set({ sambaName: 'OTHER', 'config.given.name': 'FILES' })],
  ['warning name-registry', set({ smbConfWithRegistry: '/smb.conf' })],

  ['warning tls-pem-line', set({ tlsFiles: { failure: failure('tls-pem-line'), isUsable: true } })],
  ['problem tls-pair', set({ tlsFiles: { failure: failure('tls-pair'), isUsable: false } })],
  ['note tls-system, ok tls-days, warning tls-usage', set({ tlsFiles: { ownChain: [serverOnly] } })],
  ['ok tls-days', caFile([serverOnly])],
  ['ok tls-days, warning tls-weak', caFile([weak])],
  ['warning tls-crl', caFile([], [9]), /line 9/],
  ['ok tls-days', expiresIn(14)],
  ['warning tls-ends', expiresIn(13)],
  ['warning tls-ends', expiresIn(1), /1 day left/],
  ['warning tls-ended', expiresIn(-5 / 86_400), /expired 5 s ago/],
  ['warning tls-ends', fromInit(13), / init .* join /],
  ['problem tls-ended', fromInit(-1), / init .* join /],
  ['note tls-plain', set({ 'probes.0.address.host': '192.0.2.1', 'probes.0.resolved': [] })],
  ['note tls-plain', set({ 'probes.0.resolved': ['::1', '192.0.2.1'] })],
  ['', set({ 'probes.0.address.host': '::1', 'probes.0.resolved': [] })],
  ['', set({ 'probes.0.address.secure': true, 'probes.0.resolved': ['192.0.2.1'] })],

  ['problem srv-none', set({ discoveryFailure: failure('srv-none') })],
  ['ok srv-ok', set({ 'config.srvDomain': 'example.com' })],
  ['warning net-refused, warning members-few', down(1), /2 of 3 .* 0;/],
  ['warning net-refused, warning members-few', down(2), /has a quorum/],
  ['warning net-refused, problem members-few', down(2, { view: undefined }), /too few.*2380/],
  ['problem net-refused, warning members-few', down(1, { ownMember: 'etcd3:2379' })],
  ['problem net-refused', down(3, { memberLists: [] })],
  ['warning net-refused, problem etcd-stores, warning members-few', down(2, { 'endpoints.3': 'x:1' })],
  ['warning connect-slow', set({ 'probes.0.roundTripMs': 101 })],
  ['warning login-off', set({ 'probes.0.token': undefined })],
  ['warning login-slow', set({ 'probes.0.authenticationMs': 901, 'probes.0.lookupMs': 50 }), /bcrypt/],
  ['warning login-slow', set({ 'probes.0.authenticationMs': 1_100, 'probes.0.lookupMs': 1_000 }), /DNS/],
  ['warning login-short', set({ 'probes.0.token.ttlMs': 29_000 })],
  ['note login-none', set({ 'config.login': undefined })],
  ['warning clock-gap', set({ 'probes.0.clockSkewMs': -6_000 }), /6 s ahead/],
  ['problem etcd-proxy', set({ 'dryRun.proxies': [failure('etcd-proxy')] })],

  ['problem cluster-several', set({ 'probes.0.header.clusterId': '16' }), /0x10 and abc/],
  ['ok cluster-expected', set({ 'config.expectedClusterId': String(0xabc) })],
  ['warning leader-none', set({ 'probes.2.status.leaderId': '0' })],
  ['problem leader-none', set({ 'probes.*.status.leaderId': '0' })],
  ['warning leader-several', set({ 'probes.2.status.leaderId': '3' })],
  ['warning leader-learner', set({ 'probes.2.status.isLearner': true })],
  ['', set({ 'memberLists.0.members': DENIED })],
  ['note members-unseen', set({ 'memberLists.*.members': DENIED })],
  ['warning members-missing', set({ 'probes.length': 2, 'endpoints.length': 2 }), /add etcd3:2379/],
  ['note members-twin, warning members-missing', set({ 'probes.2.header.memberId': '2' }), /DNS/],
  ['problem members-stranger, warning members-missing', set({ 'probes.2.header.memberId': '9' })],
  ['warning members-one', set({ 'config.useOtherMembers': false })],

  ['note alarms-unseen', set({ alarms: DENIED })],
  ['problem alarms-raised', set({ alarms: [{ memberId: '1', alarm: 'NOSPACE' }] }), /is full/],
  ['problem alarms-raised', set({ alarms: [{ memberId: '0', alarm: 'CORRUPT' }] }), /is corrupt/],
  [
    'warning database-large',
    set({ 'probes.0.status.dbSizeBytes': 2 ** 30, 'probes.1.status.dbQuotaBytes': 1.2 * 2 ** 20 }),
    /^1.0 MiB.*1.2 MiB/,
  ],
  ['', set({ 'probes.0.status.dbSizeBytes': 2 ** 40, 'probes.0.status.dbQuotaBytes': Infinity })],
  ['problem version-old', set({ 'probes.*.version': '3.2.32' })],
  ['note version-mixed, note version-unknown', set({ 'probes.0.version': '4.0.0' })],
  [
    'warning version-bug, note version-detail, note version-proof, note version-ended',
    set({ 'probes.*.version': '3.4.23' }),
  ],

  ['problem store-members', set({ 'memberLists.2.members': [{ id: '3' }] })],
  ['problem store-behind', set({ 'revisions.1.revision': 8n })],
  ['', set({ 'revisions.2.revision': 8n, 'dryRun.leaseLookups.2.isKnown': undefined, sharing: 'no' })],
  ['problem store-another', set({ 'dryRun.leaseLookups.2.isKnown': false })],
  ['warning members-few, problem etcd-local', standalone('no')],
  ['warning members-few, warning etcd-local', standalone('unclear')],

  ['ok holder-none', set({ 'view.contenders': [] })],
  ['', set({ [`${HOLDER}.lease.remainingMs`]: 5_000 })],
  ['warning holder-stalled', set({ [`${HOLDER}.lease.remainingMs`]: 4_000 }), /4 s/],
  ['', set({ [`${HOLDER}.lease.remainingMs`]: 4_000, [`${HOLDER}.record.refreshMs`]: 4_000 })],
  ['', set({ [`${HOLDER}.lease`]: null })],
  ['warning holder-stalled', set({ isHolderDead: true })],
  ['warning holder-ttl', set({ [`${HOLDER}.record.ttlMs`]: 20_000 })],
  [
    'problem holder-forever',
    set({ 'view.contenders.1': { key: "it's\u001b", leaseId: '0' } }),
    /del \$'it\\'s\\u001b'/,
  ],
  ['problem holder-foreign', set({ [`${HOLDER}.record`]: null })],
  ['warning python-unknown', set({ pythonLock: failure('python-unknown') })],
  ['problem python-lock', set({ pythonLock: failure('warn-python') })],
  ['warning python-lock', set(PYTHON_HOLDS)],
  ['problem auth-permission', set({ view: undefined, viewFailure: DENIED })],
  ['problem etcd-full', set({ dryRun: { failure: failure('etcd-full') } })],
  ['warning election-differs', set({ 'dryRun.shortestLeases.0.ttlMs': 1_000 })],
  [
    'warning election-slow, warning lease-raised',
    set({ 'dryRun.shortestLeases.*.ttlMs': 15_000 }),
    /lock_ttl = 29$/,
  ],
  // With --election-timeout 5000.
  ['warning election-slow', set({ 'dryRun.shortestLeases.*.ttlMs': 8_000 }), /lock_ttl = 18$/],
  [
    '',
    set({
      'dryRun.shortestLeases.*.ttlMs': 8_000,
      'config.ttlMs': 18_000,
      'view.contenders.0.record.ttlMs': 18_000,
    }),
  ],
  [
    'warning election-slow',
    set({
      'dryRun.shortestLeases.*.ttlMs': 8_000,
      'config.ttlMs': 18_000,
      'view.contenders.0.record.ttlMs': 18_000,
      'config.refreshMs': 9_000,
      'view.contenders.0.record.refreshMs': 9_000,
    }),
    /remove refresh/,
  ],
  ['warning renewal-slow', set({ 'dryRun.renewalsMs': [20, 1_000, 20] })],
  // Measured with 300 ms from the node to etcd and as much back: the helper then always answers 3.
  ['problem renewal-slow', set({ 'dryRun.renewalsMs': [1_200] })],

  ['note ctdb-none', lock('', { 'ctdb.conf.unread': { why: 'absent' } }), new RegExp(`${LOCK_STRING}$`)],
  ['note ctdb-unseen', lock('', { 'ctdb.conf.unread': { why: 'forbidden' } })],
  ['problem ctdb-refused', lock('', { 'ctdb.conf.refused': 'invalid value' })],
  ['warning ctdb-unset', lock('', { 'ctdb.conf.text': '# cluster lock = x' }), /^(?!.*migrat).*cluster lock/],
  ['problem ctdb-mark', lock('', { 'ctdb.conf.text': '\ufeff[cluster]\ncluster lock = x' })],
  ['problem ctdb-dropped', lock('', { 'ctdb.conf.text': '[cluster\ncluster lock = x' })],
  ['problem ctdb-ignored', lock('', { 'ctdb.conf.text': '[cluster]\ncluster_lock = x' })],
  ['warning ctdb-identity', lock(`!${HELPER} -vv`), new RegExp(`${LOCK_STRING} -vv$`)],
  ['warning ctdb-identity', lock(`!${HELPER} --name FILES`)],
  ['note ctdb-directory', lock(`!${HELPER} --name FILES --cluster-id abc`), new RegExp(LOCK_STRING)],
  [
    'warning ctdb-identity',
    lock(`!${HELPER} --name FILES --cluster-id abc`, { directory: '/_locks/other/FILES/' }),
    /--directory \/_locks\/other\/FILES /,
  ],
  ['warning ctdb-base', set({ overriddenBase: '/usr/local/samba/etc/ctdb' })],
  ['problem ctdb-bang', lock(HELPER), /stopped on all/],
  ['problem ctdb-quotes', lock(`"!${HELPER}"`)],
  ['problem ctdb-quotes', lock(`\u201c!${HELPER}\u201d`)],
  ['problem ctdb-quotes', lock(`!${HELPER} -c "/a b"`)],
  ['problem ctdb-space', lock(`! ${HELPER}`)],
  ['problem ctdb-path', lock('!ctdb_etcd_lock')],
  ['problem ctdb-path', lock('!/usr/libexec/ctdb/ctdb_etcd_lok')],
  ['problem ctdb-path', lock('!/x/lock', { 'ctdb.program': 'missing' })],
  ['warning ctdb-other', lock('!/usr/bin/env lock')],
  ['warning ctdb-other', lock('/lock'), /read the lock.*CTDB stopped/],
  ['warning ctdb-other', lock('/lock', { directory: undefined }), /^(?!.*stopped)/],
  ['warning ctdb-other', lock('/lock', { leaderWhileFree: { kind: 'leader', pnn: 0 } })],
  ['warning ctdb-other', lock('/lock', { 'ctdb.conf.text': '# CTDB-RA:' }), /ctdb_recovery_lock/],
  ['problem ctdb-arguments', lock(`!${HELPER} --verbos`)],
  ['problem ctdb-arguments', lock(`!${HELPER} FILES`)],
  ['problem ctdb-arguments', lock(`!${HELPER} check`)],
  ['problem ctdb-program', set({ 'ctdb.program': 'missing' })],
  ['problem ctdb-program', set({ 'ctdb.program': 'notExecutable' }), /chmod/],
  ['warning ctdb-script', set({ 'ctdb.program': 'script' })],
  ['note ctdb-copy', set({ 'ctdb.program': 'copy' })],
  ['warning ctdb-file', set({ 'ctdb.otherConfig': { directory: '/x/' }, 'ctdb.leader': { kind: 'none' } })],
  ['problem ctdb-refused-file', set({ 'ctdb.otherConfig': { directory: failure('conf-key') } })],
  ['warning ctdb-timeout', set({ 'ctdb.conf.leaderTimeoutS': 4 })],
  ['warning ctdb-hung', set({ 'ctdb.daemon.state': 'hung' })],
  ['note ctdb-stopped', set({ 'ctdb.daemon.state': 'stopped' })],
  ['ok holder-none, note ctdb-stopped', stopped(true, 3_500_000, FREE)],
  [
    'ok holder-none, problem ctdb-dead',
    stopped(true, 3_700_000, FREE),
    /ctdb getreclock.*Split brain.*never served.*list-jobs/,
  ],
  ['ok holder-none, warning ctdb-dead', stopped(false, Infinity, FREE)],
  ['warning ctdb-dead', stopped(true, Infinity), /Split brain.* start /],
  [
    'ok holder-none, problem ctdb-dead',
    stopped(false, 0, { ...FREE, ...PACEMAKER }),
    /^(?!.*systemctl).*crm_mon.*crm_resource --cleanup/,
  ],
  ['warning ctdb-dead', stopped(false, 0, PACEMAKER), /Split brain.*crm_mon/],
  [
    'ok holder-none, warning ctdb-other, note ctdb-stopped',
    lock('/lock', { 'ctdb.daemon': { state: 'stopped' }, ...FREE, ...PACEMAKER }),
  ],
  ['warning python-lock, warning ctdb-dead', stopped(true, Infinity, PYTHON_HOLDS)],
  ['warning ctdb-unknown', set({ 'ctdb.daemon': { state: 'unknown', reason: 'a typo' } }), /a typo/],
  ['warning ctdb-unknown', set({ 'ctdb.areTunablesUnknown': true })],
  ['warning ctdb-unknown', set({ 'ctdb.areNodesUnknown': true })],
  ['warning ctdb-unknown', set({ 'ctdb.peers': [{ pnn: 2 }] }), /node 2/],
  ['warning ctdb-unknown', lock('', { 'ctdb.conf.unread': { why: 'hung' } })],
  [
    'note ctdb-none, warning ctdb-restart',
    lock('', { 'ctdb.conf.unread': { why: 'absent' }, 'ctdb.daemon.lock': LOCK_STRING }),
  ],
  ['', set({ 'ctdb.roles': [{ isUnhealthy: true }, { isDisabled: true }, {}] })],
  [
    'warning ctdb-node-down',
    set({ 'ctdb.roles': [{ isUnhealthy: true }, { isDisabled: true }] }),
    /scriptstatus/,
  ],
  ['warning ctdb-node-down', withNode({ isDisconnected: true }), /node 2 .* outage of etcd/],
  ['warning ctdb-node-down', withNode({ isDisconnected: true }, { 'config.fence': false }), /disconnected;/],
  ['warning ctdb-node-down', withNode({ isBanned: true }), /banned;/],
  ['problem ctdb-roles', withNode({ mayLead: false })],
  ['ok fence-ok', set({ 'config.fence': true, 'ctdb.fence': { state: 'running', pid: 7 } })],
  ['note fence-off', set({ 'config.fence': false, 'ctdb.fence': { state: 'running', pid: 7 } })],
  ['note fence-pending', set({ 'ctdb.fence': { state: 'pending' } })],
  ['warning fence-absent', set({ 'ctdb.fence': { state: 'absent' } })],
  [
    'warning fence-blind',
    set({ 'config.fence': true, 'ctdb.fenceBlindness': 'why' }),
    /why.*SYS_PTRACE.*accept_warnings/,
  ],
  ['warning fence-blind', set({ 'config.fence': true, fenceReport: { sight: { blind: 'why' } } }), /why/],
  [
    'note fence-off',
    set({ 'config.fence': false, 'ctdb.fence': { state: 'running' }, 'ctdb.fenceBlindness': 'why' }),
  ],
  ['warning fence-outdated', set({ 'ctdb.fenceProgram': { state: 'outdated' } })],
  ['problem ctdb-program', set({ 'ctdb.fenceProgram': { state: 'outdated' }, 'ctdb.program': 'missing' })],
  ['warning fence-unknown', set({ 'ctdb.fenceProgram': { state: 'unknown' } }), /installed/],
  ['warning fence-unknown', set({ 'ctdb.fence': { state: 'unknown' } })],
  ['warning ctdb-other', lock('/lock', { 'ctdb.fence': { state: 'absent' } })],
  [OUTAGES, set({ ...RAISED, 'ctdb.peers': [{ pnn: 2, tunables: DEFAULT_TUNABLES }] })],
  [
    `${OUTAGES}, warning ctdb-keepalive-differs`,
    set({ ...RAISED, 'ctdb.peers': [{ pnn: 2, tunables: { ...DEFAULT_TUNABLES, KeepaliveLimit: 6 } }] }),
    /node 2 has .*Limit=6/,
  ],
  [
    `${OUTAGES}, warning fence-absent, warning ctdb-keeps-addresses`,
    set({ ...RAISED, 'ctdb.fence': { state: 'absent' } }),
  ],
  [
    'problem ctdb-refused',
    lock('', { ...RAISED, 'ctdb.conf.refused': 'a typo', 'ctdb.daemon': { state: 'stopped' } }),
  ],
  ['warning ctdb-other, warning ctdb-keeps-addresses', lock('/lock', RAISED)],
  ['warning ctdb-unset, warning ctdb-keeps-addresses', lock('', { ...RAISED, 'ctdb.conf.text': '' })],
  [
    `warning ctdb-script, ${OUTAGES}, warning ctdb-keeps-addresses`,
    set({ ...RAISED, 'ctdb.program': 'script' }),
  ],
  ['warning ctdb-restart', set({ 'ctdb.daemon.lock': '' }), /Split brain.* restart /],
  ['problem ctdb-rival', set({ leaderWhileFree: { kind: 'leader', pnn: 0 } }), /Split brain.* restart /],
  [
    'warning ctdb-alone',
    set({ loneStart: { nodes: [{}, { isDisconnected: true }], deadMs: 25_000, intervalMs: 5_000 } }),
    / 1 of its 2 .* 44 s.*Split brain.* start /,
  ],
  ['problem ctdb-leaderless', set({ leaderWhileFree: { kind: 'none' } })],
  [
    'warning python-lock, problem ctdb-leaderless',
    set({ leaderWhileFree: { kind: 'none' }, ...PYTHON_HOLDS }),
    /^(?!.*nobody)/,
  ],
  ['problem ctdb-rival', set({ 'ctdb.leader': { kind: 'none' } }), /process 4711 .*by hand/],
  ['', (facts) => set({ 'ctdb.leader': { kind: 'none' }, wallNowMs: facts.wallNowMs - 40_000 })(facts)],
  [
    'problem ctdb-rival',
    (facts) =>
      set({
        'ctdb.leader': { kind: 'none' },
        hostName: facts.view.contenders[0].record.host,
        wallNowMs: facts.wallNowMs - 3_600_000,
      })(facts),
    /clock/,
  ],

  [
    'note times-watchdog, warning members-one',
    set({
      'config.acceptWarnings': ['times-watchdog'],
      'config.watchdog': false,
      'config.useOtherMembers': false,
    }),
  ],
  ['problem renewal-slow', set({ 'config.acceptWarnings': ['renewal-slow'], 'dryRun.renewalsMs': [1_200] })],

  ['ok selinux-ok', set({ selinux: { isModuleLoaded: true } })],
  ['note selinux-unseen', set({ selinux: {} })],
  [
    'warning selinux-policy, warning selinux-denied',
    set({ selinux: { isModuleLoaded: false, denial: 'x' } }),
  ],
];

const label = ({ verdict, id }) => `${verdict} ${id}`;
const HEALTHY = runChecks(healthyFacts()).map(label);

test('a healthy cluster passes every check', () => {
  assert.deepEqual(runChecks(healthyFacts()).filter(needsAction), []);
  const passed = `config-read times-ok name-ok connect-ok login-ok cluster-ok leader-ok members-ok alarms-ok database-ok
    version-ok holder-ok permission-ok store-ok election-ok renewal-ok ctdb-ok ctdb-running`;
  for (const id of passed.split(/\s+/)) assert.ok(HEALTHY.includes(`ok ${id}`), id);
});

test('a TLS file that cannot be used is one problem, however many endpoints fail by it', () => {
  const facts = healthyFacts();
  down(3, { tlsFiles: { failure: failure('tls-pair'), isUsable: false } })(facts);
  for (const endpoint of facts.unreachable.slice(1)) endpoint.id = 'tls-pair';
  const found = runChecks(facts).filter(({ id }) => ['tls-pair', 'net-refused'].includes(id));
  assert.deepEqual(found.map(label), ['problem tls-pair', 'problem net-refused']);
});

for (const alarm of ['NOSPACE', 'CORRUPT'])
  test(`the remedy for ${alarm} is a section that the manual has`, () => {
    const [{ remedy }] = runChecks({ alarms: [{ memberId: '1', alarm }] });
    const [, title, page] = /"(.+)" in \S+\/docs\/(\S+)/.exec(remedy);
    assert.ok(PAGES.get(page).includes(`## ${title}\n`), remedy);
  });

test('nothing is said about facts that are missing', () =>
  assert.deepEqual(runChecks({ hostName: 'fs1', wallNowMs: 0 }), []));

for (const [index, [expected, change, names]] of ROWS.entries())
  test(`row ${index}: ${expected || 'nothing to say'}`, () => {
    const facts = healthyFacts();
    change(facts);
    const added = runChecks(facts).filter((finding) => !HEALTHY.includes(label(finding)));
    assert.equal([...new Set(added.map(label))].join(', '), expected);
    if (names) assert.match(diagnosticText(added.at(-1)), names);
    for (const finding of added) {
      assert.ok(GUIDE_IDS.includes(finding.id), `the failure guide has no ${finding.id}`);
      if (needsAction(finding)) assert.ok(finding.remedy, finding.id);
    }
  });
