import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeRunCommand } from '../../../src/process/run-command.ts';
import { inOwnMounts, lacks } from '../../support/namespaces.ts';
import { isRunning, runChecked, temporaryDirectory } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';

const LONG_MS = 20_000;

const directory = await temporaryDirectory('run-command');

/** Puts a shell script into the directory that the commands of this test are looked up in. */
function script(name, text) {
  const path = join(directory, name);
  writeFileSync(path, `#!/bin/sh\n${text}\n`);
  chmodSync(path, 0o755);
}

const run = (name, args = [], limitMs = LONG_MS) =>
  makeRunCommand({ PATH: directory, LANG: 'C', SECRET_OF_THE_TEST: 'kept' })(name, args, limitMs);

/** Blocks the event loop, and with it the timeout of a command, which on a busy machine could come before its first line. */
function blockUntilWritten(path) {
  execFileSync('sh', ['-c', 'until [ -s "$0" ]; do sleep 0.01; done', path], { timeout: LONG_MS });
}

/** The standard output of a command that ended by itself. */
function stdoutOf(outcome) {
  if (outcome.kind !== 'exited') assert.fail(`The command did not end by itself: ${outcome.kind}`);
  return outcome.stdout;
}

test('a command answers with its status and both outputs, its arguments taken literally', async () => {
  script('say', 'printf "%s|" "$@"; echo oops >&2; exit 3');
  assert.deepEqual(await run('say', ['a b', "$(c)';", '']), {
    kind: 'exited',
    code: 3,
    stdout: "a b|$(c)';||",
    stderr: 'oops\n',
  });
});

test('a command reads nothing, keeps the environment and stands in /', async () => {
  script('look', 'cat; pwd; echo "$LANG $SECRET_OF_THE_TEST"');
  assert.deepEqual(await run('look'), { kind: 'exited', code: 0, stdout: '/\nC kept\n', stderr: '' });
});

test('a command inherits no open descriptor, and an empty standard input', async () => {
  script('descriptors', 'exec ls -l /proc/self/fd');
  const path = join(directory, 'open-in-the-parent');
  const fd = openSync(path, 'w');
  const stdout = stdoutOf(await run('descriptors'));
  closeSync(fd);
  assert.match(stdout, / 0 -> \/dev\/null\n/);
  assert.match(stdout, / 1 -> (socket|pipe):/);
  assert.ok(!stdout.includes(path), stdout);
});

test('a command is found in the usual directories when PATH is unset, empty or relative', async () => {
  for (const PATH of [undefined, '', '.', 'bin:.']) {
    const outcome = await makeRunCommand({ PATH })('env', [], LONG_MS);
    assert.match(stdoutOf(outcome), /^PATH=.*\/usr\/sbin:\/usr\/bin/m);
  }
});

test('a command that leaves a process with its output ends in time all the same', async () => {
  const left = join(directory, 'left');
  script('leave', `setsid sh -c 'echo $$ >${left}; exec sleep 20' & until [ -s ${left} ]; do :; done`);
  const outcome = run('leave', [], 200);
  blockUntilWritten(left);
  assert.deepEqual(await outcome, { kind: 'timeout' });
  const pid = Number(readFileSync(left, 'latin1'));
  assert.ok(isRunning(pid));
  process.kill(pid);
});

test('a command in a relative directory of PATH is not run', async () => {
  script('only-here', 'echo no');
  const outcome = await makeRunCommand({ PATH: '.' })('only-here', [], LONG_MS);
  assert.deepEqual(outcome, { kind: 'missing' });
});

test('a command that is nowhere is missing, and one that cannot be executed did not start', async () => {
  writeFileSync(join(directory, 'not-executable'), 'x', { mode: 0o644 });
  assert.deepEqual(await run('no-such-command'), { kind: 'missing' });
  const outcome = await run('not-executable');
  assert.match(
    outcome.kind === 'failed' ? outcome.reason : outcome.kind,
    /not-executable.*[Pp]ermission denied/,
  );
});

for (const [what, name, wrong] of [
  ['library', 'libc.so.6', 'libq.so.6'],
  ['symbol', '__libc_start_main', '__libq_start_main'],
])
  test(`a command that lacks a ${what} has failed, and is not missing`, async () => {
    const program = readFileSync('/usr/bin/true', 'latin1').replaceAll(name, wrong);
    writeFileSync(join(directory, what), program, { encoding: 'latin1', mode: 0o755 });
    const { kind, reason } = await run(what);
    assert.equal(kind, 'failed');
    assert.ok(reason.includes(wrong), reason);
  });

test('a command that does not end is killed at its limit, with all that it has started', async () => {
  script('hang', 'trap "" TERM; sleep 600 & echo $$ $! > "$1"; wait');
  const pidFile = join(directory, 'pids');
  const outcome = run('hang', [pidFile], 300);
  blockUntilWritten(pidFile);
  assert.deepEqual(await outcome, { kind: 'timeout' });
  const pids = readFileSync(pidFile, 'latin1').trim().split(' ');
  assert.equal(pids.length, 2);
  await waitFor('both are gone', () => !pids.some(isRunning));
});

test(
  'a timeout is no answer where timeout(1) exits with a status, as that of uutils does',
  { skip: lacks('mount') },
  async () => {
    const module = new URL('../../../src/process/run-command.ts', import.meta.url);
    const ask = `const { makeRunCommand } = await import('${module}');
    console.log((await makeRunCommand({})('true', [], 100)).kind);`;
    for (const status of [124, 137]) {
      script('uutils', `sleep $3; exit ${status}`);
      const [program, ...args] = inOwnMounts(`mount --bind ${directory}/uutils /usr/bin/timeout`);
      const stdout = await runChecked(program, [...args, process.execPath, '-e', ask]);
      assert.equal(stdout, 'timeout\n');
    }
    script('early', 'exit 124');
    assert.equal((await run('early')).code, 124);
  },
);

test('what a command leaves behind ends with it', async () => {
  script('parent', 'sleep 600 & echo $!');
  const pid = stdoutOf(await run('parent')).trim();
  await waitFor('it is gone', () => !isRunning(pid));
});

test('a command that signals its whole process group does not reach this process', async () => {
  script('like-ctdb', 'kill -TERM 0');
  assert.notEqual((await run('like-ctdb')).kind, 'missing');
});

test('a command that a signal ends is reported so', async () => {
  script('suicide', 'kill -9 $$');
  assert.deepEqual(await run('suicide'), { kind: 'killed', signal: 'SIGKILL' });
});

test('of a flood of output only the first MiB is kept', async () => {
  script('flood', 'head -c 10000000 /dev/zero | tr "\\0" x');
  const outcome = await run('flood');
  assert.equal(stdoutOf(outcome).length, 1_048_576);
});

test('a command for which no descriptor is left fails, and leaves no listener', async () => {
  const ask = `import { openSync } from 'node:fs';
    import { makeRunCommand } from ${JSON.stringify(import.meta.resolve('../../../src/process/run-command.ts'))};
    const { stdout } = process;
    const before = process.listenerCount('exit');
    try { for (;;) openSync('/dev/null'); } catch {}
    const { kind } = await makeRunCommand({})('true', [], ${LONG_MS});
    stdout.write(kind + ' ' + (process.listenerCount('exit') - before));`;
  assert.equal(await runChecked('prlimit', ['--nofile=256', process.execPath, '-e', ask]), 'failed 0');
});
