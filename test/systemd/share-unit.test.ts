// The blocks of docs/first-share.md and docs/storage.md that deal with mounts, on one node whose storage comes and goes.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { runChecked } from '../support/processes.ts';
import { turnAutomountOff } from './automount.ts';
import { firstLoggedAtMs, Machine } from './machine.ts';

// A type of file system that can be mounted only while /storage-is-up exists. With /storage-leaves-mount it fails
// as GlusterFS does now and then: a FUSE mount without a daemon is still there when the command exits.
// /storage-hangs holds it up.
const MOUNT_HELPER = `#!/bin/sh
while [ -e /storage-hangs ]; do sleep 0.2; done
[ -e /storage-is-up ] && exec mount -i -t tmpfs none $2
[ -e /storage-leaves-mount ] && mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 none $2 3<>/dev/fuse
exit 1`;
const MOUNT_FAILED = /^Failed to mount/;
const TWO_PATHS = "/srv/files '/srv/more files'";
const WATCH = '/etc/ctdb/events/legacy/40.mounts.script';

const blockFor = (name, paths) => pageBlock(`sh ${name}`).replaceAll('/srv/files', paths);

for (const [title, release] of [
  ['Debian 12', 'bookworm'],
  ['Debian 13', 'trixie'],
])
  describe(`CTDB and its storage on ${title}`, () => {
    let node;

    before(async () => {
      node = await Machine.create(release, 'fs1', '10.0.0.1');
      await node.run(`echo '${MOUNT_HELPER}' | install /dev/stdin /usr/sbin/mount.storage
        echo ${node.address} >/etc/ctdb/nodes; systemctl enable ctdb`);
    });
    after(() => node.destroy());

    const followPage = (paths) => node.run(blockFor('share-unit', paths));
    const units = () => node.run('cd /etc/systemd/system; cat ctdb-storage.target ctdb.service.d/site.conf');
    const untilRunning = () =>
      node.until('systemctl is-active ctdb; ctdb runstate first_recovery startup running');

    async function setUp(path, mountPoint = path) {
      // The pattern can match a mount that has just gone, and systemctl then fails.
      await node.until("systemctl stop ctdb 'ctdb-storage*' 'srv-*.mount'");
      await node.run(`touch /storage-is-up; mkdir -p ${mountPoint}
        echo 'none ${mountPoint} storage _netdev 0 0' >/etc/fstab`);
      await node.run(`mount ${mountPoint}; mkdir -p ${path}`);
      await followPage(path);
    }

    /** The second of `TWO_PATHS` can always be mounted. */
    async function setUpTwo() {
      await setUp('/srv/files');
      await node.run(String.raw`echo 'none /srv/more\040files tmpfs noauto 0 0' >>/etc/fstab
        mkdir -p '/srv/more files'; mount '/srv/more files'`);
    }

    /** Pastes a block into an interactive shell, which has to survive it. Resolves to the standard output. */
    async function paste(name, paths) {
      writeFileSync(join(node.root, 'root/pasted'), `${blockFor(name, paths)}false\necho alive in $PWD\n`);
      const lines = (await node.run('bash --norc -i <pasted 2>/dev/null')).trim().split('\n');
      assert.equal(lines.pop(), 'alive in /root');
      return lines.join('\n');
    }

    /** The mount fails again and again, and there is no ctdbd. */
    async function assertWaits(sinceMs) {
      let failedMs = sinceMs;
      for (let count = 0; count < 3; count += 1)
        failedMs = await firstLoggedAtMs([node], MOUNT_FAILED, Math.ceil(failedMs) + 1);
      assert.equal((await node.try('pgrep -x ctdbd')).output, '');
    }

    for (const [name, path, mountPoint] of [
      ['a mount point', '/srv/files', '/srv/files'],
      ['a path with a hyphen', '/srv/our-files', '/srv/our-files'],
      ['a path below a mount point', '/srv/cluster/files', '/srv/cluster'],
    ])
      test(`with ${name}, CTDB stops before the unmount, and at boot waits for the storage`, async () => {
        await setUp(path, mountPoint);
        await node.run('systemctl start ctdb; rm /storage-is-up');
        await untilRunning();
        const shutdownMs = Date.now();
        await node.shutDown();
        const bootMs = Date.now();
        await node.boot();
        const stoppedMs = await firstLoggedAtMs([node], /^Stopped ctdb.service/, shutdownMs);
        assert.ok(stoppedMs <= (await firstLoggedAtMs([node], /^Unmounting srv-/, shutdownMs)));
        await assertWaits(bootMs);
        await node.run('touch /storage-is-up');
        await untilRunning();
        await node.run(`findmnt --types tmpfs ${mountPoint}`);
      });

    test('with two mounts, of which the first fails at boot, CTDB waits for it, and stops with either', async () => {
      await setUpTwo();
      assert.deepEqual((await paste('share-unit', TWO_PATHS)).match(/\/.*/g), [
        '/srv/files',
        '/srv/more files',
      ]);
      await node.run('rm /storage-is-up');
      await node.shutDown();
      const bootMs = Date.now();
      await node.boot();
      await node.until("mountpoint '/srv/more files'");
      await assertWaits(bootMs);
      await node.run('touch /storage-is-up');
      await untilRunning();
      for (const mount of ['/srv/files', '/srv/more files']) {
        await node.run(`systemctl start ctdb; mountpoint '${mount}'`);
        // CTDB 4.17 can abort if it is stopped during its set-up.
        await untilRunning();
        await node.run(`systemctl stop '${mount}'`);
        assert.equal(await node.run('systemctl show ctdb -P ActiveState'), 'inactive\n');
      }
    });

    test('with two mounts, of which the last hangs, CTDB waits for it', async (t) => {
      t.after(() => node.run('rm -f /storage-hangs'));
      await setUpTwo();
      await followPage("'/srv/more files' /srv/files");
      await node.run(`systemctl stop ${TWO_PATHS}; touch /storage-hangs; systemctl start --no-block ctdb`);
      await node.until("mountpoint '/srv/more files'; pgrep -x mount.storage");
      assert.match(await node.run('systemctl list-jobs ctdb.service'), /start +waiting/);
      await node.run('rm /storage-hangs');
      await untilRunning();
    });

    test('with a plain directory, or with / for a share without a mount, CTDB starts', async () => {
      for (const path of ['/srv/plain', '/']) {
        await node.run(`systemctl stop ctdb; mkdir -p ${path}`);
        await followPage(path);
        await node.run('systemctl start ctdb');
        await untilRunning();
      }
    });

    test('the block follows a link, and changes nothing for a path that is not there', async () => {
      await setUp('/srv/files');
      await node.run('ln -s files /srv/link');
      await followPage('/srv/link');
      await assert.rejects(followPage('/srv/typo /srv'), /typo: No such file/);
      assert.match(
        await node.run('systemctl daemon-reload; systemctl show ctdb-storage.target -P Requires'),
        /srv-files\.mount/,
      );
    });

    test('the block changes nothing if a further mount fails, or a unit would misread its path', async () => {
      await setUp('/srv/files');
      await node.run("mkdir -p /srv/bad; echo 'none /srv/bad nosuchfs noauto 0 0' >>/etc/fstab");
      const earlier = await units();
      await assert.rejects(followPage('/srv/files /srv/bad'), /dependency job/);
      // In octal: the three quotes, the backslash, % and $.
      for (const code of ['047', '042', '140', '134', '045', '044']) {
        const path = `"$(printf '/srv/odd\\${code}n')"`;
        await node.run(`mkdir ${path}`);
        assert.match(await paste('share-unit', path), /^Use paths without/m);
      }
      assert.equal(await units(), earlier);
    });

    test('the block changes nothing for a mount that fstab lacks, and accepts a mount unit', async (t) => {
      const unit = '/etc/systemd/system/srv-manual.mount';
      t.after(() => node.run(`rm -f ${unit}`));
      await setUp('/srv/files');
      await node.run('mkdir /srv/manual; mount -t tmpfs none /srv/manual; mkdir /srv/manual/below');
      const earlier = await units();
      for (const paths of ['/srv/manual/below', '/srv/files /srv/manual'])
        assert.equal(await paste('share-unit', paths), 'Put /srv/manual into /etc/fstab');
      assert.equal(await units(), earlier);
      await node.run(`printf '%s\\n' '[Mount]' What=none Where=/srv/manual Type=tmpfs >${unit}`);
      assert.equal(await paste('share-unit', '/srv/manual'), 'CTDB will wait for /srv/manual');
    });

    test('the block changes nothing for an automount', async () => {
      await setUpTwo();
      await node.run('sed -i s/noauto/x-systemd.automount,x-systemd.idle-timeout=60/ /etc/fstab');
      const earlier = await units();
      assert.equal(await paste('share-unit', TWO_PATHS), 'Turn automount off for /srv/more files');
      assert.equal(await units(), earlier);
    });

    test('with its automount turned off, the storage mounts at boot, even without CTDB', async (t) => {
      const types = async () => (await node.try(pageBlock('sh mount-test'))).output;
      t.after(() => node.run('systemctl enable ctdb'));
      await setUp('/srv/files');
      await node.run(`systemctl stop /srv/files; systemctl disable ctdb
        sed -i s/_netdev/_netdev,noauto,x-systemd.automount,x-systemd.idle-timeout=60/ /etc/fstab
        systemctl daemon-reload`);
      assert.equal(await types(), '');
      await turnAutomountOff(node);
      await node.shutDown();
      await node.boot();
      await node.until('systemctl is-active multi-user.target');
      assert.equal(await types(), 'tmpfs\n');
    });

    test('the block binds a CTDB that already runs to the mount', async () => {
      await setUp('/srv/files');
      await node.run(`systemctl stop ctdb-storage.target; rm /etc/systemd/system/ctdb.service.d/site.conf
        systemctl daemon-reload; systemctl start ctdb`);
      await untilRunning();
      const pid = await node.run('systemctl show ctdb -P MainPID');
      await followPage('/srv/files');
      assert.equal(await node.run('systemctl show ctdb -P MainPID'), pid);
      await node.run('systemctl stop /srv/files');
      assert.equal(await node.run('systemctl show ctdb -P ActiveState'), 'inactive\n');
    });

    test("a restart after an unmount behind systemd's back waits, also beyond the time for a start", async () => {
      await setUp('/srv/files');
      await node.run('systemctl start ctdb; rm /storage-is-up; umount /srv/files');
      await node.until('! systemctl is-active /srv/files');
      const sinceMs = Date.now();
      await node.run(`printf '[Service]\\nTimeoutStartSec=10\\n' >/etc/systemd/system/ctdb.service.d/short.conf
        systemctl daemon-reload; systemctl restart --no-block ctdb`);
      await assertWaits(
        await firstLoggedAtMs([node], /^ctdb.service: start-pre operation timed out/, sinceMs),
      );
      await node.run(`rm /etc/systemd/system/ctdb.service.d/short.conf; systemctl daemon-reload
        touch /storage-is-up`);
      await untilRunning();
    });

    test('a failed mount that systemd takes for a success does not end the wait', async () => {
      await setUp('/srv/files');
      const sinceMs = Date.now();
      await node.run(`systemctl stop /srv/files; rm /storage-is-up; touch /storage-leaves-mount
        systemctl start --no-block ctdb`);
      await firstLoggedAtMs([node], /^Mounted srv-files/, sinceMs);
      await node.run('rm /storage-leaves-mount; umount /srv/files');
      await assertWaits(Date.now());
      await node.run('touch /storage-is-up');
      await untilRunning();
    });

    test('a stop ends the wait', async () => {
      await setUp('/srv/files');
      await node.run('systemctl stop /srv/files; rm /storage-is-up; systemctl start --no-block ctdb');
      await node.until('[ $(systemctl show ctdb -P SubState) = start-pre ]');
      await node.run('systemctl stop ctdb');
      // Neither is followed by a restart.
      assert.match(await node.run('systemctl show ctdb -P SubState'), /^(dead|failed)$/m);
      await node.run('touch /storage-is-up; systemctl start ctdb; mountpoint /srv/files');
    });

    test("the share's directory is made only on the storage", async () => {
      await setUp('/srv/files');
      await paste('share-directory', '/srv/files');
      await node.run('test -d /srv/files/share; umount /srv/files');
      await paste('share-directory', '/srv/files');
      assert.equal(await node.run('ls -A /srv/files'), '');
    });

    test('the watch covers each mount, also behind a link, and closes only the hidden directories', async (t) => {
      t.after(() => node.run(`rm -f ${WATCH}`));
      await setUpTwo();
      await node.run('ln -s /srv/files near');
      const state = () => node.run(`stat -c '%U %a' ${TWO_PATHS} /tmp; findmnt`);
      const earlier = await state();
      await paste('watch-mounts', '/srv/files');
      await paste('watch-mounts', "near/ '/srv/more files'");
      assert.equal(await state(), earlier);
      for (const mount of ['/srv/files', '/srv/more files']) {
        assert.equal(await node.run(`cd /; ${WATCH} monitor`), '');
        assert.equal(await node.run(`umount '${mount}'; stat -c '%U %a' '${mount}'`), 'root 700\n');
        const { status, output } = await node.try(`${WATCH} monitor`);
        assert.ok(status === 1 && output.includes(mount), output);
        await node.run(`${WATCH} releaseip; mount '${mount}'`);
      }
    });

    test('the watch covers a mount that hides an immutable directory, which stays so', async (t) => {
      const chattr = (change) => runChecked('chattr', [change, join(node.root, 'srv/guarded')]);
      await node.run('mkdir /srv/guarded');
      await chattr('+i');
      t.after(() => Promise.all([chattr('-i'), node.run(`rm -f ${WATCH}`)]));
      await node.run('mount -t tmpfs none /srv/guarded');
      assert.equal(await paste('watch-mounts', '/srv/guarded'), 'CTDB will watch /srv/guarded');
      await node.run(`${WATCH} monitor; umount /srv/guarded`);
      assert.equal((await node.try(`${WATCH} monitor`)).status, 1);
      await assert.rejects(node.run('touch /srv/guarded/file'), /not permitted/);
    });

    test('the watch finds a mount whose name is not ASCII, also in the locale C', async (t) => {
      t.after(() => node.run(`rm -f ${WATCH}; umount /srv/café`));
      await node.run('mkdir /srv/café; mount -t tmpfs none /srv/café');
      await node.run(`export LC_ALL=C\n${blockFor('watch-mounts', '/srv/café')}`);
      assert.equal(await node.run(`${WATCH} monitor`), '');
    });

    test('the watch refuses a path without storage, and changes nothing', async (t) => {
      t.after(() => node.run(`rm -f ${WATCH}`));
      await setUp('/srv/files');
      await node.run('mkdir /srv/bare /srv/files/below /srv/itself; mount --bind /srv/itself /srv/itself');
      await paste('watch-mounts', '/srv/files');
      const paths = ['/', '/srv/bare', '/srv/files/below', '/srv/itself'];
      const state = () => node.run(`cat ${WATCH}; stat -c '%U %a' ${paths.join(' ')}; findmnt`);
      const earlier = await state();
      for (const path of [...paths, '/srv/typo'])
        assert.equal((await node.try(blockFor('watch-mounts', path))).status, 1, path);
      assert.equal(await state(), earlier);
    });
  });
