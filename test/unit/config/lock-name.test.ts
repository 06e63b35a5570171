import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { SetupError } from '../../../src/base/errors.ts';
import { NO_IDENTITY } from '../../support/config-text.ts';
import { KEYS } from '../../../src/config/keys.ts';
import { findLockName } from '../../../src/config/lock-name.ts';
import { makeRunCommand } from '../../../src/process/run-command.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const UNNAMED = { netbiosName: undefined, given: NO_IDENTITY };

const directory = await temporaryDirectory('lock-name');

/** Finds the name with a testparm that says `printed`, and that it read `setting`; or the identifier of the refusal. */
async function nameWith(printed, setting) {
  const said = setting === undefined ? '' : `echo 'doing parameter ${setting}' >&2`;
  const script = `#!/bin/sh\necho 'doing parameter workgroup = X' >&2\n${said}\nprintf '${printed}\\n'\nexit 1\n`;
  writeFileSync(join(directory, 'testparm'), script);
  chmodSync(join(directory, 'testparm'), 0o755);
  const run = makeRunCommand({ ...process.env, PATH: directory });
  return findLockName(UNNAMED, run).catch((error) => {
    assert.ok(error instanceof SetupError, error);
    return error.id;
  });
}

test('with a name in the file or in the lock string, nobody asks testparm', async () => {
  const run = () => assert.fail('a program was started');
  assert.equal(await findLockName({ ...UNNAMED, netbiosName: 'A' }, run), 'A');
  assert.equal(await findLockName({ ...UNNAMED, given: { name: 'B', clusterId: undefined } }, run), 'B');
});

for (const [printed, setting, result] of [
  ['FILES', 'netbios name = files', 'FILES'],
  ['files', 'NetBIOS  Name=files', 'FILES'],
  // Samba prints the name of the host when nobody set one.
  ['NODE1', undefined, 'name-own'],
  ['FILESERVER-NODE-01', undefined, 'name-own'],
  ['NODE1', 'netbios name = %h', 'name-own'],
  ['CTDB-NODE1', 'netbios name = CTDB-%h', 'name-own'],
  ['', undefined, 'name-missing'],
  ['A B', 'netbios name = A B', 'name-missing'],
  ['FIL\u0415S', 'netbios name = FIL\u0415S', 'name-missing'],
])
  test(`${printed || 'nothing'} from testparm, with ${setting ?? 'no name'} in smb.conf, is ${result}`, async () =>
    assert.equal(await nameWith(printed, setting), result));

test('the rule for a name is stated if testparm has printed one, and otherwise smb.conf is a suspect', async () => {
  for (const stdout of ['', 'A B']) {
    const run = () => Promise.resolve({ kind: 'exited', code: 0, stdout, stderr: '' });
    const { message } = await findLockName(UNNAMED, run).catch((error) => error);
    assert.equal(message.includes(KEYS.netbios_name.want), stdout !== '', message);
    assert.equal(message.includes('smb.conf'), stdout === '', message);
  }
});

test('without an answer in time there is no name', async () => {
  const run = () => Promise.resolve({ kind: 'timeout' });
  await assert.rejects(findLockName(UNNAMED, run), { id: 'name-missing' });
});
