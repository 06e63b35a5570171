// What `npm run compare:ctdb` excuses, the manual has to state.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXCEPTIONS, KNOWN_FAILURES } from '../../ctdb/compare/exceptions.ts';
import { ROWS } from '../../ctdb/compare/rows.ts';
import { anchorsIn, PAGES } from '../../support/page-blocks.ts';

const EXCUSES = [...EXCEPTIONS, ...KNOWN_FAILURES];

test('each exception of the comparison names a case of "The price" or "What remains"', () => {
  const sections = PAGES.get('limits.md').split(/^## /m);
  const cases = sections.filter((text) => /^(The price|What remains)\n/.test(text)).flatMap(anchorsIn);
  assert.deepEqual(
    EXCUSES.map(({ name }) => name).filter((name) => !cases.includes(name)),
    [],
  );
});

test('each exception of the comparison has a bound, and fits some rows but not most', () => {
  for (const { name, most, fits } of EXCUSES) {
    const { length } = ROWS.filter(fits);
    assert.ok(Number.isFinite(most) && length > 0 && length < ROWS.length / 3, `${name} fits ${length} rows`);
  }
});
