// How `npm test` and `npm run test:unit` end: test/runner.sh.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run, temporaryDirectory } from '../support/processes.ts';

const SCRIPT = `. test/env.sh; who=tests; . test/runner.sh
run_tests first --test-isolation="$0" "$1/first.mjs"
run_tests second "$1/second.mjs"`;

/** Runs these tests, and then one that passes. */
async function runTests(code, { isolation = 'process', variables } = {}) {
  const directory = await temporaryDirectory('runner');
  for (const [name, text] of Object.entries({ first: code, second: "test('last');" }))
    writeFileSync(
      join(directory, `${name}.mjs`),
      `import { after, describe, test } from 'node:test'; ${text}`,
    );
  return run('bash', ['-euo', 'pipefail', '-c', SCRIPT, isolation, directory], {
    cwd: join(import.meta.dirname, '../..'),
    env: { PATH: process.env.PATH, ...variables },
  });
}

test('a test or suite that is not run is listed, and a failure only with FAIL_ON_SKIP', async () => {
  const code = "test('a'); test('b', { skip: 'needs x' }); describe('c', { skip: 'needs y' });";
  for (const [name, wanted] of Object.entries({ CI: 0, FAIL_ON_SKIP: 1 })) {
    const { status, stdout } = await runTests(code, { variables: { [name]: 'true' } });
    assert.match(
      stdout,
      /\nNot run:\n +b: needs x\n +c: needs y\n.*\ntests: 2 passed, 0 failed, 2 not run\n$/s,
    );
    assert.equal(status, wanted);
  }
});

for (const [what, code, counts, isolation] of [
  [
    'a test that fails and one that is cancelled',
    "test('a', () => x); test('b', { timeout: 1 }, () => new Promise(() => {}));",
    '1 passed, 2 failed',
  ],
  [
    "the failure of a suite's after",
    "describe('a', () => { test('b'); after(() => x); });",
    '2 passed, 1 failed',
  ],
  ['a file that crashes', "process.kill(process.pid, 'SIGKILL');", '1 passed, 1 failed'],
  ['a runner that crashes', "process.kill(process.pid, 'SIGKILL');", '1 passed, 1 failed', 'none'],
  ['a runner that exits early with 0', "test('a', () => process.exit(0));", '1 passed, 1 failed', 'none'],
])
  test(`the last line counts ${what}`, async () => {
    const { status, stdout } = await runTests(code, { isolation });
    assert.deepEqual([status, stdout.split('\n').at(-2)], [1, `tests: ${counts}, 0 not run`]);
  });
