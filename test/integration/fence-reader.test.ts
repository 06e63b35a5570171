// What the fence keeps for a fault, and what it lets go. test/ctdb/fence-prepared.test.ts has the packed fence, and files that hang.
import assert from 'node:assert/strict';
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { loadConfig } from '../../src/config/loader.ts';
import { makeLockReader } from '../../src/fence-reader.ts';
import { Settings } from '../../src/fence/settings.ts';
import { makeRealClock } from '../../src/process/real-clock.ts';
import { Authority } from '../support/certificates.ts';
import { NO_IDENTITY } from '../support/config-text.ts';
import { DnsServer } from '../support/dns-server.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { addLogins, ROOT } from '../support/live-cluster.ts';
import { testWithOwnNames } from '../support/own-names.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

const PATIENCE = { withinMs: 30_000 };

testWithOwnNames(import.meta.url, () => void describe("the fence's reader", inside));

/** An answer of DNS is used for 5 s. After this, the next look-up asks again. */
async function prepareEarlier({ mock: { timers } }, fence) {
  timers.enable({ apis: ['setTimeout'] });
  await fence.prepare();
  timers.runAll();
  timers.reset();
}

function inside() {
  let dns, ca, otherCa, tls, shared;
  let names = 0;

  async function startEtcd() {
    const etcd = await EtcdCluster.start({ tls });
    await addLogins(etcd, { password: 'right' });
    return etcd;
  }

  before(async () => {
    dns = await DnsServer.start('127.0.0.1');
    const directory = await temporaryDirectory('reader');
    [ca, otherCa] = [await Authority.make(directory, 'ca'), await Authority.make(directory, 'other')];
    tls = { caFile: ca.certFile, ...(await ca.issue({ names: ['DNS:*.etcd.test', 'IP:127.0.0.1'] })) };
    shared = await startEtcd();
  });
  after(() => Promise.all([shared.stop(), dns[Symbol.asyncDispose]()]));

  /** A reader with files and a name of its own, which leads through `relay`. */
  async function newFence(etcd = shared, findEndpoints = async (config) => config) {
    const directory = await temporaryDirectory('fence');
    const at = (file) => join(directory, file);
    const [name, relay] = [`m${(names += 1)}.etcd.test`, await TcpProxy.start(etcd.hosts)];
    const port = Number(relay.endpoint.split(':')[1]);
    dns.zones.set(name, { addresses: ['127.0.0.1'] });
    const clock = makeRealClock();
    const settings = new Settings({
      clock,
      load: async () => (await loadConfig({ verbosity: 0, given: NO_IDENTITY }, at('etcd'))).config,
      onFailure: () => undefined,
      readCheckedLock: async () => undefined,
      findEndpoints,
      findDirectory: async () => '/_locks/_ctdb/READER/',
    });
    const events = [];
    const reader = makeLockReader(settings, clock, { detail: (_, text) => events.push(text()) });
    let stop;
    const fence = {
      ...{ name, port, relay, at, events, prepare: reader.prepare },
      edit: (password = 'password') =>
        writeFile(
          at('etcd'),
          `hosts = https://${name}:${port}\nca_cert = ${at('ca')}\nusername = samba\npassword_file = ${at(password)}`,
        ),
      install: ({ certFile }, password) =>
        Promise.all([copyFile(certFile, at('ca')), writeFile(at('password'), password)]),
      loseAll() {
        dns.dropsNames.add(name);
        return rm(directory, { recursive: true });
      },
      /** Resolves when it has had so many more views. */
      reads: (count = 1) => fence.until(() => events.filter((one) => one === 'view').length >= count),
      until(look) {
        events.length = 0;
        stop ??= reader.watch(() => events.push('view'));
        return waitFor('the reader', look, PATIENCE).catch(() =>
          assert.fail([...new Set(events)].join('\n')),
        );
      },
      rest() {
        stop?.();
        stop = undefined;
      },
      async [Symbol.asyncDispose]() {
        fence.rest();
        await relay[Symbol.asyncDispose]();
      },
    };
    await fence.install(ca, 'right');
    await fence.edit();
    return fence;
  }

  test('reads the lock without DNS and files, and has no connection before or after', async () => {
    await using fence = await newFence();
    await fence.prepare();
    await fence.loseAll();
    assert.equal(fence.relay.accepted, 0);
    await fence.reads();
    fence.rest();
    await waitFor('the connection is closed', () => fence.relay.open === 0);
  });

  test('uses new files without another preparation', async () => {
    await using fence = await newFence();
    await fence.install(otherCa, 'former');
    await fence.prepare();
    await fence.install(ca, 'right');
    await fence.reads();
  });

  test('falls back on the last good files, not on the first or on damaged ones [real time]', async () => {
    await using fence = await newFence();
    await fence.install(otherCa, 'former');
    await fence.prepare();
    await fence.install(ca, 'right');
    await fence.prepare();
    await fence.install({ certFile: '/dev/null' }, '');
    await fence.prepare();
    await fence.loseAll();
    await fence.reads();
  });

  test('follows the configuration to another file at rest, also after a watch', async () => {
    await using fence = await newFence();
    await fence.install(ca, 'former');
    await fence.until(() => fence.events.length > 0);
    fence.rest();
    await writeFile(fence.at('other'), 'right');
    await fence.edit('other');
    // The first may share a reload that the watch has begun.
    await fence.prepare();
    await fence.prepare();
    await fence.loseAll();
    await fence.reads();
  });

  test('does not send the password of one file in the place of another', async () => {
    await using fence = await newFence();
    await fence.prepare();
    await writeFile(fence.at('other'), '');
    await fence.edit('other');
    await fence.prepare();
    await fence.until(() => fence.events.length > 0);
    assert.match(fence.events[0], /password_file/);
  });

  test('keeps a watch that works, whatever the configuration has become', async () => {
    await using fence = await newFence();
    await fence.reads();
    await writeFile(fence.at('other'), 'not yet valid');
    await fence.edit('other');
    await fence.prepare();
    await fence.reads(4);
  });

  test('takes no password without its configuration, beside a watch that works', async () => {
    await using fence = await newFence();
    await fence.reads();
    await fence.install(ca, 'meant for other endpoints');
    await fence.prepare();
    await fence.loseAll();
    fence.rest();
    await fence.reads();
  });

  test('does not dial the former address of a name [real time]', async (t) => {
    await using fence = await newFence();
    await prepareEarlier(t, fence);
    await using moved = await TcpProxy.start(shared.hosts, { address: '127.0.0.2', port: fence.port });
    dns.zones.set(fence.name, { addresses: ['127.0.0.2'] });
    dns.delayMs = 20;
    t.after(() => (dns.delayMs = 0));
    await fence.reads();
    assert.deepEqual([fence.relay.accepted, moved.accepted], [0, 1]);
  });

  for (const [what, isDialed, change] of [
    ['denies only that name', false, ([first]) => dns.zones.delete(first)],
    ['denies all names', true, (all) => all.forEach((name) => dns.zones.delete(name))],
    ['is silent about that name', true, ([first]) => dns.dropsNames.add(first)],
  ])
    test(`${isDialed ? 'sends the' : 'sends no'} password in plain text to a kept address if DNS ${what}`, async (t) => {
      await using etcd = await EtcdCluster.start();
      await using fence = await newFence(etcd);
      const second = `second-${fence.name}`;
      dns.zones.set(second, { addresses: ['127.0.0.1'] });
      const hosts = `${fence.name}:${fence.port}, ${second}:${etcd.member(0).clientPort}, ${etcd.hosts}`;
      await writeFile(fence.at('etcd'), `hosts = ${hosts}\nusername = samba\npassword = right`);
      await prepareEarlier(t, fence);
      change([fence.name, second]);
      await fence.prepare();
      await fence.reads();
      assert.equal(fence.relay.accepted > 0, isDialed);
    });

  for (const isAnonymous of [false, true])
    test(`${isAnonymous ? 'keeps' : 'forgets'} a denied name of two that gets ${isAnonymous ? 'no' : 'the'} password`, async (t) => {
      await using etcd = await EtcdCluster.start();
      await using fence = await newFence(etcd, async (config) => ({
        ...config,
        endpoints: config.endpoints.map((one) => ({ ...one, isAnonymous })),
      }));
      const hosts = `${fence.name}:${fence.port}, ${etcd.hosts}`;
      await writeFile(fence.at('etcd'), `hosts = ${hosts}\nusername = samba\npassword = right`);
      await prepareEarlier(t, fence);
      dns.zones.delete(fence.name);
      await fence.prepare();
      await fence.reads();
      assert.equal(fence.relay.accepted > 0, isAnonymous);
    });

  test('keeps a denied name of two with TLS', async (t) => {
    await using fence = await newFence();
    const config = await readFile(fence.at('etcd'), 'utf8');
    await writeFile(fence.at('etcd'), config.replace('\n', `, https://${shared.hosts}\n`));
    await prepareEarlier(t, fence);
    dns.zones.delete(fence.name);
    await fence.prepare();
    await fence.reads();
    assert.ok(fence.relay.accepted > 0);
  });

  test('reads again after a restore, where etcd lets its token wait', async () => {
    await using etcd = await startEtcd();
    await using fence = await newFence(etcd);
    await fence.reads();
    await etcd.saveSnapshot(fence.at('snapshot'), ROOT);
    await etcd.restoreSnapshot(fence.at('snapshot'));
    etcd.member(0).start();
    await fence.reads();
  });

  test('leaves a connection on which another cluster answers, and takes none of its answers', async () => {
    await using other = await startEtcd();
    await using fence = await newFence();
    await fence.reads();
    fence.relay.lead(other.hosts);
    fence.relay.cut();
    const refusals = () => fence.events.filter((one) => one.includes('cluster')).length;
    await fence.until(() => refusals() > 0);
    const { accepted } = fence.relay;
    await fence.until(() => fence.relay.accepted > accepted);
    await fence.until(() => refusals() > 1);
    assert.ok(!fence.events.includes('view'));
  });
}
