import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { bashCompletion, zshCompletion } from '../../../packaging/release/completions.ts';
import { helpText } from '../../../src/cli/help.ts';
import { COMMAND_NAMES, optionsOf } from '../../../src/cli/table.ts';

/** What bash offers for the last of the words. */
function complete(...words) {
  const script = `
    eval "$1"; shift
    COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
    _ctdb_etcd_lock
    printf '%s\\n' "\${COMPREPLY[@]}"`;
  const said = execFileSync('bash', ['-c', script, 'bash', bashCompletion(), 'ctdb_etcd_lock', ...words], {
    encoding: 'utf8',
  });
  return said.split('\n').filter((word) => word !== '');
}

const longOptions = (command) =>
  Object.keys(optionsOf(command))
    .map((option) => `--${option}`)
    .sort();

test('bash offers the commands and the options of the bare call', () => {
  assert.deepEqual(complete('').sort(), [...longOptions(), ...COMMAND_NAMES].sort());
  assert.deepEqual(complete('st'), ['status']);
});

for (const command of COMMAND_NAMES) {
  test(`bash offers the options of ${command}, and of no other command`, () => {
    assert.deepEqual(complete(command, '-').sort(), longOptions(command));
    assert.deepEqual(complete('-c', 'check', command, '--').sort(), longOptions(command));
  });

  test(`zsh knows the options of ${command}`, () => {
    // One line of the case, or the lines up to its ;;
    const part = new RegExp(`^ {2}${command}\\)([\\s\\S]*?);;`, 'm').exec(zshCompletion())?.[1] ?? '';
    for (const option of longOptions(command)) assert.ok(part.includes(`${option}[`), option);
  });

  test(`the help of ${command} names its options, exit statuses and examples, in lines that fit a terminal`, () => {
    const help = helpText(command);
    for (const option of longOptions(command)) assert.ok(help.includes(option), option);
    assert.match(help, /^Exit status: 0 /m);
    assert.match(help, new RegExp(`^Examples:\n {2}ctdb_etcd_lock ${command}`, 'm'));
    assert.ok(help.split('\n').every((line) => line.length <= 80));
  });
}

test('bash offers files after -c', () =>
  assert.deepEqual(complete('-c', import.meta.filename.slice(0, -3)), [import.meta.filename]));
