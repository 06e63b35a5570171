import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DESCRIBED_KEYS } from '../../../packaging/release/key-texts.ts';
import { KEYS } from '../../../src/config/keys.ts';
import { longestRefreshMs } from '../../../src/config/timing.ts';
import { configOf } from '../../support/config-text.ts';
import { withTables } from '../../support/options-table.ts';

const DOCUMENT = readFileSync(new URL('../../../docs/reference/configuration.md', import.meta.url), 'utf8');

test('the tables in docs/reference/configuration.md are those of the code (node test/support/write-options.ts)', () =>
  assert.equal(DOCUMENT, withTables(DOCUMENT)));

test('the documents describe every key, and no other', () => {
  assert.deepEqual(
    DESCRIBED_KEYS.map(({ name }) => name),
    Object.keys(KEYS),
  );
});

/** What a file needs beside the example of a key. */
const PARTNERS = {
  ca_cert: 'protocol = https',
  cert: 'protocol = https',
  server_name: 'protocol = https',
  key: 'protocol = https\ncert = /c',
  key_password_file: 'protocol = https\ncert = /c',
  username: 'password = p',
  password: 'username = u',
  password_file: 'username = u',
};

test('every example in the table changes the configuration, unless the key has no effect', () => {
  const withoutKey = { password: 'username = u\npassword = p', password_file: 'username = u\npassword = p' };
  for (const { name, example, hasNoEffect = false } of DESCRIBED_KEYS) {
    const partner = PARTNERS[name] ?? '';
    const rest = withoutKey[name] ?? (name === 'username' ? '' : partner);
    const { config } = configOf(`${partner}\n${name} = ${example}`);
    const isSame = JSON.stringify(config) === JSON.stringify(configOf(rest).config);
    assert.equal(isSame, hasNoEffect, name);
  }
});

test('every default in the table is what an absent key means', () => {
  const defaults = DESCRIBED_KEYS.filter(({ standard }) => standard !== undefined);
  const text = defaults.map(({ name, standard }) => `${name} = ${standard}`).join('\n');
  assert.deepEqual(configOf(text).config, configOf('').config);
  assert.ok(defaults.length >= 10);
});

test('the meaning of refresh has the numbers of the code', () => {
  const { meaning } = DESCRIBED_KEYS.find(({ name }) => name === 'refresh');
  assert.ok(meaning.includes(`${longestRefreshMs(9_000) / 1_000} for a lock_ttl of 9`));
});

test('the sample in the document works without a warning', () => {
  const sample = /```ini\n([\s\S]*?)```/.exec(DOCUMENT)?.[1] ?? '';
  const { config, warnings } = configOf(sample);
  assert.deepEqual(warnings, []);
  assert.deepEqual(
    config.endpoints.map(({ host, secure }) => [host, secure]),
    ['etcd1', 'etcd2', 'etcd3'].map((name) => [`${name}.example.com`, true]),
  );
  assert.equal(config.login?.passwordFile, '/etc/ctdb/etcd password');
});
