import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import * as fc from 'fast-check';
import { paste } from '../../../src/base/diagnostic.ts';
import { formatAdvice, formatDiagnostic, formatFields, say } from '../../../src/cli/layout.ts';
import { problem } from '../../../src/commands/check/finding.ts';
import { findingLines } from '../../../src/commands/check/report.ts';
import { values } from '../../support/properties.ts';

const PIPE = { isTerminal: false };
const terminal = (columns, hasColor = false) => ({ isTerminal: true, columns, hasColor });

// The words look like commands, and the things to paste like prose: only the type may tell them apart.
const word = fc.oneof(
  fc.stringMatching(/^[a-z/=&'(),;]{1,20}$/),
  fc.constantFrom('chmod', 'etcdctl', 'cluster lock ='),
);
const words = fc.array(word, { minLength: 1, maxLength: 30 }).map((list) => list.join(' '));
const pasted = fc.stringMatching(/^[A-Z][A-Z ,;'&$()[\]]{0,250}[A-Z]$/, { size: 'max' }).map(paste);
const remedies = fc
  .tuple(words, fc.array(fc.oneof(words, pasted), { maxLength: 6 }))
  .map(([first, more]) => [first, ...more]);

const wordsIn = (text) => text.match(/\S+/g);

/** Each way in which a command prints advice: the text, and the words that come before the advice. */
const PRINTERS = {
  check: (out, message, remedy) => [
    findingLines([problem('net-x', message, remedy, 'etcd1:2379')], out),
    `problem net etcd1:2379 ${message} [net-x] fix:`,
  ],
  failure: (out, message, remedy) => [
    formatDiagnostic(out, 'Cannot join: ', { id: 'join-x', message, remedy }),
    `Cannot join: ${message} [join-x] fix:`,
  ],
  next: (out, _, remedy) => [formatAdvice(out, 'Next: ', remedy), 'Next:'],
  field: (out, message, remedy) => [
    formatFields(out, [
      ['Cluster', message],
      ['Note', remedy],
    ]),
    `Cluster ${message} Note`,
  ],
};

test('at widths from 40 to 200, each thing to paste is a whole line, and no word is lost', async () => {
  const widths = fc.integer({ min: 40, max: 200 });
  await fc.assert(
    fc.property(widths, fc.boolean(), words, remedies, (columns, hasColor, message, remedy) => {
      const pastes = remedy.flatMap((part) => part.paste ?? []);
      for (const print of Object.values(PRINTERS)) {
        const [painted, before] = print(terminal(columns, hasColor), message, remedy);
        const isPaste = (line) => pastes.includes(line.trimStart());
        assert.deepEqual(
          painted
            .split('\n')
            .filter(isPaste)
            .map((line) => line.trimStart()),
          pastes,
        );
        const text = stripVTControlCharacters(painted);
        for (const line of text.split('\n')) assert.ok(isPaste(line) || line.length <= columns, line);
        assert.deepEqual(
          wordsIn(text),
          wordsIn([before, ...remedy.map((one) => one.paste ?? one)].join(' ')),
        );
        if (before.endsWith('fix:')) assert.match(text, /-x\]\n +fix: /);
      }
    }),
    values(500),
  );
});

test('in a pipe a message is one line with its identifier last, and nothing touches a thing to paste', async () => {
  await fc.assert(
    fc.property(words, remedies, (message, remedy) => {
      for (const print of [PRINTERS.check, PRINTERS.failure]) {
        const [line] = print(PIPE, message, remedy);
        assert.match(line, /^.* \[\w+-x\]\n$/);
        for (const part of remedy.filter((one) => one.paste))
          assert.ok(line.includes(` ${part.paste} ${part === remedy.at(-1) ? '[' : '; '}`), line);
      }
    }),
    values(),
  );
});

test('a terminal that does not tell its width also gives a thing to paste its own line', () =>
  assert.equal(formatAdvice(terminal(), 'Next: ', ['run', paste('a b')]), 'Next: run\n    a b\n'));

test('a thing to paste begins further left where the terminal would wrap it', () => {
  const last = (columns) => formatFields(terminal(columns), [['Cluster', ['run', paste('0123456789')]]]);
  assert.match(last(21), /\n {11}0123456789\n$/);
  assert.match(last(20), /\n {4}0123456789\n$/);
});

test('text from etcd cannot move the cursor, in a cause or in a remedy', () => {
  const diagnostic = { id: 'x', message: 'a\u001b[2J', remedy: ['b\r', paste('c\u001b[2J')] };
  for (const out of [terminal(80), PIPE])
    assert.doesNotMatch(formatDiagnostic(out, '', diagnostic).replaceAll('\n', ''), /\p{Cc}/u);
});

for (const [what, text, wrapped = text] of [
  ['a sentence', 'Done: start it on all the nodes', 'Done: start it on\n  all the nodes'],
  ['an indented line', 'a\n    + one two three four', 'a\n    + one two three\n      four'],
  ['colored text', '\u001b[31mone two three four\u001b[39m'],
  ['a long word', '/a/long/path/of/some/file'],
])
  test(`${what} is ${wrapped === text ? 'left whole' : 'broken between words'} on a narrow terminal, and whole in a pipe`, () => {
    const shown = (out) => {
      let written = '';
      say({ ...out, write: (more) => (written += more) }, text);
      return written;
    };
    assert.equal(shown(terminal(20)), `${wrapped}\n`);
    assert.equal(shown(PIPE), `${text}\n`);
  });
