// Months of a holder's life in a minute: whatever is done to etcd, its certificates, users and roles, it is one and the
// same lease and key at the end. Beside that, what the looks at its files are for, which come every 30 s.
import assert from 'node:assert/strict';
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { LOOK_MS } from '../../src/etcd/file-watch.ts';
import { Authority, joinFiles, replaceFile } from '../support/certificates.ts';
import { EtcdCluster, etcdPackageVersion } from '../support/etcd-cluster.ts';
import { ADDED_RELEASES, DEFAULT_RELEASE, LATEST_RELEASE } from '../support/etcd-programs.ts';
import { hang, NEEDS_FUSE, withFuseOn } from '../support/fuse.ts';
import { HelperBase } from '../support/helper-base.ts';
import {
  addLogins,
  loginsOf,
  renewedOnce,
  restartOneByOne,
  ROOT,
  setPassword,
} from '../support/live-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';

const DIRECTORY = '/_locks/_ctdb/LIFE/';
// The shortest that etcd honours. A simple token lives on with each use, so renewals have to be further apart.
const TOKEN_TTL_S = 2;
const REFRESH_S = 4.5;
// Long enough for a slow machine to restart all members.
const TTL_S = 60;

async function writeHalf(target, source) {
  const whole = await readFile(source);
  await writeFile(target, whole.subarray(0, whole.length / 2));
}

void describe('a holder', { concurrency: true }, () => {
  for (const release of new Set([LATEST_RELEASE, DEFAULT_RELEASE, ...ADDED_RELEASES])) {
    test(`on etcd ${etcdPackageVersion(release)} lives through logins that expire, restarts, new certificates, users and roles with one lease`, async (t) => {
      await using stack = new AsyncDisposableStack();
      const directory = await temporaryDirectory('life');
      const [old, young] = [await Authority.make(directory, 'old'), await Authority.make(directory, 'young')];
      const [server, client] = [await old.issue(), await old.issue({ commonName: 'somebody' })];
      const [newServer, newClient] = [await young.issue(), await young.issue({ commonName: 'somebody' })];
      // The files of the cluster and of its holder, under names that stay the same.
      const [caFile, certFile, keyFile, clientCaFile, clientCertFile, clientKeyFile, passwordFile] =
        Array.from({ length: 7 }, (_, index) => join(directory, `file-${index}`));
      const serve = async (pair) => {
        await copyFile(pair.keyFile, keyFile);
        await replaceFile(certFile, pair.certFile);
      };
      await serve(server);
      const both = await joinFiles(join(directory, 'both.pem'), [old.certFile, young.certFile]);
      await copyFile(both, caFile);
      await copyFile(old.certFile, clientCaFile);
      await copyFile(client.certFile, clientCertFile);
      await copyFile(client.keyFile, clientKeyFile);
      await writeFile(passwordFile, 'sambapw\n', { mode: 0o600 });

      const cluster = stack.use(
        await EtcdCluster.start({
          release,
          members: 3,
          tls: { ...{ caFile, certFile, keyFile }, clientCertAuth: true },
          args: [`--auth-token-ttl=${TOKEN_TTL_S}`],
        }),
      );
      // The administrator has both certificates at hand; which one counts changes below.
      let asAdministrator = { ...client };
      const etcdctl = (...words) => cluster.etcdctl(words, asAdministrator);

      const base = stack.use(
        await HelperBase.make({
          hosts: cluster.hosts,
          protocol: 'https',
          ca_cert: clientCaFile,
          cert: clientCertFile,
          key: clientKeyFile,
          username: 'samba',
          password_file: passwordFile,
          netbios_name: 'LIFE',
          lock_ttl: TTL_S,
          refresh: REFRESH_S,
        }),
      );
      const helper = await base.hold();
      const look = async () => {
        const [key, ...more] = await cluster.keys(DIRECTORY, asAdministrator);
        assert.ok(key !== undefined && key.leaseHex !== '0' && more.length === 0, helper.stderr);
        return `lease ${key.leaseHex}, create revision ${key.createRevision}`;
      };
      const first = await look();
      const passed = async (what) => {
        await renewedOnce(cluster, helper);
        assert.equal(helper.endOfFileAtMs, undefined, `${what}: ${helper.stderr}`);
        const now = await look();
        t.diagnostic(`${what}: ${now}`);
        assert.equal(now, first);
      };

      await addLogins(cluster, { directory: DIRECTORY, ...asAdministrator });
      asAdministrator = { ...asAdministrator, ...ROOT };
      await passed('authentication enabled');

      const logins = await loginsOf(cluster);
      await waitFor('three more logins', async () => (await loginsOf(cluster)) >= logins + 3, {
        withinMs: 40_000,
        everyMs: 200,
      });
      await passed('three tokens expired');

      // A key that came before its certificate, then half-written files, when each connection has to be made anew.
      await copyFile(newClient.keyFile, clientKeyFile);
      await restartOneByOne(cluster);
      await passed('all members restarted, another key than that of the certificate');
      await writeHalf(clientCertFile, newClient.certFile);
      await writeHalf(clientCaFile, both);
      await restartOneByOne(cluster);
      await passed('all members restarted, certificate and authority half written');

      await copyFile(both, clientCaFile);
      await replaceFile(clientCertFile, newClient.certFile);
      await serve(newServer);
      await copyFile(young.certFile, caFile);
      await restartOneByOne(cluster);
      asAdministrator = { ...asAdministrator, ...newClient };
      await passed('all members restarted, new certificates of a new authority on both sides');

      await setPassword(cluster, 'samba', 'another', asAdministrator);
      await writeFile(passwordFile, 'another\n');
      await passed('another password');
      await etcdctl('role', 'add', 'ctdb2');
      await etcdctl('role', 'grant-permission', '--prefix=true', 'ctdb2', 'readwrite', '/_locks/');
      await etcdctl('user', 'grant-role', 'samba', 'ctdb2');
      await etcdctl('role', 'delete', 'ctdb');
      await passed('another role');

      await etcdctl('auth', 'disable');
      asAdministrator = { ...newClient };
      await passed('authentication disabled');
      await etcdctl('auth', 'enable');
      asAdministrator = { ...asAdministrator, ...ROOT };
      await passed('authentication enabled again');

      assert.equal((await helper.release()).status, 0);
      assert.equal(helper.bytes, '0');
      assert.deepEqual(await cluster.keys(DIRECTORY, asAdministrator), []);
      // It was started before authentication was enabled.
      // Files that are half written for 30 s are said as well, and that they are whole again.
      const lines = helper.stderrLines.filter((line) => !line.trimEnd().endsWith('[warn-files]'));
      assert.equal(lines.length, 1, helper.stderr);
      assert.match(lines.join(), /\[warn-auth-off\]$/);
    });
  }

  test('says that a certificate and its key were replaced by files that cannot be used', async () => {
    const folder = await temporaryDirectory('changed-files');
    const authority = await Authority.make(folder, 'authority');
    const [server, pair, otherPair] = await Promise.all([1, 2, 3].map(() => authority.issue()));
    const caFile = authority.certFile;
    const settings = { protocol: 'https', ca_cert: caFile, cert: pair.certFile, key: pair.keyFile };
    await using bench = await LockBench.alone(settings, [], { tls: { caFile, ...server } });
    const holder = await bench.hold();
    await replaceFile(pair.certFile, otherPair.certFile);
    const isSaid = () => holder.stderr !== '';
    // At the second look.
    await waitFor('the warning', isSaid, { withinMs: 2 * LOOK_MS + 10_000, everyMs: 100 });
    const contender = await bench.run();
    assert.equal(await contender.answer(), '3');
    assert.equal(holder.endOfFileAtMs, undefined);
    assert.equal((await holder.release()).status, 0);
    assert.match(holder.stderr, /^.* \[warn-files\]\n$/);
    assert.deepEqual(await bench.leftovers(), []);
  });

  test(
    'whose password file is on a file system that hangs goes on, and ends when it is told to',
    NEEDS_FUSE,
    async () => {
      const path = join(await temporaryDirectory('hung'), 'password');
      await writeFile(path, 'secret', { mode: 0o600 });
      const login = { username: 'samba', password_file: path };
      await using bench = await LockBench.alone(login, withFuseOn(path, `${path}.pid`));
      const holder = await bench.hold();
      await hang(`${path}.pid`);
      await delay(LOOK_MS + 1_000);
      assert.equal(holder.endOfFileAtMs, undefined, holder.stderr);
      await holder.release();
      assert.deepEqual(await bench.leftovers(), []);
    },
  );
});
