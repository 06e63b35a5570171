// With real sh and awk, on directories that only the table of mounts calls GlusterFS. test/systemd has the real one.
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { findSharesOnGluster } from '../../../../src/inspect/storage/gluster-mounts.ts';
import { writeBehindOf } from '../../../../src/inspect/storage/write-behind.ts';
import { makeRunCommand } from '../../../../src/process/run-command.ts';
import { temporaryDirectory } from '../../../support/processes.ts';

const xlator = (name, type, ...options) =>
  `volume ${name}\n    type ${type}\n${options.map((one) => `    option ${one}\n`).join('')}end-volume\n\n`;
const bricksOf = (volume) =>
  Array.from({ length: 2_000 }, (_, nth) =>
    xlator(
      `${volume}-client-${nth}`,
      'protocol/client',
      `remote-host fs${nth}`,
      `remote-subvolume /brick${nth}`,
    ),
  ).join('');
const OFF = bricksOf('vol');
const on = (volume, ...options) =>
  bricksOf(volume) +
  xlator(`${volume}-write-behind`, 'performance/write-behind', ...options) +
  xlator(`${volume}-open-behind`, 'performance/open-behind', 'pass-through on');

const gluster = (point, volfile = on('vol'), more = {}) => ({
  point,
  volfile,
  type: 'fuse.glusterfs',
  ...more,
});
const PART = { point: 'part', type: 'fuse.glusterfs', device: '0:9', root: '/sub' };

/** `@` stands for the directory that has the mounts. Unless it has its own [global], the shares take writes. */
async function find(smbConf, mounts = [gluster('files')], links = {}) {
  const top = await temporaryDirectory('mounts');
  const lines = mounts.map(
    ({ point, type, volfile, root = '/', device, own = 'rw', superblock = 'rw' }, index) => {
      mkdirSync(`${top}/${point}/.meta/graphs/active`, { recursive: true });
      if (volfile !== undefined) writeFileSync(`${top}/${point}/.meta/graphs/active/volfile`, volfile);
      const escaped = `${top}/${point}`.replaceAll(' ', '\\040');
      return `${index + 2} 1 ${device ?? `1:${index}`} ${root} ${escaped} ${own},relatime shared:1 - ${type} host:/vol/sub ${superblock},user_id=0\n`;
    },
  );
  for (const [name, target] of Object.entries(links)) symlinkSync(target.replace('@', top), `${top}/${name}`);
  writeFileSync(`${top}/mountinfo`, `1 1 8:1 / / rw - ext4 /dev/sda1 rw\n${lines.join('')}`);
  const said = (smbConf?.startsWith('[global]') ? smbConf : smbConf && `${WRITABLE} ${smbConf}`)
    ?.replaceAll('@', top)
    .replaceAll(/ (?=\[)/g, '\n')
    .replaceAll('; ', '\n\t');
  const testparm = said === undefined ? 'exit 1' : `cat <<'END'\n${said}\nEND`;
  writeFileSync(`${top}/testparm`, `#!/bin/sh\n${testparm}\n`, { mode: 0o755 });
  const run = makeRunCommand({ PATH: top });
  const programs = [];
  const patiently = (name, args) => {
    programs.push(name);
    return run(name, args, 60_000);
  };
  return { shares: await findSharesOnGluster(patiently, `${top}/mountinfo`), programs, top };
}

/** Resolves to the shares and volumes with write-behind, then `?` if there may be more. */
async function inspect(...site) {
  const { caching, unknown } = writeBehindOf((await find(...site)).shares);
  return [...caching.map(({ share, volume }) => `${share}:${volume}`), ...(unknown ? ['?'] : [])].join(' ');
}

const WRITABLE = '[global]; read only = No';
const A = '[a]; path = @/files/a';
const many = (length) => Array.from({ length }, (_, index) => `[s${index}]; path = @/other/s`).join(' ');

for (const [name, wanted, ...site] of [
  ['a share on the mount', 'a:vol', A],
  ['the mount point as a share', 'a:vol', '[a]; path = @/files/'],
  ['write-behind off', '', A, [gluster('files', OFF)]],
  ['a share beside the mount', '', '[a]; path = @/files2 [b]; path = @/file'],
  ['a path in [global]', 'a:vol', `${WRITABLE}; path = @/files [a]; strict sync = No`],
  ['a volume that has no share', '', A, [gluster('files', OFF), gluster('lock'), gluster('broken', '')]],
  ['a space in the mount point', 'a:vol', '[a]; path = @/my files/a', [gluster('my files')]],

  // Samba 4.17 and 4.22 print these settings so, and smbd serves them so.
  ['a path in quotes', 'a:vol', '[a]; path = "@/my files/a"', [gluster('my files')]],
  ['a path with one quote, or with four', 'a:vol b:vol', '[a]; path = "@/files/a [b]; path = ""@/files""'],
  ['a quote inside a path', 'a:vol', '[a]; path = @/5"/a"', [gluster('5"/a"')]],
  ["Samba's default, which is read only", '', `[global] ${A}`],
  ['a share that is writable by itself', 'a:vol', `[global] ${A}; read only = No`],
  ['a share that takes a writable default back', '', `${A}; read only = Yes`],
  ['a write list', 'a:vol', `[global] ${A}; write list = alice`],
  ['a write list in [global]', 'a:vol', `[global]; write list = alice ${A}`],
  ['a share that empties that list', '', `[global]; write list = alice ${A}; write list = `],
  ['a printer', 'a:vol', `[global] ${A}; printable = Yes`],
  ['a share that is not available', '', `${A}; available = No`],
  [
    'the only available share',
    'a:vol',
    `${WRITABLE}; available = No ${A}; available = Yes [b]; path = @/files`,
  ],
  ['a read-only mount', '', A, [gluster('files', on('vol'), { own: 'ro' })]],
  ['a read-only superblock', '', A, [gluster('files', on('vol'), { superblock: 'ro' })]],
  [
    'a writable and a read-only mount of one client',
    'b:vol',
    '[a]; path = @/all [b]; path = @/part',
    [gluster('all', on('vol'), { device: '0:9', own: 'ro' }), PART],
  ],
  ...['on', 'TRUE', 'enable', '1', 'yes', 'off', 'false'].map((value) => [
    `pass-through ${value}`,
    /off|false/.test(value) ? 'a:vol' : '',
    A,
    [gluster('files', on('vol', `pass-through ${value}`))],
  ]),

  ['sync always in the share', '', `${A}; sync always = Yes`],
  ['sync always in [global]', '', `${WRITABLE}; sync always = Yes ${A}`],
  ['a share that takes sync always back', 'a:vol', `${WRITABLE}; sync always = Yes ${A}; sync always = No`],
  ['sync always without strict sync', 'a:vol', `${WRITABLE}; strict sync = No ${A}; sync always = Yes`],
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
  ['a read-only [homes]', '', '[global] [homes]'],
  ['[homes] with a path', 'homes:vol', '[homes]; path = @/files/%S'],
  ['thousands of shares', 'a:vol', `${many(3_000)} ${A}`],
  ['more shares than the output holds', '?', many(40_000)],
  ['a testparm that fails', '?', undefined],
  ['the same with write-behind off', '', undefined, [gluster('files', OFF)]],
])
  test(`${name} gives "${wanted}"`, async () => assert.equal(await inspect(...site), wanted));

test('a volume with 300 bind mounts has one reader, and a volume without a share has none', async () => {
  const parts = Array.from({ length: 300 }, (_, nth) => ({ ...PART, point: `parts/${nth}` }));
  const mounts = [gluster('all', on('vol'), { device: '0:9' }), ...parts, gluster('lock')];
  const { shares, programs } = await find('[a]; path = @/parts [b]; path = @/parts/7', mounts);
  assert.deepEqual(
    [shares.map(({ share }) => share), programs],
    [
      ['a', 'b'],
      ['sh', 'awk'],
    ],
  );
});

test('a share with sync always is found too, with the volume, its first brick and its mount points', async () => {
  const mounts = [gluster('files', bricksOf('a-client-1'), { device: '0:9' }), PART];
  const { shares, top } = await find(`${A}; sync always = Yes`, mounts);
  const points = [`${top}/files`, `${top}/part`];
  const client = { volume: 'a-client-1', brick: 'fs0:/brick0', hasWriteBehind: false, points };
  assert.deepEqual(shares, [{ share: 'a', isSynced: true, client }]);
});

test('an unreadable table of mounts is not an empty one', async () =>
  assert.match(writeBehindOf(await findSharesOnGluster(assert.fail, '/nowhere')).unknown, /nowhere/));

// Comparing each mount with all others would take minutes.
test('among many mounts without GlusterFS, no program runs', async () => {
  const mountinfo = `${await temporaryDirectory('mounts')}/mountinfo`;
  const line = (_, nth) => `${nth} 1 0:9 / /srv/glusterfs/${nth} rw - fuse.ceph-fuse fuse.glusterfs rw\n`;
  writeFileSync(mountinfo, Array.from({ length: 50_000 }, line).join(''));
  assert.deepEqual(await findSharesOnGluster(assert.fail, mountinfo), []);
});
