import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapping } from '../../../src/cli/output.ts';
import { intoPrivateFile } from '../../../src/inspect/tls/file-format.ts';

function shown(text, columns) {
  let written = '';
  wrapping({ columns, write: (more) => (written += more) }).write(text);
  return written;
}

for (const [what, text, wrapped] of [
  ['a sentence', 'Next: start it on all the nodes\n', 'Next: start it on\n  all the nodes\n'],
  ['a field', 'CTDB    one two three four\n', 'CTDB    one two\n        three four\n'],
  ['an indented line', '    + one two three four\n', '    + one two\n      three four\n'],
  ['colored text', '\u001b[31mone two three four\u001b[39m\n'],
  ['a long word', '/a/long/path/of/some/file\n'],
  ['a line to copy', 'cluster lock = !/a --name FILES\n'],
  ['a command with a quoted value', "etcdctl del 'a'\\''s, b;  [c]' d,e\n"],
  ['a conversion of a key', `${intoPrivateFile('base64 -d /etc/ctdb/key')}\n`],
  [
    'the text around a command',
    'run chmod 600 /etc/ctdb/key, or not [id]\n',
    'run\n  chmod 600 /etc/ctdb/key,\n  or not [id]\n',
  ],
  ['a chain of commands', 'systemctl stop ctdb-etcd && mv -T /a /a.$(date +%s)\n'],
  [
    'the text before a lock string',
    'set it to !/a --directory /FILES\n',
    'set it to\n  !/a --directory /FILES\n',
  ],
  ['a changed line', '+ cluster lock = !/a --name FILES\n', '+ cluster lock =\n  !/a --name FILES\n'],
  ['a question', 'Take the lock away from it? [y/N] '],
])
  test(`${what} is ${wrapped ? 'broken between words' : 'left whole'} on a narrow terminal, and whole in a pipe`, () => {
    assert.equal(shown(text, 20), wrapped ?? text);
    assert.equal(shown(text, undefined), text);
  });

test('a failure of the terminal is seen through the wrapping', () => {
  const terminal = { columns: 80 };
  const output = wrapping(terminal);
  terminal.failure = { isUnread: true };
  assert.equal(output.failure, terminal.failure);
});
