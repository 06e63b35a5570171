import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { readFileInTime } from '../../../src/base/read-file.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const directory = await temporaryDirectory('read-file');

const at = (name) => join(directory, name);

void describe('a file', () => {
  void it('comes with its mode and group', async () => {
    writeFileSync(at('good'), 'text', { mode: 0o640 });
    const { bytes, mode, groupId } = await readFileInTime(at('good'), 4);
    assert.deepEqual([bytes.toString(), mode, groupId], ['text', 0o640, process.getgid()]);
  });

  void it('of /proc is read although its size is 0', async () =>
    assert.match((await readFileInTime('/proc/self/status', 65_536)).bytes.toString(), /^Name:/));

  void it('that cannot be used is refused by name of the cause, and no FIFO is waited for', async () => {
    writeFileSync(at('large'), '12345');
    symlinkSync(at('nothing'), at('link'));
    execFileSync('mkfifo', [at('fifo')]);
    for (const [name, why] of [
      ['large', 'kind'],
      ['link', 'kind'],
      ['fifo', 'kind'],
      ['.', 'kind'],
      ['none', 'absent'],
    ]) {
      await assert.rejects(readFileInTime(at(name), 4), { why }, name);
    }
  });
});
