// test/ctdb/monitoring.test.ts asks the real testparm.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspectShares, isCacheOff } from '../../../../src/inspect/storage/shares.ts';

for (const [text, isOff] of [
  ['', false],
  ['[client]\nclient_oc = false', true],
  ['\ufeff[global]\r\n\tclient oc=False ; \xe4\r\n', true],
  ['[client.samba]\nclient-oc = "0"', true],
  ['[client.other]\nclient_oc = false', false],
  ['[mds]\nclient_oc = false', false],
  ['[client]\n# client_oc = false\nclient_oc_size = 0', false],
  ['[client.samba]\nclient_oc = true\n[global]\nclient_oc = false', false],
])
  test(`the cache is ${isOff ? 'off' : 'on'} with ${JSON.stringify(text)}`, () =>
    assert.equal(isCacheOff(text, 'samba'), isOff));

const exited = (code, stderr = '', stdout = '') => ({ kind: 'exited', code, stdout, stderr });

for (const [name, outcome, isUnknown] of [
  ['hangs', { kind: 'timeout' }, true],
  ['refuses smb.conf', exited(1, `Load smb config files from ${import.meta.filename}\n`), true],
  ['finds no smb.conf', exited(1, 'Load smb config files from /nowhere/smb.conf\n'), false],
  ['is not installed', { kind: 'missing' }, false],
  [
    'names a ceph.conf that cannot be read',
    exited(0, '', '[a]\tvfs objects = ceph\n[a]\tceph:config_file = /\nend'),
    true,
  ],
])
  test(`the shares are ${isUnknown ? 'unknown' : 'none'} when testparm ${name}`, async () => {
    const { caching, unknown } = await inspectShares(async () => outcome);
    assert.deepEqual([caching, unknown !== undefined], [[], isUnknown]);
  });

test('the errors of testparm are not quoted', async () =>
  assert.doesNotMatch(
    JSON.stringify(await inspectShares(async () => exited(1, 'db_open failed'))),
    /db_open/,
  ));
