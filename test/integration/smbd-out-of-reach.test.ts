import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../support/processes.ts';

const STOP = `import { makeMachine } from '${import.meta.resolve('../../src/fence/machine.ts')}';
makeMachine(process.pid, undefined, { onFailure: console.log }).suspendSessions();`;

// The shell stands in for smbd: it has that name, a child, and a capability that the fence lacks.
const SMBD = 'printf smbd >/proc/$$/comm; setpriv --bounding-set -sys_ptrace --inh-caps -all "$@"; exit';

test('a stop that may not look into smbd names SYS_PTRACE', async () => {
  const container = ['--map-root-user', '--pid', '--kill-child', '--mount-proc'];
  const { stdout, stderr } = await run('unshare', [
    ...container,
    'sh',
    '-c',
    SMBD,
    'sh',
    process.execPath,
    '-e',
    STOP,
  ]);
  assert.match(stdout, /EACCES.*SYS_PTRACE/, stderr);
});
