import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bugsOf, isAtLeast, isKnownLine, lastOfEndedLine } from '../../../src/commands/check/etcd-bugs.ts';

test('a bug is known from its first release to its fix, in each line by itself', () => {
  for (const [version, bug, isThere] of [
    ['3.4.30', '#15247', true],
    ['3.4.31', '#15247', false],
    ['3.5.12', '#15247', true],
    ['3.5.13', '#15247', false],
    ['3.6.0', '#15247', false],
    ['3.4.19', '#20418', false],
    ['3.4.20', '#20418', true],
    ['3.6.8', '#20418', true],
    ['3.7.9', '#20590', true], // no release has the fix
    ['3.4.19', 'full database', true],
    ['3.4.20', 'full database', false],
    ['3.5.6', 'full database', true],
    ['3.5.7', 'full database', false],
    ['3.4.45', 'watch can show', true], // no release has the fix
    ['3.4.21', 'old users', true],
    ['3.4.22', 'old users', false],
    ['3.5.6', 'old users', false],
    ['3.5.31', 'revoked client', true],
    ['3.5.32', 'revoked client', false],
    ['3.6.13', 'revoked client', false],
    ['3.7.0', 'revoked client', false],
  ]) {
    const found = bugsOf(version).filter(({ what }) => what.includes(bug));
    assert.equal(found.length, Number(isThere), `${version} ${bug}`);
    if (bug === 'revoked client') assert.notEqual(found[0]?.affectsLock, 'no');
    if (bug === '#20418' && isThere) assert.equal(found[0].affectsLock, 'no');
  }
  assert.equal(bugsOf('3.4.23')[0]?.fixedIn, '3.4.31');
  assert.deepEqual([bugsOf('3.3.25'), bugsOf('nonsense')], [[], []]);
});

test('of a line before 3.4 or after 3.7 nothing is claimed, and 3.4 has ended', () => {
  const versions = ['3.3.25', '3.4.45', '3.7.1', '3.8.0', '4.0.0', 'nonsense'];
  assert.deepEqual(versions.filter(isKnownLine), ['3.4.45', '3.7.1']);
  assert.deepEqual(['3.4.23', '3.5.30'].map(lastOfEndedLine), ['3.4.45', undefined]);
});

test('versions compare by number', () => {
  assert.deepEqual(
    ['3.10.0', '3.3.0', '3.2.32'].map((version) => isAtLeast(version, '3.3.0')),
    [true, true, false],
  );
});
