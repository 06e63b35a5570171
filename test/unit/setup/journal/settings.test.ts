import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSettings } from '../../../../src/setup/journal/settings.ts';

const edit = (text) =>
  withSettings(
    Buffer.from(text, 'latin1'),
    { 'a b': 1, old: undefined },
    { separator: ' = ', section: 's' },
  ).toString('latin1');

for (const [what, before, after] of [
  ['an empty file gets the section', '', '[s]\n\ta b = 1\n'],
  ['a last line without its end is not joined', '[t]\nx=1', '[t]\nx=1\n[s]\n\ta b = 1\n'],
  [
    'a new key goes to the end of its section',
    '[s]\n# a b = 2\n\n[t]\na b=3\n',
    '[s]\n# a b = 2\n\ta b = 1\n\n[t]\na b=3\n',
  ],
  ['a line that is right keeps its form', '[s]\n a b=1', '[s]\n a b=1'],
  ['repeated and obsolete keys go', '[s]\nA  B=1\nold=1\n[s]\na b=3\n', '[s]\n\ta b = 1\n[s]\n'],
  ['CRLF and a Latin-1 comment stay', '[s]\r\n# \xe4\r\n', '[s]\r\n# \xe4\r\n\ta b = 1\r\n'],
  ['a byte order mark, which hides a section from CTDB, goes', '\xef\xbb\xbf[s]\n', '[s]\n\ta b = 1\n'],
])
  test(what, () => {
    assert.equal(edit(before), after);
    assert.equal(edit(after), after);
  });
