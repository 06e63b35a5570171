// The suites run once for each release of etcd that is there. This lists the missing ones as not run, which fails .ci/run.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEBIAN_RELEASES, etcdPackageVersion, etcdVersion, needsRelease } from '../support/etcd-programs.ts';

for (const release of DEBIAN_RELEASES) {
  test(`the suites that run on every release run on etcd ${release}`, needsRelease(release), () => {
    assert.ok(etcdPackageVersion(release).includes(etcdVersion(release)));
  });
}
