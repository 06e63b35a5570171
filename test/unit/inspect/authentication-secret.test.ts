import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainAuthentication } from '../../../src/inspect/authentication.ts';

test('a user name that etcd rejects is not shown, since it can hold the password', async () => {
  const config = { login: { username: 'root:s3cret' } };
  const diagnostic = await explainAuthentication({ kind: 'auth', id: 'auth-wrong' }, config, '/locks/');
  assert.equal(diagnostic.id, 'auth-wrong');
  assert.doesNotMatch(JSON.stringify(diagnostic), /s3cret/);
});
