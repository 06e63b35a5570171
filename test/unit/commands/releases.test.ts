import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkVersions } from '../../../src/commands/check/checks/versions.ts';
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
    ['3.4.45', 'during the alarm', true], // no release has the fix
    ['3.5.35', 'during the alarm', true],
    ['3.5.36', 'during the alarm', false],
    ['3.6.0', 'during the alarm', false],
    ['3.4.45', 'all keys after it', true], // no release has the fix
    ['3.5.36', 'all keys after it', true],
    ['3.5.37', 'all keys after it', false],
    ['3.6.17', 'all keys after it', true],
    ['3.6.18', 'all keys after it', false],
    ['3.7.4', 'all keys after it', true],
    ['3.7.5', 'all keys after it', false],
  ]) {
    const found = bugsOf(version).filter(({ what }) => what.includes(bug));
    assert.equal(found.length, Number(isThere), `${version} ${bug}`);
    if (bug === 'revoked client') assert.notEqual(found[0]?.affectsLock, 'no');
    if (bug === '#20418' && isThere) assert.equal(found[0].affectsLock, 'no');
  }
  assert.equal(bugsOf('3.4.23')[0]?.fixedIn, '3.4.31');
  assert.deepEqual([bugsOf('3.3.25'), bugsOf('nonsense')], [[], []]);
});

test('a bypass of permissions is a warning only with authentication, which a site from join does not have', () => {
  const remedies = (probe) =>
    [...checkVersions({ probes: [probe] })]
      .filter(({ id }) => id === 'version-bug')
      .map(({ remedy }) => remedy);
  for (const [version, upgrade] of [
    ['3.4.45', /next branch/],
    ['3.5.30', /3\.5\.37/],
    ['3.5.36', /3\.5\.37/],
    ['3.6.17', /3\.6\.18/],
    ['3.7.4', /3\.7\.5/],
  ]) {
    assert.deepEqual(remedies({ version, status: {} }), [], version);
    assert.match(remedies({ version, status: {}, token: {} }).join(), upgrade);
    assert.match(remedies({ version, status: undefined }).join(), upgrade);
  }
  for (const version of ['3.5.37', '3.6.18', '3.7.5'])
    assert.deepEqual(remedies({ version, status: {}, token: {} }), [], version);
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
