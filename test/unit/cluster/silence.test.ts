import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silence } from '../../../src/cluster/member-failures.ts';

test('a member that had no time to answer gets the same identifier, and a remedy for this host', () => {
  const [cutShort, silent] = [silence('a:2379', 20), silence('a:2379', 1_500)];
  assert.equal(cutShort.id, silent.id);
  assert.match(cutShort.remedy, /this host/);
  assert.doesNotMatch(silent.remedy, /this host/);
});
