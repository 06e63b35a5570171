// Files as people and templates write them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DESCRIBED_KEYS } from '../../../packaging/release/key-texts.ts';
import { pastesOf } from '../../support/advice.ts';
import { configErrorOf, configOf } from '../../support/config-text.ts';
import { PAGES } from '../../support/page-blocks.ts';

const warningsOf = (text) => configOf(text).warnings.map(({ id }) => id);

for (const [written, clean] of [
  ['HOSTS = a\nnetbios name = x\nLocks-Dir = d', 'hosts = a\nnetbios_name = X\nlocks_dir = d'],
  ['; hosts = b\n  ;comment\nhosts = a', 'hosts = a'],
  ['lock_ttl = 15s\nLock Refresh = 1500 ms', 'lock_ttl = 15\nrefresh = 1.5'],
  ['lock_ttl = 1m\nread_timeout = 1 second', 'lock_ttl = 60\nread_timeout = 1'],
  ['read_timeout = 0\ndial_timeout = 0s', ''],
  ['username =\npassword = ""\nca_cert =\ncert =\nkey =\nexpected_cluster_id =', ''],
  ['username = u\npassword =\npassword_file = /p', 'username = u\npassword_file = /p'],
  ['port = 2379\nsrv_domain = a\nhost =', 'srv_domain = a'],
  ['host = a, b\nsrv_domain =', 'hosts = a, b'],
])
  test(`${JSON.stringify(written)} is read as ${JSON.stringify(clean)}`, () =>
    assert.deepEqual(configOf(written), configOf(clean)));

for (const [text, id] of [
  ['hosts = a:2379password = s3cret', 'conf-joined'],
  ['netbios_name=FILESlock_ttl=9', 'conf-joined'],
  ['locks_dir = _ctdb#lock_ttl=9', 'conf-joined'],
  ['hosts = "a"netbios name = "X"', 'conf-joined'],
  ['color=redlocks_dir=d', 'conf-joined'],
  ['username=u\npassword=s3cretLOCKS_DIR=d', 'conf-joined'],
  ['lock_ttl = 9\nLOCK TTL = 15', 'conf-twice'],
  ['netbios name = A\nnetbios_name = B', 'conf-twice'],
  ['lock_ttl = 2500ms', 'conf-refused'],
  ['-- hosts = a', 'conf-line'],
  // A template has lost a variable, and the default may be another lock, or no TLS.
  ['hosts =\nsrv_domain =', 'conf-host'],
  ['netbios_name =', 'conf-refused'],
  ['locks_dir =', 'conf-refused'],
  ['protocol =', 'conf-refused'],
])
  test(`${JSON.stringify(text)} is refused as ${id}`, () => assert.equal(configErrorOf(text).id, id));

test('any two keys on one line are refused', () => {
  const lines = DESCRIBED_KEYS.map(({ name, example }) => `${name} = ${example}`);
  for (const joined of lines.flatMap((first) => lines.map((second) => first + second)))
    assert.equal(configErrorOf(joined).id, 'conf-joined', joined);
});

test('a value that only looks like two lines keeps its meaning', () => {
  assert.equal(configOf('username = u\npassword = monkey=1').config.login.password, 'monkey=1');
  for (const [written, locksDir, warnings] of [
    ['env=test', 'env=test', ['warn-name']],
    ['a;b', 'a;b', ['warn-name']],
    ['"export=1"', 'export=1', []],
  ]) {
    const text = `hosts = a\nlocks_dir = ${written}`;
    assert.deepEqual([configOf(text).config.locksDir, warningsOf(text)], [locksDir, warnings]);
  }
});

test('two spellings that agree are a warning', () =>
  assert.deepEqual(warningsOf('hosts = a\nlock_ttl = 15\nLOCK TTL = 15s'), ['warn-twice']));

test('a refresh that is too slow is lowered, with a warning', () => {
  const text = 'hosts = a\nlock_refresh = 5';
  assert.deepEqual([configOf(text).config.refreshMs, warningsOf(text)], [4_500, ['conf-refresh']]);
});

for (const [written, lines] of [
  ["cert = ('c.pem', '/k.pem')", ['cert = /etc/ctdb/c.pem', 'key = /k.pem']],
  ['ca_cert = ssl/ca.pem', ['ca_cert = /etc/ctdb/ssl/ca.pem']],
  ["host = (('a', 2379), ('fd00::1', 4001))", ['host = a:2379, [fd00::1]:4001']],
  ["hosts = [u'https://a:1', u'b']", ['hosts = https://a:1, b']],
  ['hosts = [::1]:1;[::2]', ['hosts = [::1]:1, [::2]']],
  ['hosts = a, b ; our members', ['hosts = a, b']],
  ['lock_ttl = 15; seconds', ['lock_ttl = 15']],
  ['srv_domain = _etcd-client._tcp.example.com', ['srv_domain = example.com']],
])
  test(`the remedy for ${written} names lines that work`, () => {
    const proposed = pastesOf(configErrorOf(written).remedy);
    assert.deepEqual(proposed, lines);
    configOf(['protocol = https', ...proposed].join('\n    ')); // pasted with their indentation
  });

test('thousands of unknown keys neither flood the log nor hide what matters', () => {
  const text = 'color = red\n'.repeat(2_300);
  assert.deepEqual(warningsOf(text), [...Array(20).fill('warn-key'), 'warn-no-etcd']);
  assert.equal(configErrorOf(`${text}lock_dir = d`).id, 'conf-key');
});

test('accept_warnings takes identifiers, also in the brackets of a message', () =>
  assert.deepEqual(configOf('accept_warnings = times-short, [Warn-Key] x').config.acceptWarnings, [
    'times-short',
    'warn-key',
    'x',
  ]));

test('a key without its partner names both, and does not blame its value', () => {
  const { id, message } = configErrorOf('username = ctdb');
  assert.equal(id, 'conf-partner');
  assert.match(message, /username.*password_file/);
  assert.doesNotMatch(message, /not shown/);
});

test('without TLS, insecure_skip_verify leads to the order in the manual, and not to ca_cert', () => {
  const remedyOf = (hosts) => configOf(`hosts = ${hosts}\ninsecure_skip_verify = yes`).warnings[0].remedy;
  const [, title] = /"(.+)"/.exec(remedyOf('a'));
  assert.ok(PAGES.get('reference/security.md').includes(`## ${title}\n`), title);
  assert.doesNotMatch(remedyOf('a'), /ca_cert/);
  assert.match(remedyOf('https://a'), /ca_cert/);
});
