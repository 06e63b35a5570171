// What `npm run compare:ctdb` excuses, the manual has to state.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXCEPTIONS } from '../../ctdb/compare/exceptions.ts';
import { ROWS } from '../../ctdb/compare/rows.ts';
import { anchorsIn, PAGES } from '../../support/page-blocks.ts';

test('each exception of the comparison names a case in the manual', () => {
  const cases = ['limits.md', 'design/rare-cases.md'].flatMap((page) => anchorsIn(PAGES.get(page)));
  for (const { name } of EXCEPTIONS) assert.ok(cases.includes(name), name);
});

test('no exception of the comparison overrules another', () => {
  for (const row of ROWS) {
    const conditions = EXCEPTIONS.filter(({ fits }) => fits(row)).map(({ condition }) => condition);
    assert.deepEqual(conditions, [...new Set(conditions)], row.name);
  }
});

test('each exception of the comparison has a bound, and fits some rows but not most', () => {
  for (const { name, most, fits } of EXCEPTIONS) {
    const { length } = ROWS.filter(fits);
    assert.ok(Number.isFinite(most) && length > 0 && length < ROWS.length / 3, `${name} fits ${length} rows`);
  }
});
