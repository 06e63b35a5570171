import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FILES } from '../../../../src/setup/node/layout.ts';
import { checkGuessedEtcd, checkVersions } from '../../../../src/setup/member/versions.ts';

for (const [minor, etcdserver, etcdcluster, fits] of [
  [6, '3.4.23', '3.4.0', false],
  [6, '3.4.23', 'not_decided', false],
  [4, '3.6.6', 'not_decided', false],
  [4, '3.5.16', '3.5.0', false],
  // The last member with 3.4 is down.
  [6, '3.5.16', '3.4.0', false],
  [6, '3.5.16', '3.5.0', true],
  [5, '3.5.30', '3.5.0', true],
  // In the middle of an upgrade, and before all first members have started.
  [4, '3.5.16', '3.4.0', true],
  [5, '3.5.16', '3.0.0', true],
])
  test(`etcd 3.${minor} ${fits ? 'joins' : 'does not join'} ${etcdserver} in a cluster of ${etcdcluster}`, () => {
    const check = () =>
      checkVersions({ path: '/usr/bin/etcd', minor }, [{ host: 'a', etcdserver, etcdcluster }]);
    if (fits) check();
    else assert.throws(check, { id: 'join-version' });
  });

test('the remedy names a release that fits the oldest member too', () => {
  const versions = [{ host: 'a', etcdserver: '3.6.6', etcdcluster: '3.4.0' }];
  assert.throws(() => checkVersions({ path: '/usr/bin/etcd', minor: 6 }, versions), { remedy: /etcd 3\.5 / });
});

test('a stopped member that has lost the unit of release 1.12.0 gets the etcd that this has named, and no other', () => {
  const written = ['06d005c51bc2182afaf7901d909e63c0af0e8cb70e045f090631c6b67dd25218'];
  const journal = { wholeFiles: { [FILES.unit]: { written } } };
  const guess = (path) =>
    checkGuessedEtcd({ path, minor: 5 }, [], { node: { address: '10.0.0.1' } }, journal);
  guess('/usr/bin/etcd');
  assert.throws(() => guess('/usr/local/bin/etcd'), { id: 'join-version' });
});
