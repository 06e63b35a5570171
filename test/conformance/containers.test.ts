// The packed binary where /proc, PATH or the parent is not what it is on a plain host: in containers, and beside a hung mount.
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { hang, NEEDS_FUSE, withFuseOn } from '../support/fuse.ts';
import { HelperBase } from '../support/helper-base.ts';
import { addLogins, ROOT } from '../support/live-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { inOwnMounts, inPidNamespace } from '../support/namespaces.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { ANSWER_MS, assertWithin, RELEASE_MS } from '../support/real-time.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

const TTL_S = 3;

const folder = await temporaryDirectory('containers');

/** Long enough for the lease to end, were it not renewed. */
const twoTtl = () => delay(2_000 * TTL_S);

void describe('in a container', { concurrency: 3 }, () => {
  test('a /proc of another pid namespace: a living holder is not taken for dead', async () => {
    await using bench = await LockBench.alone({}, inPidNamespace('asChildWithForeignProc'));
    const holder = await bench.hold();
    await waitFor('the warning', () => holder.stderr.includes('[warn-proc]'));
    for (let round = 0; round < 3; round += 1) await bench.contend();
    await bench.renewed();
    assert.equal(holder.endOfFileAtMs, undefined, holder.stderr);
    assert.equal((await holder.release()).status, 0);
  });

  test(
    'ProcSubset=pid: the lock works, and the holder says what it cannot do',
    { skip: process.getuid() !== 0 && 'needs root' },
    async () => {
      const subset = inOwnMounts('mount -t proc -o subset=pid proc /proc');
      await using bench = await LockBench.alone({}, subset);
      const holder = await bench.hold();
      await waitFor('the warnings', () => holder.stderr.includes('[warn-uptime]'));
      assert.match(holder.stderr, /ProcSubset.*\[warn-proc\]$/m);
      await bench.contend();
      assert.equal((await holder.release()).status, 0);
    },
  );

  test('a parent that is PID 1 and reads the answer is a parent', async () => {
    await using bench = await LockBench.alone({}, inPidNamespace('asInit'));
    const holder = await bench.hold();
    await bench.contend();
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual([holder.stderr, await bench.leftovers()], ['', []]);
  });
});

// Each mostly waits.
void describe('beside a file system that hangs [real time]', { concurrency: 3 }, () => {
  test(
    'an lxcfs that hangs on /proc/uptime: a frozen helper is killed before its lease ends',
    NEEDS_FUSE,
    async () => {
      const pidFile = join(folder, 'lxcfs-1');
      await using bench = await LockBench.alone({ lock_ttl: TTL_S }, withFuseOn('/proc/uptime', pidFile));
      const holder = await bench.hold();
      const lease = (await bench.key())?.leaseHex ?? '';
      await hang(pidFile);
      await twoTtl();
      assert.match(holder.stderr, /\[warn-uptime\]$/m);
      assert.equal(holder.endOfFileAtMs, undefined, holder.stderr);
      holder.signal('SIGSTOP');
      await holder.endOfFile(TTL_S * 1_000);
      assert.ok(
        (await bench.cluster.leases()).includes(lease),
        'the lease lives on when CTDB sees end of file',
      );
      assert.equal((await holder.exited()).signal, 'SIGKILL');
    },
  );

  test(
    'an lxcfs that hangs on /proc/uptime: a helper whose etcd is silent ends by its deadline',
    NEEDS_FUSE,
    async () => {
      const pidFile = join(folder, 'lxcfs-2');
      await using bench = await LockBench.alone({ lock_ttl: TTL_S }, withFuseOn('/proc/uptime', pidFile));
      await using proxy = await TcpProxy.start(bench.cluster.hosts);
      await bench.configure({ hosts: proxy.endpoint });
      const holder = await bench.hold();
      const lease = (await bench.key())?.leaseHex ?? '';
      await hang(pidFile);
      proxy.blackHole();
      await holder.endOfFile(TTL_S * 1_000);
      assert.ok(
        (await bench.cluster.leases()).includes(lease),
        'the lease lives on when CTDB sees end of file',
      );
      assert.equal((await holder.exited()).status, 4);
    },
  );

  test(
    'a ca_cert and a password_file that hang under a holder, which must connect and log in again, cost it nothing',
    NEEDS_FUSE,
    async () => {
      const authority = await Authority.make(folder, 'authority');
      const tls = { caFile: authority.certFile, ...(await authority.issue()) };
      await using secure = await EtcdCluster.start({ tls });
      await addLogins(secure);
      const directory = join(folder, 'hung-while-holding');
      mkdirSync(directory);
      const [caFile, passwordFile] = [join(directory, 'ca.pem'), join(directory, 'password')];
      copyFileSync(authority.certFile, caFile);
      writeFileSync(passwordFile, 'sambapw\n', { mode: 0o600 });
      const pidFiles = [join(folder, 'hung-ca'), join(folder, 'hung-password')];
      const wrap = [...withFuseOn(caFile, pidFiles[0]), ...withFuseOn(passwordFile, pidFiles[1])];
      await using proxy = await TcpProxy.start(secure.member(0).endpoint);
      await using base = await HelperBase.make(
        {
          hosts: `https://${proxy.endpoint}`,
          netbios_name: 'HUNG',
          ca_cert: caFile,
          username: 'samba',
          password_file: passwordFile,
          lock_ttl: TTL_S,
        },
        wrap,
      );
      const holder = await base.hold({ args: ['-vv'] });
      for (const pidFile of pidFiles) await hang(pidFile);
      for (let round = 0; round < 3; round += 1) {
        // A change of roles ends all tokens.
        await secure.etcdctl(['role', 'add', `role${round}`], ROOT);
        proxy.cut();
        await twoTtl();
        assert.equal(holder.endOfFileAtMs, undefined, holder.stderr);
      }
      assert.equal((await holder.release()).status, 0);
      assertWithin(RELEASE_MS, holder.releaseTookMs);
    },
  );

  test(
    'a configuration that cannot seek is read whole, also beyond the size that it claims',
    NEEDS_FUSE,
    async () => {
      await using etcd = await EtcdCluster.start();
      const path = join(folder, 'config.stream');
      writeFileSync(path, `hosts = ${etcd.hosts}\nnetbios_name = STREAM`);
      await using base = await HelperBase.make({}, withFuseOn(path, `${path}.pid`));
      await base.hold({ args: ['-c', path] });
      assert.equal((await etcd.keys('/_locks/_ctdb/STREAM/')).length, 1);
    },
  );

  for (const [what, settings] of [
    ['a configuration', undefined],
    ['a ca_cert', (path) => ({ ca_cert: path, protocol: 'https' })],
    ['a password_file', (path) => ({ password_file: path, username: 'samba' })],
  ]) {
    test(
      `${what} whose file system hangs is named within 4 s, and the process ends`,
      NEEDS_FUSE,
      async () => {
        const path = join(folder, `hung-file-${what.split(' ')[1]}`);
        writeFileSync(path, '', { mode: 0o600 });
        const own = { hosts: '127.0.0.1:1', netbios_name: 'HUNG', ...settings?.(path) };
        await using base = await HelperBase.make(own, withFuseOn(path, `${path}.pid`));
        await hang(`${path}.pid`);
        const helper = await base.run({ args: settings === undefined ? ['-c', path] : [] });
        assert.equal(await helper.answer(ANSWER_MS), '3', helper.stderr);
        // By itself, or by the SIGTERM with which CTDB answers the byte.
        await helper.exited(RELEASE_MS);
        assert.match(helper.stderr, / \[conf-hung\]\n$/);
        assert.ok(helper.stderr.includes(path), helper.stderr);
        assert.equal(helper.stderrLines.length, 1, helper.stderr);
      },
    );
  }
});
