// After an upgrade, the guard of a fence of 1.5.0 runs this program. It names smbd's listeners, but not their process groups.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readProcess } from '../../src/process/process-table.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { isRunning, run } from '../support/processes.ts';

for (const [name, detached] of [
  ['leads a process group', true],
  ['leads none', false],
])
  test(`the guard of 1.5.0 leaves nothing suspended of a listener that ${name}`, async (t) => {
    await using ctdbd = await FakeCtdbd.start({});
    const smbd = await ctdbd.startSmbd(undefined, { detached });
    t.after(() => Object.values(smbd).forEach((pid) => isRunning(pid) && process.kill(pid, 'SIGKILL')));
    const suspended = () => Object.keys(smbd).filter((one) => readProcess(smbd[one])?.state === 'T');
    for (const target of detached ? [-smbd.listener] : [smbd.listener, smbd.session])
      process.kill(target, 'SIGSTOP');
    await ctdbd.until('smbd is suspended', () => suspended().length === (detached ? 3 : 2));

    const { stderr } = await run(helperProgram(), ['--resume-smbd'], {
      env: { SUSPENDED: String(smbd.listener) },
    });
    assert.match(stderr, /\[fence-failed]$/m);
    await ctdbd.until('the session has ended', () => !isRunning(smbd.session));
    assert.deepEqual([suspended(), isRunning(smbd.listener)], [[], true]);
  });
