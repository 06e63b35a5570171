import assert from 'node:assert/strict';
import { test } from 'node:test';
import { programIn, unitText } from '../../../../src/setup/member/files.ts';

const UNIT = unitText({ path: '/opt/etcd', minor: 5 });

test('the unit has systemd look up no user, which would wait for winbind', () =>
  assert.doesNotMatch(UNIT, /^(User|Group|SupplementaryGroups|DynamicUser)=/m));

test("the member's program is found in this unit, and in that of release 1.3", () => {
  assert.equal(programIn(Buffer.from(UNIT)), '/opt/etcd');
  assert.equal(programIn(Buffer.from('[Service]\nUser=ctdb-etcd\nExecStart=/opt/etcd\n')), '/opt/etcd');
});
