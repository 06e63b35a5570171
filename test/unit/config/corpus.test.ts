import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ConfigError } from '../../../src/base/errors.ts';
import { CONFIG_NAME, configOf } from '../../support/config-text.ts';
import { NO_TLS_KEYS } from '../../support/tls-config.ts';

// A line has one or more files, with what release 1.0.0 said of each: how its `Config` differs from that of an empty file,
// or the identifier of the refusal, and the identifiers of the warnings. `keys` stands for one file for each word, with a
// line `word = x`. Where the result was wrong, `now` has the right one, and `because` the reason.
const CORPUS = readFileSync(new URL('corpus.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n');

const EMPTY = {
  file: CONFIG_NAME,
  verbosity: 0,
  endpoints: [{ secure: false, host: '127.0.0.1', port: 2379 }],
  srvDomain: undefined,
  tlsWantedBy: undefined,
  useOtherMembers: true,
  ttlMs: 9_000,
  refreshMs: 2_000,
  lockPrefix: '/_locks',
  locksDir: '_ctdb',
  netbiosName: undefined,
  watchdog: true,
  fence: true,
  tls: NO_TLS_KEYS,
  login: undefined,
  readTimeoutMs: undefined,
  dialTimeoutMs: undefined,
  expectedClusterId: undefined,
  grpcOptions: {},
  acceptWarnings: [],
};

function filesOf({ keys, text, texts = [text], latin1, utf16le, utf16be }) {
  if (keys !== undefined) return keys.split(' ').map((key) => Buffer.from(`hosts = a\n${key} = x`));
  if (latin1 !== undefined) return [Buffer.from(latin1, 'latin1')];
  if (utf16le !== undefined) return [Buffer.from(utf16le, 'utf16le')];
  if (utf16be !== undefined) return [Buffer.from(utf16be, 'utf16le').swap16()];
  return texts.map((one) => Buffer.from(one));
}

/** What the loader says, in the form of the corpus. JSON has no `undefined`. */
function saidOf(file, given) {
  try {
    const { config, warnings } = configOf(file, given);
    return { config: JSON.parse(JSON.stringify(config)), warnings: warnings.map(({ id }) => id).sort() };
  } catch (error) {
    if (error instanceof ConfigError) return { refused: error.id };
    throw error;
  }
}

test('each file of the corpus has the same result as in release 1.0.0, or the one that was right', () => {
  assert.deepEqual(
    saidOf('', {}).config,
    JSON.parse(JSON.stringify({ ...EMPTY, given: {} })),
    'add the default of a new key to EMPTY',
  );
  let count = 0;
  const wrong = CORPUS.flatMap((line) => {
    const entry = JSON.parse(line);
    const {
      refused,
      config = { endpoints: [{ secure: false, host: 'a', port: 2379 }] },
      warnings = [],
    } = entry.now ?? entry;
    const given = entry.given ?? {};
    const want =
      refused === undefined
        ? { config: JSON.parse(JSON.stringify({ ...EMPTY, given, ...config })), warnings }
        : { refused };
    return filesOf(entry).flatMap((file) => {
      const said = saidOf(file, given);
      count += 1;
      try {
        assert.deepEqual(said, want);
        return [];
      } catch {
        return [`${JSON.stringify(file.toString())} is now ${JSON.stringify(said)}`];
      }
    });
  });
  assert.ok(count > 900, `${count} files`);
  assert.deepEqual(wrong, []);
});
