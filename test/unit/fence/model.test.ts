// A sample of `npm run model:fence`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkAllPatterns } from '../../model/patterns.ts';
import { FAMILIES, numberOf } from '../../model/schedules.ts';

test('in no pattern of cuts among up to 4 nodes do two nodes serve that have lost each other', () => {
  assert.deepEqual([2, 3, 4].map(checkAllPatterns), [
    { patterns: 16 },
    { patterns: 512 },
    { patterns: 65_536 },
  ]);
});

for (const [name, family] of Object.entries(FAMILIES))
  test(`the fence keeps its invariant and stops no node needlessly: ${name}`, () => {
    for (let nth = 0; nth < 100; nth += 1) family.play(numberOf(family, nth));
  });
