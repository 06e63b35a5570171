import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { inspectProcfs, warnOfProcfs } from '../../../src/process/procfs.ts';

const PROC = '22 28 0:21 / /proc rw,nosuid shared:5 - proc proc rw\n';
const LXCFS = '310 22 0:55 /proc/uptime /proc/uptime rw,nosuid - fuse.lxcfs lxcfs rw,user_id=0\n';

/** The identifiers of the warnings about a /proc that shows this to the process 815. */
function warningsOf({
  self = '815',
  status = 'Name:\tx\nNSpid:\t815\n',
  mountinfo = PROC,
  hasBootId = true,
}) {
  const warnings = [];
  const read = (path) => {
    if (path.endsWith('boot_id') && !hasBootId) throw new Error('ENOENT');
    return path === '/proc/self/mountinfo' ? mountinfo : status;
  };
  const readlink = () => {
    if (self === '') throw new Error('ENOENT');
    return self;
  };
  warnOfProcfs(inspectProcfs(815, { readlink, read }), { warning: (id) => warnings.push(id) });
  return warnings;
}

void describe('what of /proc is used', () => {
  void it('all of it where the kernel made it for this pid namespace, as on this machine', () => {
    assert.deepEqual(warningsOf({}), []);
    assert.deepEqual(inspectProcfs(process.pid), {
      foreignBecause: undefined,
      noBootIdBecause: undefined,
      noUptimeBecause: undefined,
    });
  });

  void it('no process where it belongs to another pid namespace, by chance with the same pid', () => {
    assert.deepEqual(warningsOf({ self: '40711' }), ['warn-proc']);
    assert.deepEqual(warningsOf({ status: 'NSpid:\t815\t815\n' }), ['warn-proc']);
  });

  void it('no uptime where something is mounted on it', () =>
    assert.deepEqual(warningsOf({ mountinfo: PROC + LXCFS }), ['warn-uptime']));

  void it('no process where the boot ID is hidden', () =>
    assert.deepEqual(warningsOf({ hasBootId: false }), ['warn-proc']));

  void it('nothing where it does not show this process', () =>
    assert.deepEqual(warningsOf({ self: '' }), ['warn-proc', 'warn-uptime']));
});
