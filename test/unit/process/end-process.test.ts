import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { describe, it, test } from 'node:test';
import { makeAnswerPipe } from '../../../src/lock/answer-pipe.ts';
import { endAtFaults } from '../../../src/process/end-process.ts';

/** A process that only says what is done with it, and its stdout. */
function scene() {
  const did = [];
  const self = Object.assign(new EventEmitter(), {
    getActiveResourcesInfo: () => [],
    exit: (status) => void did.push(`exit ${status}`),
  });
  const answerPipe = makeAnswerPipe(
    (byte) => void did.push(byte),
    () => void did.push('closed'),
  );
  const log = { error: (id) => void did.push(id) };
  endAtFaults(self, log, answerPipe, 3);
  return { self, did, answerPipe };
}

void describe('an error that was caught nowhere', () => {
  for (const event of ['uncaughtException', 'unhandledRejection']) {
    void it(`ends a claim before the exit, which can wait for a thread (${event})`, () => {
      const { self, did, answerPipe } = scene();
      answerPipe.answer('0');
      self.emit(event, new Error('x'));
      assert.deepEqual(did, ['0', 'internal', 'closed', 'exit 3']);
    });
  }

  void it('is answered with 3 before the lock is held', () => {
    const { self, did } = scene();
    self.emit('uncaughtException', new Error('x'));
    assert.deepEqual(did, ['internal', '3', 'closed', 'exit 3']);
  });
});

test('the exit waits for no lookup that closes descriptor 1 at the last moment', () => {
  const script = `
    import { closeSync } from 'node:fs';
    import { endProcess } from '${import.meta.resolve('../../../src/process/end-process.ts')}';
    let tries = 0;
    const execve = (...args) => {
      if (tries++ === 0) closeSync(1);
      process.execve(...args);
    };
    endProcess({ getActiveResourcesInfo: () => ['GetAddrInfoReqWrap'], emit() {}, execve, exit() {} }, 3);`;
  const args = ['--no-warnings', '--input-type=module', '-e', script];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual([status, stderr], [3, '']);
});
