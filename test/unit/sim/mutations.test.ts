import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { editsOf, placeOf } from '../../sim/hooks.ts';
import { MUTATIONS } from '../../sim/mutations.ts';

const ROOT = new URL('../../../', import.meta.url);

test('every mutation of the simulation fits the source as it is', () => {
  for (const mutation of MUTATIONS)
    for (const edit of editsOf(mutation)) placeOf(readFileSync(new URL(edit.file, ROOT), 'utf8'), edit);
});

test('no two mutations are the same, and each has a name and a limit of its own', () => {
  assert.equal(new Set(MUTATIONS.map(({ name }) => name)).size, MUTATIONS.length);
  assert.ok(MUTATIONS.every(({ find, replace, within }) => find !== replace && within > 0));
  assert.ok(MUTATIONS.length >= 40);
});
