import assert from 'node:assert/strict';
import { closeSync, constants, openSync, readFileSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { makeStderrLog } from '../../../src/process/stderr-log.ts';
import { runChecked, temporaryDirectory } from '../../support/processes.ts';

const directory = await temporaryDirectory('stderr-log');

/** The lines that `use` writes, without what stands before the identifier in each. */
function linesOf(verbosity, use) {
  const path = join(directory, 'log');
  const fd = openSync(path, 'w');
  try {
    use(makeStderrLog(verbosity, fd));
  } finally {
    closeSync(fd);
  }
  return readFileSync(path, 'utf8').split('\n').slice(0, -1);
}

const SILENT = 'etcd1:2379: no answer within 1.5 s';
const REFUSED = 'etcd2:2379: connection refused';

function failedTake(log) {
  for (let round = 0; round < 20; round += 1) {
    log.attempt('net-silent', SILENT);
    log.attempt('net-refused', REFUSED);
  }
  log.attempt('net-unknown', 'etcd3:2379: unknown host');
  log.error('take-failed', 'Cannot take the cluster lock');
}

void describe('the attempts of a take, with -vv', () => {
  test('are one line for each that differs, before the line that says how the take ended', () => {
    const lines = linesOf(2, failedTake);
    assert.deepEqual(
      lines.map((line) => /\[(.*)\]$/.exec(line)?.[1]),
      ['net-silent', 'net-refused', 'net-unknown', 'take-failed'],
    );
  });

  test('are not shown without it', () => assert.equal(linesOf(1, failedTake).length, 1));

  test('are shown each time when the take is over', () => {
    const later = linesOf(2, (log) => {
      log.info('info-took', 'Took lock');
      log.attempt('net-silent', SILENT);
      log.attempt('net-silent', SILENT);
    });
    assert.equal(later.length, 3);
  });
});

test('a line fits into CTDB’s buffer, without control characters, and keeps its identifier', () => {
  const [line] = linesOf(0, (log) => log.error('net-other', `a\nb\u2028${'é'.repeat(1_000)}`));
  assert.ok(Buffer.byteLength(line) <= 998);
  assert.match(line, /^a b é+\.\.\. \[net-other\]$/);
});

test('lines that a full pipe does not take are counted, once, before the next line that it takes', async (t) => {
  const path = join(directory, 'pipe');
  await runChecked('mkfifo', [path]);
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  t.after(() => closeSync(fd));
  const buffer = Buffer.alloc(2 ** 21);
  const drain = () => buffer.toString('utf8', 0, readSync(fd, buffer));
  const log = makeStderrLog(0, fd);
  assert.ok(writeSync(fd, buffer) < buffer.length);
  for (const text of ['a', 'b', 'c']) log.error('net-other', text);
  drain();
  for (const text of ['d', 'e']) log.error('net-other', text);
  assert.match(drain(), /^.*\b3\b.* \[warn-dropped\]\nd \[net-other\]\ne \[net-other\]\n$/);
});
