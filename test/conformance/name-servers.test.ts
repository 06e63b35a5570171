// The packed helper and name servers that answer half, lie, or come late: the lock in time, or a line that says DNS.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Authority } from '../support/certificates.ts';
import { checkLock } from '../support/check-lock.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE, needsEtcdOption, releaseThatTakes } from '../support/etcd-programs.ts';
import { HelperBase } from '../support/helper-base.ts';
import { addLogins } from '../support/live-cluster.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { startNameServer, testWithOwnNames, withNameServers } from '../support/own-names.ts';
import { run, temporaryDirectory } from '../support/processes.ts';
import { ANSWER_MS, assertWithin, AT_ONCE_MS } from '../support/real-time.ts';

const NEEDS_V2 = needsEtcdOption('--enable-v2');

testWithOwnNames(import.meta.url, () => {
  let caFile;
  let four;
  let six;
  before(async () => {
    const authority = await Authority.make(await temporaryDirectory('name-servers'), 'authority');
    caFile = authority.certFile;
    const names = ['DNS:m0.test', 'DNS:m1.test', 'DNS:m2.test', 'DNS:m5.test', 'IP:127.0.0.1', 'IP:::1'];
    const tls = { caFile, ...(await authority.issue({ names })) };
    const release = LATEST_RELEASE;
    [four, six] = await Promise.all([
      EtcdCluster.start({ members: 3, release, tls }),
      EtcdCluster.start({ members: 3, release, tls, address: () => '[::1]' }),
    ]);
  });
  after(() => Promise.all([four.stop(), six.stop()]));

  const hostsOf = (cluster, members = 3) =>
    cluster.members
      .slice(0, members)
      .map(({ clientPort }, index) => `https://m${index}.test:${clientPort}`)
      .join();

  let count = 0;
  /** One start with a name server of its own, answered. */
  const start = async (dns, settings, look = () => undefined) => {
    const wrap = withNameServers(dns);
    const all = { ca_cert: caFile, netbios_name: `NS${(count += 1)}`, ...settings };
    await using base = await HelperBase.make(all, wrap);
    const helper = await base.run({ autoTerm: false });
    if ((await helper.answer()) === '0') await helper.release();
    else await helper.exited();
    await look(async () => (await checkLock(base, wrap)).findings);
    return helper;
  };

  /**
   * The slowest of three takes, all of which have to be answered `0` without a word. They run one after the other, because a
   * limit is for one helper, and three that start at once wait for the processor.
   */
  const slowestTake = async (dns, hosts) => {
    const helpers = [];
    while (helpers.length < 3) helpers.push(await start(dns, { hosts }));
    for (const helper of helpers) assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
    return Math.max(...helpers.map(({ tookMs }) => tookMs));
  };

  /** The helper fails in time and in one line with this identifier. */
  const assertRefused = (t, helper, id) => {
    t.diagnostic(`${helper.tookMs.toFixed(0)} ms: ${helper.stderr.trimEnd()}`);
    assert.deepEqual([helper.bytes, helper.exit.status], ['3', 3]);
    assertWithin(ANSWER_MS, helper.tookMs);
    assert.equal(helper.stderrLines.length, 1, helper.stderr);
    assert.ok(helper.stderr.endsWith(`[${id}]\n`), helper.stderr);
  };

  void describe('[real time] a name server', () => {
    for (const [type, members] of [
      ['aaaa', 1],
      ['aaaa', 3],
      ['a', 1],
      ['a', 3],
    ]) {
      test(`that drops ${type.toUpperCase()}, ${members} endpoints over TLS: 0, less than a second later`, async (t) => {
        await using dns = await startNameServer(type === 'a' ? '::1' : '127.0.0.1');
        const hosts = hostsOf(type === 'a' ? six : four, members);
        const normalMs = await slowestTake(dns, hosts);
        dns.drops.add(type);
        const tookMs = await slowestTake(dns, hosts);
        t.diagnostic(`${normalMs.toFixed(0)} ms with whole answers, ${tookMs.toFixed(0)} ms with half`);
        assertWithin(AT_ONCE_MS, tookMs - normalMs);
      });
    }

    test('that is silent about two of three names: the third does not queue behind them', async (t) => {
      await using dns = await startNameServer();
      for (const name of ['m0.test', 'm1.test']) dns.dropsNames.add(name);
      const helper = await start(dns, { hosts: hostsOf(four) });
      t.diagnostic(`${helper.tookMs.toFixed(0)} ms`);
      assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
      // Each name has a question for IPv4 and one for IPv6. A further one would be the repetition after a timeout.
      const earlier = dns.asked.slice(0, dns.asked.indexOf('m2.test'));
      for (const name of dns.dropsNames)
        assert.ok(earlier.filter((one) => one === name).length <= 2, dns.asked.join());
    });

    for (const [what, names] of [
      ['one of three names', ['m0.test', 'm2.test', 'm5.test']],
      ['two of three names', ['m0.test', 'm1.test', 'm2.test']],
      ['two of three names that end in a dot', ['m0.test.', 'm1.test.', 'm2.test.']],
      ['one name, while /etc/hosts has the other without its dot', ['m0.test.', 'm5.test.']],
    ])
      test(`that is silent about ${what}: the Python helper's lock is seen`, NEEDS_V2, async () => {
        const release = releaseThatTakes('--enable-v2');
        await using cluster = await EtcdCluster.start({ members: 3, release, args: ['--enable-v2'] });
        const keys = `http://${cluster.member(0).endpoint}/v2/keys/_locks/_ctdb/PYTHON`;
        assert.ok((await fetch(keys, { method: 'POST', body: new URLSearchParams({ value: 'lock_2' }) })).ok);
        const hosts = names.map((name, index) => `${name}:${cluster.member(index).clientPort}`).join();
        await using dns = await startNameServer();
        for (const name of ['m0.test', 'm1.test']) dns.dropsNames.add(name);
        const helper = await start(dns, { hosts, ca_cert: undefined, netbios_name: 'PYTHON' });
        assert.equal(helper.bytes, '1', helper.stderr);
      });

    test('that is dead, before a good one: check blames DNS for the slow login', async () => {
      await using cluster = await EtcdCluster.start();
      await addLogins(cluster);
      await using dead = Object.assign(await startNameServer(), { mood: 'silent' });
      await using good = await startNameServer();
      const login = { username: 'samba', password: 'sambapw' };
      const hosts = `m0.test:${cluster.member(0).clientPort}`;
      await using base = await HelperBase.make({ hosts, netbios_name: 'DEAD', ...login });
      const [command, ...args] = [...withNameServers(dead, good), helperProgram(), 'check', '--json'];
      const { stdout } = await run(command, args, { env: base.environment, limitMs: 60_000 });
      const { remedy } = JSON.parse(stdout).results.find(({ id }) => id === 'login-slow');
      assert.match(remedy, /^(?!.*bcrypt).*resolv\.conf/);
    });

    for (const mood of ['late', 'truncates']) {
      test(`whose mood is "${mood}": 0`, async (t) => {
        await using dns = await startNameServer();
        dns.mood = mood;
        t.diagnostic(`${(await slowestTake(dns, hostsOf(four))).toFixed(0)} ms`);
      });
    }
  });

  // Each mostly waits for an answer that does not come.
  void describe('a name server', { concurrency: 4 }, () => {
    for (const [mood, id] of [
      ['denies', 'net-name'],
      ['fails', 'net-dns'],
      ['silent', 'net-dns'],
      ['otherId', 'net-dns'],
      ['otherName', 'net-dns'],
    ]) {
      for (const members of [1, 3]) {
        test(`whose mood is "${mood}", ${members} endpoints: 3, in time, ${id} [real time]`, async (t) => {
          await using dns = await startNameServer();
          dns.mood = mood;
          assertRefused(t, await start(dns, { hosts: hostsOf(four, members) }), id);
        });
      }
    }

    /** `check` finds no problem where the helper takes the lock, and one where it does not. */
    const startAndCheck = async (dns, settings) => {
      let problems;
      const helper = await start(dns, settings, async (check) => {
        problems = (await check()).filter(({ verdict }) => verdict === 'problem');
      });
      assert.equal(problems.length > 0, helper.bytes === '3', JSON.stringify(problems, undefined, 2));
      return helper;
    };

    for (const [how, host] of [
      ['through DNS', 'm0.test.'],
      ['through /etc/hosts', 'm5.test.'],
    ]) {
      test(`a name with a dot at its end over TLS, ${how}: 0, and check agrees`, async () => {
        await using dns = await startNameServer();
        const hosts = `https://${host}:${four.member(0).clientPort}`;
        const helper = await startAndCheck(dns, { hosts });
        assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
      });
    }

    for (const [mood, id] of [
      ['denies', 'srv-none'],
      ['aliasLoop', 'srv-none'],
      ['fails', 'srv-dns'],
      ['silent', 'srv-dns'],
      ['otherId', 'srv-dns'],
      ['otherName', 'srv-dns'],
      // Each of two tries waits for its own answer, 0.5 s and 1 s.
      ['late', 'srv-dns'],
      ['answers', undefined],
      ['truncates', undefined],
    ]) {
      test(`asked for SRV records, and its mood is "${mood}": ${id ?? '0'}, and check agrees [real time]`, async (t) => {
        await using dns = await startNameServer();
        const srv = four.members.map(({ clientPort }, index) => ({
          host: `m${index}.test`,
          port: clientPort,
        }));
        dns.zones.set('_etcd-client-ssl._tcp.cluster.test', { srv });
        dns.mood = mood;
        const helper = await startAndCheck(dns, { srv_domain: 'cluster.test' });
        if (id === undefined) assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
        else assertRefused(t, helper, id);
      });
    }
  });
});
