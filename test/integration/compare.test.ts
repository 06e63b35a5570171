// The program of `npm run compare:ctdb`, with trials that the test dictates. test/unit/ctdb has its judgment.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { run, temporaryDirectory } from '../support/processes.ts';

const FAKE = new URL('../support/fake-measure.ts', import.meta.url).href;
const PROGRAM = join(import.meta.dirname, '../ctdb/compare.ts');
const ROW = 'fast leader cut 4.5';

/** Resolves to a function that compares one row. Its calls share their results. */
async function makeComparison(jobs = 2) {
  const cwd = await temporaryDirectory('compare');
  for (const name of ['helper', 'dpkg-query'])
    writeFileSync(join(cwd, name), '#!/bin/sh\necho 1.2.3\n', { mode: 0o755 });
  /** Resolves to the exit status, the row's verdict with its figures, and the conditions that it has broken. */
  return async (ours, fcntl) => {
    const env = {
      ...process.env,
      PATH: `${cwd}:${process.env.PATH}`,
      CTDB_HELPER: join(cwd, 'helper'),
      FAKE_TRIALS: JSON.stringify({ ours, fcntl }),
    };
    const args = ['--import', FAKE, PROGRAM, '--only', ROW, '--jobs', String(jobs), '--logs', cwd];
    const { status, stdout, stderr } = await run(process.execPath, args, { cwd, env });
    assert.equal(stderr, '');
    const verdict = new RegExp(`^(\\w+) +${ROW}: (.*)`, 'm').exec(stdout)?.slice(1).join(' ');
    return [status, verdict, ...(stdout.match(/(?<=^ +)\w[\w ]*(?=:)/gm) ?? [])];
  };
}

const LOOPS = [{ loops: true, pauseS: 70, losses: ['with the lock file'] }, {}];
const LOST = { losses: ['1 record'] };

void describe('the comparison with a lock file', { concurrency: 2 }, () => {
  test('kills a cluster that loops, and repeats the trials that it has starved', async () => {
    const compare = await makeComparison();
    const starved = { waits: true, pauseS: 60, hangs: ['one'] };
    assert.deepEqual(await compare([starved, { pauseS: 8 }], LOOPS), [0, 'passed 8.0 (10)']);
  });

  for (const [name, more] of [
    ['', {}],
    [' and could not be measured', { failure: 'no takeover' }],
  ])
    test(`fails if a trial with our lock that was starved${name} has lost a record, also in the next run`, async () => {
      const compare = await makeComparison();
      const failed = [1, 'failed 10 (10)', 'loss'];
      assert.deepEqual(await compare([{ waits: true, ...LOST, ...more }, {}], LOOPS), failed);
      assert.deepEqual(await compare([], []), failed);
    });

  test('tries again what it could not measure, and still fails on the loss in it', async () => {
    const compare = await makeComparison();
    const [status, , ...conditions] = await compare([{ failure: 'no takeover', ...LOST }], [{}]);
    assert.deepEqual([status, ...conditions], [1, 'loss', 'not measured']);
    assert.deepEqual(await compare([{}], [{}]), [1, 'failed 10 (10)', 'loss']);
  });

  test('runs all three trials that it has called for', async () => {
    // With one job, the second trial with either lock comes before that with the other.
    const compare = await makeComparison(1);
    const pauses = (...all) => all.map((pauseS) => ({ pauseS }));
    assert.deepEqual(await compare(pauses(17.2, 8.1, 17), pauses(8.4, 17, 17)), [
      0,
      'passed 17 (17), medians of 3 trials',
    ]);
  });
});
