// With real sh and awk, on directories that only the table of mounts calls GlusterFS. test/systemd has the real one.
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { inspectWriteBehind } from '../../../../src/inspect/storage/write-behind.ts';
import { makeRunCommand } from '../../../../src/process/run-command.ts';
import { temporaryDirectory } from '../../../support/processes.ts';

const xlator = (name, type) => `volume ${name}\n    type ${type}\nend-volume\n\n`;
const OFF = xlator('vol-client-0', 'protocol/client').repeat(2_000);
const on = (volume) => `${OFF}${xlator(`${volume}-write-behind`, 'performance/write-behind')}${OFF}`;

const gluster = (point, volfile = on('vol'), more = {}) => ({
  point,
  volfile,
  type: 'fuse.glusterfs',
  ...more,
});
const PART = { point: 'part', type: 'fuse.glusterfs', device: '0:9', root: '/sub' };

/** `@` stands for the directory that has the mounts. Resolves to the shares and volumes, then `?` if there may be more. */
async function inspect(smbConf, mounts = [gluster('files')], links = {}) {
  const top = await temporaryDirectory('mounts');
  const lines = mounts.map(({ point, type, volfile, root = '/', device }, index) => {
    mkdirSync(`${top}/${point}/.meta/graphs/active`, { recursive: true });
    if (volfile !== undefined) writeFileSync(`${top}/${point}/.meta/graphs/active/volfile`, volfile);
    const escaped = `${top}/${point}`.replaceAll(' ', '\\040');
    return `${index + 2} 1 ${device ?? `1:${index}`} ${root} ${escaped} rw shared:1 - ${type} host:/vol/sub rw\n`;
  });
  for (const [name, target] of Object.entries(links)) symlinkSync(target.replace('@', top), `${top}/${name}`);
  writeFileSync(`${top}/mountinfo`, `1 1 8:1 / / rw - ext4 /dev/sda1 rw\n${lines.join('')}`);
  const said = smbConf
    ?.replaceAll('@', top)
    .replaceAll(/ (?=\[)/g, '\n')
    .replaceAll('; ', '\n\t');
  const testparm = said === undefined ? 'exit 1' : `cat <<'END'\n${said}\nEND`;
  writeFileSync(`${top}/testparm`, `#!/bin/sh\n${testparm}\n`, { mode: 0o755 });
  const run = makeRunCommand({ PATH: top });
  const patiently = (name, args) => run(name, args, 60_000);
  const { caching, unknown } = await inspectWriteBehind(patiently, `${top}/mountinfo`);
  return [...caching.map(({ share, volume }) => `${share}:${volume}`), ...(unknown ? ['?'] : [])].join(' ');
}

const A = '[a]; path = @/files/a';
const many = (length) => Array.from({ length }, (_, index) => `[s${index}]; path = @/other/s`).join(' ');

for (const [name, wanted, ...site] of [
  ['a share on the mount', 'a:vol', A],
  ['the mount point as a share', 'a:vol', '[a]; path = @/files/'],
  ['write-behind off', '', A, [gluster('files', OFF)]],
  ['a share beside the mount', '', '[a]; path = @/files2 [b]; path = @/file'],
  ['a path in [global]', 'a:vol', '[global]; path = @/files [a]; strict sync = No'],
  ['a volume that has no share', '', A, [gluster('files', OFF), gluster('lock'), gluster('broken', '')]],
  ['a space in the mount point', 'a:vol', '[a]; path = @/my files/a', [gluster('my files')]],

  ['sync always in the share', '', `${A}; sync always = Yes`],
  ['sync always in [global]', '', `[global]; sync always = Yes ${A}`],
  ['a share that takes sync always back', 'a:vol', `[global]; sync always = Yes ${A}; sync always = No`],
  ['sync always without strict sync', 'a:vol', `[global]; strict sync = No ${A}; sync always = Yes`],
  ['vfs_glusterfs', '', '[a]; path = /; vfs objects = acl_xattr glusterfs'],
  ['vfs_glusterfs_fuse', 'a:vol', `${A}; vfs objects = glusterfs_fuse`],

  ['another mount further down', '', A, [gluster('files'), { point: 'files/a', type: 'xfs' }]],
  ['another mount on top', '', A, [gluster('files'), { point: 'files', type: 'xfs' }]],
  ['a later mount further up', '', '[a]; path = @/x', [gluster('x/files'), { point: 'x', type: 'xfs' }]],
  ['a mount on an automount', 'a:vol', A, [{ point: 'files', type: 'autofs' }, gluster('files')]],
  [
    'mounts below the share',
    'a:one a:two',
    '[a]; path = @',
    [gluster('1', on('one')), gluster('2', on('two'))],
  ],
  ['a variable below the mount', 'a:vol', '[a]; path = @/files/%U/x'],
  ['a variable in place of the mount', 'a:vol', '[a]; path = @/fi%U [b]; path = @/other%U'],

  ['links to the mount', 'a:vol', '[a]; path = @/one/a', undefined, { one: '@/two', two: 'files/../files' }],
  ['a loop of links', '', '[a]; path = @/loop', undefined, { loop: 'loop' }],
  ...[
    ['xfs', 'a:vol'],
    ['nfs4', ''],
  ].map(([type, wanted]) => [
    `a link on ${type}`,
    wanted,
    '[a]; path = @/other/link',
    [gluster('files'), { point: 'other', type }],
    { 'other/link': '@/files' },
  ]),

  [
    'a bind mount beside the whole',
    'a:vol',
    '[a]; path = @/part',
    [gluster('all', on('vol'), { device: '0:9' }), PART],
  ],
  ['a bind mount alone', '?', '[a]; path = @/part', [PART]],
  ['an empty volfile', '?', A, [gluster('files', '')]],
  ['[homes] without a path', 'a:vol ?', `[homes] ${A}`],
  ['[homes] with a path', 'homes:vol', '[homes]; path = @/files/%S'],
  ['thousands of shares', 'a:vol', `${many(3_000)} ${A}`],
  ['more shares than the output holds', '?', many(40_000)],
  ['a testparm that fails', '?', undefined],
  ['the same with write-behind off', '', undefined, [gluster('files', OFF)]],
])
  test(`${name} gives "${wanted}"`, async () => assert.equal(await inspect(...site), wanted));

// Comparing each mount with all others would take minutes.
test('among many mounts without GlusterFS, no program runs', async () => {
  const mountinfo = `${await temporaryDirectory('mounts')}/mountinfo`;
  const line = (_, nth) => `${nth} 1 0:9 / /srv/glusterfs/${nth} rw - fuse.ceph-fuse fuse.glusterfs rw\n`;
  writeFileSync(mountinfo, Array.from({ length: 50_000 }, line).join(''));
  assert.deepEqual(await inspectWriteBehind(assert.fail, mountinfo), { caching: [] });
});
