import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { diagnosticLine } from '../../../src/base/diagnostic.ts';
import { ConfigError } from '../../../src/base/errors.ts';
import { CHANNEL_OPTIONS, KEYS } from '../../../src/config/keys.ts';
import { timingOf } from '../../../src/config/timing.ts';
import { CONFIG_NAME, configOf } from '../../support/config-text.ts';
import { values } from '../../support/properties.ts';

const TEXTS = 30_000;

// What no message may repeat. It is made of letters that no key, word or number of the program has in that order.
const SECRET = 'xQzSecretzQx';

/** Lines that their keys take, so that whole valid files come about often enough to reach the checks behind. */
const FITTING = `hosts = a b:1 https://c|host = a|port = 4001|protocol = https|lock_ttl = 30|lock_ttl = 2|refresh = 1
lock_refresh = 0.3|cert = /c|ca_cert = /ca|key = /k|username = u|password = ${SECRET}|password_file = /p|srv_domain = a.b
netbios_name = N|server_name = a|expected_cluster_id = ff|use_proxies = x|grpc.keepalive_time_ms = 10000|# a = b||colour = x`;
const WORDS = [
  ...'9 0 -1 0.5 1e9 yes https /a // a a:1 a,b ::1 [::1]:2379 https://a a@b " \' # = \\ %s \ufeff \u202e \0 \u{1f512}'.split(
    ' ',
  ),
  ...['"a # b"', ' #', '\t'],
];
const KEY_NAMES = [
  ...Object.keys({ ...KEYS, ...CHANNEL_OPTIONS }),
  '__proto__',
  'constructor',
  'grpc.x',
  'lock_tll',
];

const SECRET_AFTER =
  'password = |password = "|password |hosts = https://root:|username = ctdb:|password_file = |key = ';

const value = fc.oneof(
  fc.array(fc.constantFrom(...WORDS), { maxLength: 4 }).map((words) => words.join('')),
  fc.string({ maxLength: 10, unit: 'binary' }),
);
const line = fc.oneof(
  { weight: 12, arbitrary: fc.constantFrom(...FITTING.split(/[|\n]/)) },
  { weight: 3, arbitrary: fc.tuple(fc.constantFrom(...KEY_NAMES), value).map((parts) => parts.join(' = ')) },
  // A password whatever is wrong with it: no quote's end, no equals sign, something behind it.
  {
    weight: 1,
    arbitrary: fc
      .tuple(fc.constantFrom(...SECRET_AFTER.split('|')), value)
      .map(([start, end]) => `${start}${SECRET}${start.startsWith('hosts') ? '@a' : ''}${end}`),
  },
);
const text = fc
  .tuple(fc.array(line, { maxLength: 8 }), fc.constantFrom('\n', '\r\n', '\r'))
  .map(([lines, end]) => lines.join(end));

/** Reads a file to its only two ends: a sound `Config`, or one error with file and line. */
function readToItsEnd(content, secret) {
  let said;
  let end = 'config';
  try {
    const { config, warnings } = configOf(content);
    const { refreshMs, attemptMs, marginMs, ttlMs } = timingOf(config);
    assert.ok(refreshMs + 2 * attemptMs <= ttlMs - marginMs(ttlMs) + 1e-6);
    assert.ok(config.endpoints.length > 0 || config.srvDomain !== undefined);
    assert.match(`${config.lockPrefix}/${config.locksDir}/`, /^(\/[!-.0-~]+)+\/$/);
    said = warnings.map(diagnosticLine);
    // Other messages show names, paths and hosts.
    const visible = JSON.stringify({ ...config, login: undefined });
    assert.ok(secret === undefined || !visible.toLowerCase().includes(secret.toLowerCase()), visible);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    assert.match(error.message, /^Cannot read config "\/etc\/ctdb\/etcd": line [1-9][0-9]*: /);
    said = [diagnosticLine(error)];
    end = 'error';
  }
  for (const message of said) {
    assert.ok(message.includes(CONFIG_NAME));
    assert.ok(secret === undefined || !message.includes(secret), message);
    // eslint-disable-next-line no-control-regex -- control characters are what must not be there
    assert.doesNotMatch(message, /[\u0000-\u001f\u007f-\u009f]/);
    assert.ok(Buffer.byteLength(message) < 1_000, message);
  }
  return end;
}

test(`each of ${TEXTS} random texts ends as a sound config or as one error, and none shows a password`, async () => {
  const counts = { config: 0, error: 0 };
  await fc.assert(
    fc.property(text, (content) => {
      counts[readToItsEnd(content, SECRET)] += 1;
    }),
    values(TEXTS),
  );
  // Neither end may be rare, or the property says little about it.
  assert.ok(counts.config > TEXTS / 50 && counts.error > TEXTS / 50, JSON.stringify(counts));
});

test(`each of ${TEXTS} files with a damaged byte ends as a sound config or as one error`, async () => {
  // Damage can make a password the value of another key, so nothing is said about secrets here.
  const damaged = fc.tuple(text, fc.nat(), fc.nat(255)).map(([content, place, byte]) => {
    const bytes = Buffer.from(content);
    if (bytes.length > 0) bytes[place % bytes.length] = byte;
    return bytes;
  });
  await fc.assert(
    fc.property(damaged, (content) => {
      readToItsEnd(content);
    }),
    values(TEXTS),
  );
});

test('no message shows the password of a file that has lost line ends', async () => {
  const password = fc
    .tuple(
      fc.constantFrom(
        'password',
        'PASSWORD',
        'Pass Word',
        'etcd_password',
        'passwd',
        '#password',
        ';password',
      ),
      fc.constantFrom('=', ' = ', '\t=\t'),
      fc.constantFrom(SECRET, `"${SECRET}"`, `'${SECRET}`, `/${SECRET}==`, `a b ${SECRET}`),
    )
    .map((parts) => parts.join(''));
  const other = fc.constantFrom(
    ...FITTING.split(/[|\n]/),
    'locks_dir=d',
    'netbios_name=N',
    'hosts = "a"',
    'cert =',
  );
  const ended = fc.tuple(
    fc.oneof(other, password),
    fc.constantFrom('\n', '\n', '', ' ', '\\n', ';', ', ', '\u2028'),
  );
  await fc.assert(
    fc.property(fc.array(ended, { maxLength: 5 }), (lines) => {
      readToItsEnd(lines.flat().join(''), SECRET);
    }),
    values(10_000),
  );
});

test('no message shows a secret that stands where none belongs', () => {
  for (const content of [
    `password =\n${SECRET}=1`,
    `${SECRET}="`,
    `hosts = a:2379password ${SECRET}`,
    `hosts = "a:2379password = ${SECRET}"`,
    `port = 1token = ${SECRET}`,
    `cert = -----BEGIN PRIVATE KEY-----${SECRET}`,
  ])
    readToItsEnd(content, SECRET);
});

test('a file of the largest size takes less than a second of processor time, whatever it holds', () => {
  const fill = (unit) => unit.repeat(Math.floor(65_000 / Buffer.byteLength(unit)));
  const lines = (count, lineOf) => Array.from({ length: count }, (_, nth) => lineOf(nth)).join('\n');
  const files = [
    lines(2_300, (nth) => `some_unknown_option${nth} = 1`),
    lines(2_300, (nth) => `verify_skip_insecure${nth}=1`),
    lines(60, (nth) => `locks_dir = a${'/'.repeat(1_000)}a${nth}`),
    `lock_ttl = ${fill('9').slice(32_000)}\n${lines(2_500, () => 'lock_ttl=9')}`,
    `hosts = ${String.fromCharCode(...Array.from({ length: 20_000 }, (_, nth) => 0x4e00 + nth))}`,
  ];
  for (const unit of [...'/ #",.:0a-[@=;%\n\u{1f512}', 'a/', 'a.', ' #', '://', 'key=']) {
    const long = `${fill(unit)}a`;
    files.push(long, `a${long} = 1`, ...Object.keys(KEYS).map((name) => `${name} = a${long}`));
    files.push(...['[', '"', 'https://', '('].map((start) => `hosts = ${start}${long}`));
  }
  for (const content of files) {
    const before = process.threadCpuUsage();
    readToItsEnd(content);
    const usedMs = process.threadCpuUsage(before).user / 1_000;
    assert.ok(usedMs < 1_000, `${usedMs} ms for ${content.slice(0, 40)}`);
  }
});
