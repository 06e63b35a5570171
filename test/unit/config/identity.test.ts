import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readLockDirectory } from '../../../src/config/identity.ts';
import { findLockName } from '../../../src/config/lock-name.ts';
import { formatLockString, withLockString } from '../../../src/ctdb/files/lock-string.ts';
import { lockDirectory } from '../../../src/lock/lock-key.ts';
import { configErrorOf, configOf } from '../../support/config-text.ts';

test('--directory has a prefix, a directory and a name, which is folded as --name is', () => {
  assert.equal(readLockDirectory('/_locks/_ctdb/files/'), '/_locks/_ctdb/FILES');
  for (const text of [
    '',
    'FILES',
    '/_locks/FILES',
    '_locks/_ctdb/FILES',
    '/a//b/C',
    '/a/b/C\u200b',
    '/a b/c/D',
  ])
    assert.equal(readLockDirectory(text), undefined, text);
});

test('with --directory, every file that is accepted leads to that directory, without testparm', async () => {
  for (const text of [
    '',
    'netbios_name = files',
    'locks_dir = c',
    'lock_prefix = /a/b',
    'lock_prefix = /a\nlocks_dir = b/c',
  ]) {
    const { config } = configOf(text, { directory: '/a/b/c/FILES' });
    const name = await findLockName(config, () => assert.fail('a program was started'));
    assert.equal(lockDirectory(config.lockPrefix, config.locksDir, name), '/a/b/c/FILES/', text);
  }
});

test('a file or a --name that contradicts --directory is refused', () => {
  for (const [text, culprit, name] of [
    ['locks_dir = C', /line 1: locks_dir/],
    ['locks_dir = a/b/c', /line 1: locks_dir/],
    ['lock_prefix = /a\nlocks_dir = c', /line 2: locks_dir/],
    ['lock_prefix = /_locks', /line 1: lock_prefix/],
    ['netbios_name = OTHER', /line 1: netbios_name/],
    ['', /--name/, 'OTHER'],
  ]) {
    const { id, message } = configErrorOf(text, { directory: '/a/b/c/FILES', name });
    assert.equal(id, 'conf-identity');
    assert.match(message, culprit);
  }
});

test('a command takes the directory from the lock string, unless its own options name another lock', () => {
  const text = formatLockString({ given: { directory: '/a/b/FILES/', name: 'FILES' }, verbosity: 0 });
  assert.equal(text, '!/usr/libexec/ctdb/ctdb_etcd_lock --directory /a/b/FILES');
  const directoryWith = (own) =>
    configOf('', withLockString({ given: own }, text, {}).given).config.given.directory;
  assert.deepEqual([{}, { name: 'TEST' }, { directory: '/c/d/E' }].map(directoryWith), [
    '/a/b/FILES',
    '/a/b/TEST',
    '/c/d/E',
  ]);
});
