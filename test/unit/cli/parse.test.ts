import assert from 'node:assert/strict';
import { test } from 'node:test';
import { helpText, versionText } from '../../../src/cli/help.ts';
import { parseCommandLine } from '../../../src/cli/parse.ts';
import { COMMAND_NAMES, optionsOf } from '../../../src/cli/table.ts';

const NONE = { directory: undefined, name: undefined, clusterId: undefined };

const helper = (verbosity, configFile, given = NONE) => ({ command: 'helper', verbosity, configFile, given });

/** One of the administrator's commands, with the options that differ from the defaults. */
const admin = (command, options = {}) => ({ command, options, operands: [] });

const UNDERSTOOD = [
  ['', helper(0)],
  ['-v', helper(1)],
  ['-vv', helper(2)],
  ['-vvv', helper(3)],
  ['-vvvvvv', helper(3)],
  ['-v -v', helper(2)],
  ['--verbose', helper(1)],
  ['--verbose -v --verbose', helper(3)],
  ['-c /a', helper(0, '/a')],
  ['-c/a', helper(0, '/a')],
  ['--config /a', helper(0, '/a')],
  ['--config=/a', helper(0, '/a')],
  ['-vvc /a', helper(2, '/a')],
  ['-c /a -v', helper(1, '/a')],
  ['-c /a --config /b', helper(0, '/b')],
  ['-c=/a', helper(0, '=/a')],
  ['--help', { command: 'help', topic: undefined }],
  ['-h', { command: 'help', topic: undefined }],
  ['help', { command: 'help', topic: undefined }],
  ['-v --help -c /a', { command: 'help', topic: undefined }],
  ['check --help', { command: 'help', topic: 'check' }],
  ['help status', { command: 'help', topic: 'status' }],
  ['-h release --force', { command: 'help', topic: 'release' }],
  ['check', admin('check')],
  ['check -c /a --json', admin('check', { config: '/a', json: true })],
  ['-c check check', admin('check', { config: 'check' })],
  ['check --plugin', admin('check', { plugin: true })],
  ['--plugin check --timeout=25', admin('check', { plugin: true, timeout: 25 })],
  ['-c status', helper(0, 'status')],
  ['status', admin('status')],
  ['--json status --watch', admin('status', { json: true, watch: true })],
  ['status --openmetrics', admin('status', { openmetrics: true })],
  ['join a', { ...admin('join'), operands: ['a'] }],
  ['init a=b --out d c=d', { ...admin('init', { out: 'd' }), operands: ['a=b', 'c=d'] }],
  ['release', admin('release')],
  ['release --force -c/a', admin('release', { force: true, config: '/a' })],
  ['--version', { command: 'version' }],
  ['-V', { command: 'version' }],
  ['--', helper(0)],
  ['--directory /a/b/files/', helper(0, undefined, { ...NONE, directory: '/a/b/FILES' })],
  ['--name files', helper(0, undefined, { ...NONE, name: 'FILES' })],
  [
    '--name=FILES --cluster-id cdf818194e3a8c32 -v',
    helper(1, undefined, { ...NONE, name: 'FILES', clusterId: BigInt('0xcdf818194e3a8c32').toString() }),
  ],
  ['--cluster-id 0x10 -c /a', helper(0, '/a', { ...NONE, clusterId: '16' })],
  ['status --name FILES', admin('status', { name: 'FILES' })],
];

test('each command line is understood', () => {
  for (const [line, args] of UNDERSTOOD) {
    const argv = line.split(' ').filter((word) => word !== '');
    const parsed = parseCommandLine(argv);
    parsed.options &&= Object.fromEntries(Object.entries(parsed.options).filter(([, value]) => value));
    assert.deepEqual(parsed, args, line);
  }
});

/** By identifier: a command line, and what the message has to name. */
const REFUSED = {
  'cli-option': [
    ['--confg /a', 'mean --config'],
    ['--Config=/a', 'mean --config'],
    ['-v --conf /a', 'mean --config'],
    ['-vxc /a', '"-x"'],
    ['init a=b', '--out'],
    ['--quiet', '"--quiet"'],
    ['--__proto__=1', '"--__proto__"'],
    ['--no-verbose', 'mean --verbose'],
    ['-c /a --verbose=3', '--verbose'],
    ['--help=x -c', '--help'],
    ['--clusterid ff', 'mean --cluster-id'],
    ['check --force', 'check --help'],
    ['release -v', 'release --help'],
    ['status --wach', 'mean --watch'],
    ['--json', 'check, status'],
    ['--force', 'release'],
  ],
  'cli-config': [
    ['-c', '-c FILE'],
    ['--config', '--config FILE'],
    ['-c -v', '-c FILE'],
    ['-c ', '""'],
    ['--config=', '""'],
  ],
  'cli-identity': [
    ['--name', '--name NAME'],
    ['--name -v', '--name NAME'],
    ['--cluster-id --name A', '--cluster-id ID'],
    ['--name FILES\u200b', '"FILES\\u200b"'],
    ['--name=', '""'],
    ['--cluster-id xyz', '"xyz"'],
  ],
  'cli-command': [
    ['FILES', '--name'],
    ['chek', 'mean check'],
    ['Status', 'mean status'],
    ['relaese --force', 'mean release'],
    ['hlep check', 'mean help'],
    ['help chekc', 'mean check'],
    ['join', 'FILE'],
    ['join a b', '"b"'],
    ['check now', '"now"'],
    ['-- -v', '"-v"'],
    ['', '""'],
    ['-v a\nb\u001b', '"a\\nb\\u001b"'],
  ],
  'cli-watching': [
    ['check --json --plugin', '--plugin'],
    ['check --timeout 5', '--plugin'],
    ['check --plugin --timeout', '--timeout SECONDS'],
    ['check --plugin --timeout soon', '"soon"'],
    ['check --plugin --timeout=0', '1 to 60'],
    ['check --plugin --timeout=61', '1 to 60'],
    ['status --openmetrics --watch', '--watch'],
  ],
};

test('a mistake is refused by name', () => {
  for (const [id, rows] of Object.entries(REFUSED))
    for (const [line, named] of rows)
      assert.throws(
        () => parseCommandLine(line.split(' ')),
        (error) => error.name === 'UsageError' && error.id === id && error.message.includes(named),
        line,
      );
});

test('options of the same name have the same syntax, and name only options of their own command', () => {
  const syntax = {};
  for (const options of [undefined, ...COMMAND_NAMES].map(optionsOf))
    for (const [name, { short, value, excludes = [], requires = name }] of Object.entries(options)) {
      const own = [short, value === undefined];
      assert.deepEqual(own, (syntax[name] ??= own), name);
      for (const other of [...excludes, requires]) assert.ok(other in options, other);
    }
});

test('the help names every option of the bare call, the commands and the three answers, in lines that fit a terminal', () => {
  const help = helpText();
  const words = '-c, --config|--name NAME|--cluster-id ID|-v, --verbose|-h, --help|-V, --version|CTDB_BASE';
  for (const word of `${words}|check|status|release|0 |1 |3 `.split('|'))
    assert.ok(help.includes(word), word);
  assert.ok(help.endsWith('\n'));
  assert.ok(help.split('\n').every((line) => line.length <= 80));
});

test('the version names the program, its commit, the runtime and the client library', () => {
  const text = versionText({ version: '1.2.3', commit: 'abc1234', etcd3: '1.1.2' }, process.versions);
  assert.match(text, /^ctdb_etcd_lock 1\.2\.3 \(commit abc1234\)\n/);
  assert.ok(text.includes(`Node.js ${process.versions.node}`));
  assert.ok(text.includes(`OpenSSL ${process.versions.openssl}`));
  assert.ok(text.endsWith('etcd3 1.1.2\n'));
});
