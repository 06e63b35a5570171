// Which lock the packed fence reads. Node 2 holds the right one, so a fence that reads it stops when that node is lost.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { readCheckedLock } from '../../src/ctdb/checked-lock.ts';
import { THIS_NODE } from '../../src/ctdb/socket/packet.ts';
import { formatHolder } from '../../src/lock/holder-record.ts';
import { listProcesses, unlessGone } from '../../src/process/process-table.ts';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { addLogins, ROOT, setPassword } from '../support/live-cluster.ts';
import { freePort } from '../support/ports.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';

const NODE_2_IS_LOST = { flags: [0, 0, 1], leader: null };

let locks = 0;

/** `hosts` is its plain port. `tlsSettings` lead to a second one, on which it listens if `hasTls`. */
async function etcdWithPlainPort(hasTls) {
  const ca = await Authority.make(await temporaryDirectory('checked'), 'ca');
  const { certFile, keyFile } = await ca.issue();
  const [port, secure] = [await freePort(), `https://127.0.0.1:${await freePort()}`];
  const urls = `http://127.0.0.1:${port}${hasTls ? `,${secure}` : ''}`;
  const etcd = await EtcdCluster.start({
    args: [`--listen-client-urls=${urls}`, `--cert-file=${certFile}`, `--key-file=${keyFile}`],
  });
  etcd.member(0).clientPort = port;
  return Object.assign(etcd, { tlsSettings: { hosts: secure, ca_cert: ca.certFile } });
}

void describe('the lock that the fence reads [real time]', { concurrency: 2 }, () => {
  const [etcd, otherEtcd] = [EtcdCluster.forSuite(), EtcdCluster.forSuite()];

  /** A new lock, held by the leader at this address. */
  async function lockHeldAt(address, cluster = etcd) {
    const name = `CHECKED${(locks += 1)}`;
    const [, lease] = /lease (\w+)/.exec(await cluster.etcdctl(['lease', 'grant', '300']));
    const holder = { pid: 1, startTicks: 1, bootId: 'boot', namespaces: '1/2' };
    const record = formatHolder({
      process: holder,
      ttlMs: 300_000,
      refreshMs: 60_000,
      addresses: [address],
    });
    await cluster.etcdctl(['put', '--lease', lease, `/_locks/_ctdb/${name}/${lease}`, record]);
    return { name, lease };
  }

  /** A node whose fence has started with these mistakes in its file. */
  async function startNode(mistakes = {}, prepare = () => undefined, cluster = etcd) {
    const { name, lease } = await lockHeldAt('10.98.0.3', cluster);
    const ctdbd = await FakeCtdbd.start({});
    const node = Object.assign(ctdbd, {
      name,
      file: join(ctdbd.base.base, 'etcd_lock_checked.json'),
      edit: (changes) => ctdbd.base.configure({ hosts: cluster.hosts, netbios_name: name, ...changes }),
      /** Resolves to the answer. It ends the helper as ctdbd does, or a wrong lock would have a holder too. */
      async check() {
        const output = ctdbd.run(['-vv']);
        const answer = await ctdbd.until('the helper answers', () => output()[0]);
        const isHelper = ({ parentPid, name }) => parentPid === ctdbd.process.pid && name !== 'cat';
        for (const { pid } of listProcesses().filter(isHelper))
          unlessGone(() => process.kill(pid, 'SIGTERM'));
        await ctdbd.until('the helper has exited', () => !listProcesses().some(isHelper));
        return answer;
      },
      /** Resolves to the cause for which the fence stops the node. */
      async loseHolder(user) {
        ctdbd.set(NODE_2_IS_LOST);
        for (;;) {
          // The fence sees a renewal only of a lease that has aged by a second.
          await ctdbd.rounds(4);
          const cause = /^Fencing.*\[(.*)\]$/m.exec(ctdbd.log)?.[1];
          if (cause !== undefined || ctdbd.state.checks > 100) return cause;
          await cluster.etcdctl(['lease', 'keep-alive', '--once', lease], user);
        }
      },
    });
    await prepare(node);
    await node.edit(mistakes);
    await node.check();
    await node.fence();
    await node.rounds(2);
    return node;
  }

  for (const [key, wrong] of Object.entries({
    netbios_name: () => 'TYPO',
    locks_dir: () => 'typo',
    lock_prefix: () => '/typo',
    hosts: () => otherEtcd.hosts,
  })) {
    test(`follows a corrected ${key} at a recovery`, async () => {
      await using node = await startNode({ [key]: wrong() });
      await node.edit();
      assert.equal(await node.check(), '1');
      assert.equal(await node.loseHolder(), 'fence-other-side');
    });

    test(`stays after an edit of ${key}, a check that fails, and a new fence`, async () => {
      await using node = await startNode();
      await node.edit({ [key]: key === 'hosts' ? wrong() : `${wrong()}2` });
      assert.equal(await node.check(), '0');
      const fence = await node.fence();
      process.kill(fence.pid, 'SIGKILL');
      await node.fence(fence);
      assert.equal(await node.loseHolder(), 'fence-other-side');
    });
  }

  test('follows a corrected smb.conf, also if testparm fails after the recovery', async () => {
    const setName = ({ base }, name) =>
      base.script('testparm', `echo 'doing parameter netbios name = ${name}' >&2; echo ${name}`);
    await using node = await startNode({ netbios_name: undefined }, (one) => setName(one, 'TYPO3'));
    await setName(node, node.name);
    assert.equal(await node.check(), '1');
    await node.base.script('testparm', 'exit 1');
    assert.equal(await node.loseHolder(), 'fence-other-side');
  });

  test('follows a recovery also while the fence is reading', async () => {
    await using node = await startNode({ netbios_name: 'TYPO4' });
    node.set(NODE_2_IS_LOST);
    await node.until('it reads', () => node.log.includes('Fence: no-holder'));
    await node.rounds(2);
    await node.edit();
    assert.equal(await node.check(), '1');
    assert.equal(await node.loseHolder(), 'fence-other-side');
  });

  for (const [whose, cluster, cause] of [
    ['the same', etcd, 'fence-other-side'],
    ['another', otherEtcd, 'fence-no-etcd'],
  ])
    test(`leads to ${cause} when the members are gone, and hosts names ${whose} cluster`, async () => {
      await using former = await TcpProxy.start(etcd.hosts);
      await using node = await startNode({ hosts: former.endpoint });
      await former[Symbol.asyncDispose]();
      await node.edit({ hosts: cluster.hosts });
      assert.equal(await node.loseHolder(), cause);
    });

  for (const [state, isReady] of [
    ['has both', true],
    ['has neither yet', false],
  ])
    test(`is read without a password in plain text when the file gets TLS and one, and etcd ${state}`, async (t) => {
      await using own = await etcdWithPlainPort(isReady);
      await using relay = await TcpProxy.start(own.hosts);
      await using node = await startNode({ hosts: relay.endpoint }, undefined, own);

      const password = 'never-in-plain-text';
      if (isReady) await addLogins(own, { password });
      let seen = '';
      relay.onBytes = (bytes) => (seen += bytes.toString('latin1'));
      await node.edit({ ...own.tlsSettings, username: 'samba', password });
      assert.equal(await node.loseHolder(isReady ? ROOT : undefined), 'fence-other-side');
      t.diagnostic(`${seen.length} bytes on the plain port: ${[...new Set(seen.match(/[\w/-]{12,}/g))]}`);
      assert.deepEqual([seen.includes(node.name), seen.includes(password)], [true, false]);
    });

  test('is read with a new password only by TLS, also if a plain connection is open and a member is down', async () => {
    await using own = await etcdWithPlainPort(true);
    await using relay = await TcpProxy.start(own.hosts);
    const login = { username: 'samba', password_file: join(await temporaryDirectory('login'), 'password') };
    writeFileSync(login.password_file, 'old-password', { mode: 0o600 });
    const prepare = () => addLogins(own, { password: 'old-password' });
    await using lost = await TcpProxy.start(own.hosts);
    const hosts = `${lost.endpoint}, ${relay.endpoint}`;
    await using node = await startNode({ hosts, ...login }, prepare, own);
    let seen = '';
    relay.onBytes = (bytes) => (seen += bytes.toString('latin1'));
    // With a token from it, the fence tries this member again and again.
    let hasToken = false;
    lost.onBytes = (bytes) => (hasToken ||= bytes.includes(node.name));
    node.set({ flags: [0, 1, 0], leader: null });
    await node.until('it reads', () => hasToken || seen.includes(node.name));
    await lost[Symbol.asyncDispose]();
    await node.until('it reads from the other member', () => seen.includes(node.name));

    await node.edit({ ...own.tlsSettings, ...login });
    writeFileSync(login.password_file, 'new-password');
    await setPassword(own, 'samba', 'new-password', ROOT);
    await node.rounds(4);
    assert.equal(await node.loseHolder(ROOT), 'fence-other-side');
    assert.deepEqual([seen.includes('old-password'), seen.includes('new-password')], [true, false]);
  });

  for (const [fault, changes] of [
    ['a member is down', {}],
    ['the file does not load', { lock_ttl: 'typo' }],
  ])
    test(`is read without a gap when the password changes while ${fault}`, async () => {
      await using own = await EtcdCluster.start();
      await using relay = await TcpProxy.start(own.hosts);
      const settings = {
        hosts: `${relay.endpoint}, 127.0.0.1:${await freePort()}`,
        username: 'samba',
        password_file: join(await temporaryDirectory('login'), 'password'),
      };
      writeFileSync(settings.password_file, 'old-password', { mode: 0o600 });
      await using node = await startNode(settings, () => addLogins(own, { password: 'old-password' }), own);
      let seen = '';
      relay.onBytes = (bytes) => (seen += bytes.toString('latin1'));
      node.set({ flags: [0, 1, 0], leader: null });
      await node.until('it reads', () => seen.includes(node.name));

      await node.edit({ ...settings, ...changes });
      writeFileSync(settings.password_file, 'new-password');
      await setPassword(own, 'samba', 'new-password', ROOT);
      await node.until('it logs in again', () => seen.includes('new-password'));
      assert.doesNotMatch(node.log, /wrong user name or password/);
      assert.equal(await node.loseHolder(ROOT), 'fence-other-side');
    });

  test("stays if another node's check holds a wrong lock", async () => {
    await using node = await startNode();
    await using other = await FakeCtdbd.start({ hosts: etcd.hosts, netbios_name: 'TYPO6' });
    const output = other.run();
    await other.until('it holds the wrong lock', () => output() === '0');
    await node.edit({ netbios_name: 'TYPO6' });
    assert.equal(await node.check(), '1');
    assert.equal((await readCheckedLock(node.process.pid)).directory, `/_locks/_ctdb/${node.name}/`);
  });

  test("stays if another cluster's leader holds a wrong lock, and the log says so", async () => {
    await using node = await startNode();
    await node.edit({ netbios_name: (await lockHeldAt('192.0.2.1')).name });
    assert.equal(await node.check(), '1');
    assert.equal((await readCheckedLock(node.process.pid)).directory, `/_locks/_ctdb/${node.name}/`);
    await node.until('it is logged', () => node.lines('fence-failed').length > 0);
  });

  test("is none after a start with another cluster's name", async () => {
    await using node = await startNode({ netbios_name: (await lockHeldAt('192.0.2.1')).name });
    assert.equal(await node.loseHolder(), 'fence-no-etcd');
  });

  test("is not another cluster's for good, because ctdbd was silent once", async () => {
    await using node = await startNode();
    await node.edit({ netbios_name: (await lockHeldAt('192.0.2.1')).name });
    for (const silent of [[THIS_NODE], []]) {
      node.set({ silent });
      assert.equal(await node.check(), '1');
    }
    assert.equal(await readCheckedLock(node.process.pid), 'foreign');
  });

  test("follows the correction of another cluster's name", async () => {
    await using node = await startNode({ netbios_name: (await lockHeldAt('192.0.2.1')).name });
    await node.edit();
    assert.equal(await node.check(), '1');
    assert.equal(await node.loseHolder(), 'fence-other-side');
  });

  test('follows a corrected name also if ctdbd does not tell its nodes', async () => {
    await using node = await startNode({ netbios_name: 'TYPO7' });
    await node.edit();
    node.set({ silent: [THIS_NODE] });
    assert.equal(await node.check(), '1');
    assert.equal((await readCheckedLock(node.process.pid)).directory, `/_locks/_ctdb/${node.name}/`);
  });

  test('is none if the name has changed, and a full disk has left the file empty', async () => {
    await using node = await startNode({ netbios_name: 'TYPO5' });
    await node.edit();
    writeFileSync(node.file, '');
    assert.equal(await node.loseHolder(), 'fence-no-etcd');
  });

  test('is not that of an earlier ctdbd', async () => {
    await using node = await startNode();
    assert.equal((await readCheckedLock(node.process.pid)).directory, `/_locks/_ctdb/${node.name}/`);
    writeFileSync(node.file, JSON.stringify({ ctdbd: '1 1', directory: '/old/', endpoints: [] }));
    assert.equal(await readCheckedLock(node.process.pid), undefined);
  });

  test('fails no recovery if it cannot be written, and the log says so', async () => {
    await using node = await startNode({}, ({ file }) => mkdirSync(file));
    assert.equal(await node.check(), '1');
    await node.until('it is logged', () => node.lines('fence-failed').length > 0);
  });
});
