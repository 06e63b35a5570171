// What `npm run compare:ctdb` excuses, the manual has to state.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXCEPTIONS, KNOWN_FAILURES } from '../../ctdb/compare/exceptions.ts';
import { judge } from '../../ctdb/compare/judgment.ts';
import { ROWS } from '../../ctdb/compare/rows.ts';
import { anchorsIn, PAGES } from '../../support/page-blocks.ts';

const EXCUSES = [...EXCEPTIONS, ...KNOWN_FAILURES];

test('each exception of the comparison names a case of "The price" or "What remains"', () => {
  const sections = PAGES.get('limits.md').split(/^## /m);
  const cases = sections.filter((text) => /^(The price|What remains)\n/.test(text)).flatMap(anchorsIn);
  for (const { name } of EXCEPTIONS) assert.ok(cases.includes(name), name);
  // A goal that is missed is no price, and stands beside its figure.
  cases.push(...anchorsIn(PAGES.get('reference/pauses.md')));
  for (const { name } of KNOWN_FAILURES) assert.ok(cases.includes(name), name);
});

test('a node without public addresses is a known failure only if the others have each once, and no client waits', () => {
  const row = ROWS.find(({ name }) => name === 'fast leader stall 3.3');
  const lists = { losses: [], panics: [], stops: [], longBans: [], errors: [], missedEvents: [] };
  const verdictOf = (...hangs) => {
    const results = ['ours', 'fcntl'].map((lock) => ({ ...lists, lock, pauseS: 7, hangs }));
    return judge(row, results, EXCEPTIONS, KNOWN_FAILURES).verdict;
  };
  const having = (...nodes) => JSON.stringify(nodes.map((hosts) => hosts.map((host) => `10.0.0.${host}`)));
  assert.equal(verdictOf(having([], [1, 2, 3], [4, 5, 6])), 'known');
  assert.equal(verdictOf(having([], [1, 2, 3], [4, 5])), 'failed');
  assert.equal(verdictOf(having([], [1, 2, 3], [3, 4, 5, 6])), 'failed');
  assert.equal(verdictOf('a client waits'), 'failed');
  assert.equal(verdictOf('a client waits', having([], [1, 2, 3], [4, 5, 6])), 'failed');
});

test('each exception of the comparison has a bound, and fits some rows but not most', () => {
  for (const { name, most, fits } of EXCUSES) {
    const { length } = ROWS.filter(fits);
    assert.ok(Number.isFinite(most) && length > 0 && length < ROWS.length / 3, `${name} fits ${length} rows`);
  }
});
