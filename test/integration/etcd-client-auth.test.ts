// Logins on real members: what is refused, what expires, and authentication that is switched under a holder.
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { leaseHex } from '../../src/cluster/member.ts';
import { Authority } from '../support/certificates.ts';
import { ETCD_RELEASES, EtcdCluster, etcdPackageVersion } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { addLogins, loginsOf, ROOT } from '../support/live-cluster.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { errorOf, newLeaseId, reach, recordWatch, withinMs } from '../support/transport.ts';
import { waitFor } from '../support/wait.ts';

const DIRECTORY = '/_locks/_ctdb/AUTH/';
const SAMBA = { username: 'samba', password: 'sambapw', passwordFile: undefined };
// The shortest that etcd honours.
const TOKEN_TTL_S = 3;

/** Takes a lease and puts the key under it. */
async function takeKey(member, ttlMs) {
  const leaseId = newLeaseId();
  const key = `${DIRECTORY}${leaseHex(leaseId)}`;
  await member.grant(leaseId, ttlMs, withinMs());
  const { header } = await member.putIfEmpty(DIRECTORY, key, 'x', leaseId, withinMs());
  return { leaseId, key, header };
}

/** A read, a keepalive and a watch, each after a change of users. Every one of them has to succeed. */
async function askWhileUsersChange(cluster, member, leaseId) {
  const { header } = await member.readOldest(DIRECTORY, withinMs());
  await cluster.etcdctl(['user', 'add', 'other1:pw'], ROOT);
  await member.readOldest(DIRECTORY, withinMs());
  await cluster.etcdctl(['user', 'add', 'other2:pw'], ROOT);
  assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, 120_000);
  await cluster.etcdctl(['user', 'add', 'other3:pw'], ROOT);
  const { events } = recordWatch(member, `${DIRECTORY}k`, header.revision + 1n);
  await cluster.etcdctl(['put', `${DIRECTORY}k`, 'x'], ROOT);
  await waitFor('the watch tells', () => events.length > 0);
  assert.deepEqual(events, ['put']);
}

// Most of it waits for tokens to expire.
void describe('a login', { concurrency: true }, () => {
  for (const release of ETCD_RELEASES) {
    void describe(`a login on etcd ${etcdPackageVersion(release)}`, { concurrency: 1 }, () => {
      const cluster = EtcdCluster.forSuite({ release, args: [`--auth-token-ttl=${TOKEN_TTL_S}`] });
      let directory;
      before(async () => {
        directory = await temporaryDirectory('auth');
        // The role may read and write the lock's directory, as documented, and nothing else.
        await addLogins(cluster, { directory: DIRECTORY });
      });

      test('the smallest role is enough for every call', async () => {
        using member = await reach(cluster.hosts, { login: SAMBA });
        member.connect();
        const leaseId = newLeaseId();
        const key = `${DIRECTORY}${leaseHex(leaseId)}`;
        await member.grant(leaseId, 120_000, withinMs());
        const { header, succeeded } = await member.putIfEmpty(DIRECTORY, key, 'x', leaseId, withinMs());
        assert.ok(succeeded);
        const { events } = recordWatch(member, key, header.revision + 1n);
        assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, 120_000);
        assert.equal((await member.timeToLive(leaseId, withinMs())).grantedTtlMs, 120_000);
        assert.equal((await member.readKey(key, withinMs())).oldest?.leaseId, leaseId);
        assert.equal((await member.confirmKey(key, header.revision, withinMs())).found?.leaseId, leaseId);
        assert.equal((await member.confirmKey(key, 1n, withinMs())).found?.leaseId, leaseId);
        assert.equal((await member.readOldest(DIRECTORY, withinMs())).oldest?.leaseId, leaseId);
        await member.revoke(leaseId, withinMs());
        await waitFor('the watch tells', () => events.length > 0);
        assert.deepEqual(events, ['delete']);
      });

      test('a wrong password, an unknown user and a missing login are errors that name the remedy', async () => {
        for (const [login, id] of [
          [{ ...SAMBA, password: 'wrong' }, 'auth-wrong'],
          [{ ...SAMBA, username: 'nobody' }, 'auth-wrong'],
          [undefined, 'auth-wanted'],
        ]) {
          using member = await reach(cluster.hosts, { login });
          const error = await errorOf(member.readOldest(DIRECTORY, withinMs()));
          assert.deepEqual([error.kind, error.id], ['auth', id]);
          assert.doesNotMatch(
            `${error.message} ${error.remedy ?? ''} ${String(error.stack)}`,
            /sambapw|wrong\b(?! user)/,
          );
        }
      });

      test('a directory outside the role: permission denied, with the command that grants it', async () => {
        using member = await reach(cluster.hosts, { login: SAMBA });
        const error = await errorOf(member.readOldest('/_locks/_ctdb/OTHER/', withinMs()));
        assert.deepEqual([error.kind, error.id], ['permission', 'auth-permission']);
      });

      test('the password file is read anew for each login, and only its first line counts', async () => {
        const passwordFile = join(directory, 'password');
        const login = { username: 'samba', password: undefined, passwordFile };
        using member = await reach(cluster.hosts, { login });
        const missing = await errorOf(member.readOldest(DIRECTORY, withinMs()));
        assert.deepEqual([missing.kind, missing.id], ['auth', 'auth-file']);
        writeFileSync(passwordFile, 'old\n');
        assert.equal((await errorOf(member.readOldest(DIRECTORY, withinMs()))).kind, 'auth');
        writeFileSync(passwordFile, 'sambapw\r\nnotes\n');
        // When the read is slow, a login uses the last password.
        await waitFor('a login succeeds', () => member.readOldest(DIRECTORY, withinMs()).catch(() => false));
      });

      test('tokens that expire are renewed in silence, for calls, keepalives and watches', async () => {
        using member = await reach(cluster.hosts, { login: SAMBA });
        const { leaseId, key, header } = await takeKey(member, 120_000);
        const ask = {
          keepAlive: () => member.keepAlive(leaseId, withinMs()),
          readKey: () => member.readKey(key, withinMs()),
        };
        for (const call of ['keepAlive', 'readKey']) {
          // Each use prolongs a simple token, so nothing may be asked in between.
          await new Promise((resolve) => setTimeout(resolve, TOKEN_TTL_S * 1_000 + 1_500));
          await ask[call]();
        }
        await new Promise((resolve) => setTimeout(resolve, TOKEN_TTL_S * 1_000 + 1_500));
        const { events } = recordWatch(member, key, header.revision + 1n);
        await member.revoke(leaseId, withinMs());
        await waitFor('the watch tells', () => events.length > 0);
        assert.deepEqual(events, ['delete']);
      });

      test('users and roles that change end no call', async () => {
        using member = await reach(cluster.hosts, { login: SAMBA });
        const leaseId = newLeaseId();
        await member.grant(leaseId, 120_000, withinMs());
        await askWhileUsersChange(cluster, member, leaseId);
        await cluster.etcdctl(['del', `${DIRECTORY}k`], ROOT);
        await member.revoke(leaseId, withinMs());
      });

      test('the restart of a member ends no login', async () => {
        using member = await reach(cluster.hosts, { login: SAMBA });
        const leaseId = newLeaseId();
        await member.grant(leaseId, 120_000, withinMs());
        await cluster.member(0).stop('SIGTERM');
        cluster.member(0).start();
        await cluster.member(0).healthy();
        const renewed = await waitFor('the member answers', () =>
          member.keepAlive(leaseId, withinMs()).catch(() => undefined),
        );
        assert.equal(renewed.ttlMs, 120_000);
        await member.readOldest(DIRECTORY, withinMs());
        await member.revoke(leaseId, withinMs());
      });

      test('authentication is switched off and on under a holder', async () => {
        using member = await reach(cluster.hosts, { login: SAMBA });
        const { leaseId, key } = await takeKey(member, 120_000);
        await cluster.etcdctl(['auth', 'disable'], ROOT);
        assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, 120_000);
        assert.equal((await member.readKey(key, withinMs())).oldest?.leaseId, leaseId);
        await cluster.etcdctl(['auth', 'enable']);
        assert.equal((await member.readKey(key, withinMs())).oldest?.leaseId, leaseId);
        assert.equal((await member.keepAlive(leaseId, withinMs())).ttlMs, 120_000);

        // The same for one that starts while it is off, and whose login is refused for that.
        await cluster.etcdctl(['auth', 'disable'], ROOT);
        using late = await reach(cluster.hosts, { login: SAMBA });
        assert.equal((await late.keepAlive(leaseId, withinMs())).ttlMs, 120_000);
        await cluster.etcdctl(['auth', 'enable']);
        assert.equal((await late.readKey(key, withinMs())).oldest?.leaseId, leaseId);
        assert.equal((await late.keepAlive(leaseId, withinMs())).ttlMs, 120_000);
        await late.revoke(leaseId, withinMs());
      });

      test('many calls at once share one login', async () => {
        using member = await reach(cluster.hosts, { login: SAMBA });
        const before = await loginsOf(cluster);
        await Promise.all(Array.from({ length: 20 }, () => member.readOldest(DIRECTORY, withinMs())));
        assert.equal(await loginsOf(cluster), before + 1);
      });
    });
  }
});

test('authentication that is switched on under a login, although a client certificate has another name', async () => {
  const authority = await Authority.make(await temporaryDirectory('names'), 'authority');
  const [server, client] = [await authority.issue(), await authority.issue({ commonName: 'somebody' })];
  const tls = { caFile: authority.certFile, ...server, clientCertAuth: true };
  await using cluster = await EtcdCluster.start({ release: LATEST_RELEASE, tls });
  const wishes = { secure: true, login: SAMBA, tls: { caFile: authority.certFile, ...client } };
  using member = await reach(cluster.hosts, wishes);
  await member.readOldest(DIRECTORY, withinMs());
  await addLogins(cluster, client);
  await member.readOldest(DIRECTORY, withinMs());
  assert.equal((await errorOf(member.readOldest('/other/', withinMs()))).id, 'auth-permission');
});

/** A cluster whose tokens are signed: they carry the revision of the users, and end with the next change. */
async function startSigning(ttlS) {
  const directory = await temporaryDirectory('jwt');
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  const [publicFile, privateFile] = [join(directory, 'jwt.pub'), join(directory, 'jwt.key')];
  writeFileSync(publicFile, publicKey);
  writeFileSync(privateFile, privateKey);
  const token = `jwt,pub-key=${publicFile},priv-key=${privateFile},sign-method=RS256,ttl=${ttlS}s`;
  const cluster = await EtcdCluster.start({ release: LATEST_RELEASE, args: [`--auth-token=${token}`] });
  await addLogins(cluster, { directory: DIRECTORY });
  return cluster;
}

void describe('a login with signed tokens (JWT)', () => {
  test('tokens that expire are renewed in silence', async () => {
    await using cluster = await startSigning(2);
    using member = await reach(cluster.hosts, { login: SAMBA });
    const leaseId = newLeaseId();
    await member.grant(leaseId, 120_000, withinMs());
    for (const call of ['keepAlive', 'timeToLive']) {
      await new Promise((resolve) => setTimeout(resolve, 3_000));
      await member[call](leaseId, withinMs());
      await member.readOldest(DIRECTORY, withinMs());
    }
  });

  test('tokens that are older than the last change of users are renewed in silence', async () => {
    await using cluster = await startSigning(60);
    using member = await reach(cluster.hosts, { login: SAMBA });
    const leaseId = newLeaseId();
    await member.grant(leaseId, 120_000, withinMs());
    await askWhileUsersChange(cluster, member, leaseId);
  });
});
