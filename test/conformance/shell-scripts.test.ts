// shellcheck on every shell script that the product ships, in a file or in a string, and on the blocks of its pages.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, test } from 'node:test';
import { bashCompletion } from '../../packaging/release/completions.ts';
import { blocksOfPages, inManPage, inMarkdown, inProgram, shippedScripts } from '../support/shell-scripts.ts';

/** What shellcheck finds, a line each. */
function findingsIn({ path, line, shell, text }, ...options) {
  // SC1090, SC1091: the files that a script sources are CTDB's, and not here.
  const args = ['--norc', '--format=gcc', `--shell=${shell}`, '--exclude=SC1090,SC1091', ...options, '-'];
  const { status, stdout, stderr, error } = spawnSync('shellcheck', args, { input: text, encoding: 'utf8' });
  assert.ok(status === 0 || status === 1, `shellcheck has failed: ${error ?? stderr}`);
  return [...stdout.matchAll(/^-:(\d+):\d+: (.*)$/gm)].map(
    ([, below, finding]) => `${path}:${line + Number(below) - 1}: ${finding}`,
  );
}

/**
 * The blocks are for bash, but Ansible and cron give them to /bin/sh, so they have to mean the same to dash.
 * - SC2154: a line that replaces one of another block uses that block's variables.
 * - Below a warning are unquoted variables, which hold addresses and names.
 * - dash answers `read -s`, which asks for a password, with "Illegal option".
 */
const findingsInBlock = (block) =>
  findingsIn({ ...block, shell: 'dash' }, '--severity=warning', '--exclude=SC2154').filter(
    (finding) => !/\bread -s\b.*SC3045/.test(finding),
  );

void describe('shellcheck finds nothing in', () => {
  const completion = { path: 'the completion for bash', line: 1, shell: 'bash', text: bashCompletion() };
  for (const script of [...shippedScripts(), completion])
    test(`${script.path}:${script.line}`, () => assert.deepEqual(findingsIn(script), []));
});

void describe('bash and dash agree on the block in', () => {
  for (const block of blocksOfPages())
    test(`${block.path}:${block.line}`, () => assert.deepEqual(findingsInBlock(block), []));
});

test('blocks are found in each kind of page', () => {
  const paths = blocksOfPages().map(({ path }) => path);
  for (const kind of [
    /^README/,
    /^CHANGELOG/,
    /^docs\/[^/]+$/,
    /^docs\/reference\//,
    /^packaging\//,
    /\.[78]$/,
  ])
    assert.ok(
      paths.some((path) => kind.test(path)),
      String(kind),
    );
});

void describe('a redirection that dash takes for a background job is found, at its line, in', () => {
  for (const [what, blocksIn, page] of [
    ['a named block', inMarkdown, 'Text\n\n```sh name\ntrue\nctdb status &> log\n```\n'],
    ['a block in a list', inMarkdown, '- Text\n\n  ```sh\n  cat <<END\n  END\n  ctdb status &> log\n  ```\n'],
    ['a display', inManPage, '.Pp\n.Bd -literal\nctdb pnn\nctdb status &> log\n.Ed\n'],
    ['a line with a prompt', inManPage, '.Pp\n.Dl # ctdb status &> log\n'],
  ])
    test(what, () => {
      const line = page.split('\n').findIndex((each) => each.includes('&>')) + 1;
      const findings = blocksIn(page).flatMap((block) => findingsInBlock({ path: 'x', ...block }));
      assert.match(findings.join('\n'), new RegExp(`^x:${line}: .*SC3020]$`));
    });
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
