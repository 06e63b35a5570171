// shellcheck on every shell script that the product ships, in a file or in a string.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, test } from 'node:test';
import { bashCompletion } from '../../packaging/release/completions.ts';
import { inProgram, shippedScripts } from '../support/shell-scripts.ts';

/** What shellcheck finds, a line each. */
function findingsIn({ path, line, shell, text }) {
  // SC1090, SC1091: the files that a script sources are CTDB's, and not here.
  const args = ['--norc', '--format=gcc', `--shell=${shell}`, '--exclude=SC1090,SC1091', '-'];
  const { status, stdout, stderr, error } = spawnSync('shellcheck', args, { input: text, encoding: 'utf8' });
  assert.ok(status === 0 || status === 1, `shellcheck has failed: ${error ?? stderr}`);
  return [...stdout.matchAll(/^-:(\d+):\d+: (.*)$/gm)].map(
    ([, below, finding]) => `${path}:${line + Number(below) - 1}: ${finding}`,
  );
}

void describe('shellcheck finds nothing in', () => {
  const completion = { path: 'the completion for bash', line: 1, shell: 'bash', text: bashCompletion() };
  for (const script of [...shippedScripts(), completion])
    test(`${script.path}:${script.line}`, () => assert.deepEqual(findingsIn(script), []));
});

test('scripts are found in each kind of file', () => {
  const paths = shippedScripts().map(({ path }) => path);
  for (const kind of [/^src\//, /^build\.mjs$/, /\/postinst$/, /\.script$/, /\.spec$/, /\.service$/])
    assert.ok(
      paths.some((path) => kind.test(path)),
      String(kind),
    );
});

void describe('a fault is found, at its line, in', () => {
  for (const [what, code] of [
    ['an argument', "run('sh', ['-c', 'rm $1']);"],
    ['a constant that is an argument', "const REMOVE = 'rm $1';\nspawn('/bin/sh', ['-c', REMOVE]);"],
    ['a constant with the name of a script', 'const REMOVE_SCRIPT = `rm $1`;'],
    ['a script with a value that is put in', 'const SCRIPT = `cd ${path} || exit\nrm $1`;'],
    ['a whole file', 'write(`#!/bin/sh\nrm $1`);'],
    ['a unit', "const unit = `[Service]\nExecStart=/bin/sh -c 'rm $$1'`;"],
  ])
    test(what, () => {
      const line = code.split('\n').findIndex((each) => each.includes('rm ')) + 1;
      const findings = inProgram(code).flatMap((script) => findingsIn({ path: 'x', ...script }));
      assert.match(findings.join('\n'), new RegExp(`^x:${line}: .*SC2086]$`));
    });
});

test('a script that is made at run time is refused, and the -c of another program is no script', () => {
  assert.throws(() => inProgram("run('sh', ['-c', words.join(' ')]);"), /words\.join/);
  assert.deepEqual(inProgram("run('ctdb_etcd_lock', ['-c', file]);"), []);
});
