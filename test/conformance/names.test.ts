// The packed helper and the name server: addresses that are dead, names that are gone, records that change while it holds.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { HelperBase } from '../support/helper-base.ts';
import { renewedOnce } from '../support/live-cluster.ts';
import { startNameServer, testWithOwnNames, withNameServers } from '../support/own-names.ts';
import { runChecked } from '../support/processes.ts';
import { ANSWER_MS, assertWithin, AT_ONCE_MS, RELEASE_MS } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';

const DIRECTORY = '/_locks/_ctdb/NAMES/';

/** A helper of its own that asks these name servers. */
async function start(stack, settings, ...servers) {
  const base = await HelperBase.make({ netbios_name: 'NAMES', ...settings }, withNameServers(...servers));
  return stack.use(base).run({ autoTerm: false });
}

/** Takes the lock; `held` makes sure that it is still the same one, and is renewed. */
async function hold(stack, cluster, dns, hosts) {
  const base = await HelperBase.make({ netbios_name: 'NAMES', hosts, lock_ttl: 60 }, withNameServers(dns));
  const helper = await stack.use(base).hold();
  const [first] = await cluster.keys(DIRECTORY);
  const held = async () => {
    await renewedOnce(cluster, helper);
    const [now] = await cluster.keys(DIRECTORY);
    assert.ok(first !== undefined && now !== undefined, helper.stderr);
    assert.deepEqual([now.leaseHex, now.createRevision], [first.leaseHex, first.createRevision]);
    assert.deepEqual([helper.bytes, helper.endOfFileAtMs, helper.stderr], ['0', undefined, '']);
  };
  const release = async () => {
    assert.equal((await helper.release()).status, 0);
    assert.deepEqual(await cluster.keys(DIRECTORY), []);
    assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
  };
  return { held, release };
}

const startCluster = (options) => EtcdCluster.start({ release: LATEST_RELEASE, ...options });

testWithOwnNames(import.meta.url, () => {
  void describe('while the lock is held,', { concurrency: true }, () => {
    for (const mood of ['silent', 'fails']) {
      test(`names stop resolving (DNS ${mood}), and the member that it has used goes`, async () => {
        await using stack = new AsyncDisposableStack();
        const dns = stack.use(await startNameServer());
        const cluster = stack.use(await startCluster({ members: 3 }));
        const hosts = cluster.members.map(({ clientPort }, index) => `m${index}.test:${clientPort}`);
        const { held, release } = await hold(stack, cluster, dns, hosts.join());
        const isAsked = () => [0, 1, 2].every((index) => dns.asked.includes(`m${index}.test`));
        await waitFor('all names are asked for', isAsked);
        await held();
        dns.zones.clear();
        dns.mood = mood;
        for (const member of cluster.members) {
          await member.stop();
          await held();
          member.start();
          await member.healthy();
        }
        await held();
        await release();
      });
    }
  });

  test('a name has several addresses, the first of them dead [real time]', async () => {
    await using stack = new AsyncDisposableStack();
    const dns = stack.use(await startNameServer());
    // The system puts 127.0.0.1 before any other address of the loopback (RFC 6724, rule 9): that is the dead one.
    const good = stack.use(await startCluster({ address: () => '127.0.0.9' }));
    const { clientPort } = good.member(0);
    const rule = `INPUT --destination 127.0.0.1 --protocol tcp --dport ${clientPort} --jump DROP`;
    await runChecked('iptables', ['--append', ...rule.split(' ')]);
    stack.defer(() => runChecked('iptables', ['--delete', ...rule.split(' ')]));
    dns.zones.set('many.test', { addresses: ['127.0.0.9', '127.0.0.1'] });
    const { held, release } = await hold(stack, good, dns, `many.test:${clientPort}`);
    await held();
    await release();
  });

  test('a name has nothing but IPv6, or there is an address in brackets [real time]', async () => {
    await using stack = new AsyncDisposableStack();
    const dns = stack.use(await startNameServer('::1'));
    const sixth = stack.use(await startCluster({ address: () => '[::1]' }));
    for (const host of ['m0.test', '[::1]']) {
      const { held, release } = await hold(stack, sixth, dns, `${host}:${sixth.member(0).clientPort}`);
      await held();
      await release();
    }
  });

  test('a dead name server before a good one: the lock is taken in time [real time]', async () => {
    await using stack = new AsyncDisposableStack();
    const [dead, good] = [stack.use(await startNameServer()), stack.use(await startNameServer())];
    dead.mood = 'silent';
    const cluster = stack.use(await startCluster());
    const helper = await start(stack, { hosts: `m0.test:${cluster.member(0).clientPort}` }, dead, good);
    assert.equal(await helper.answer(), '0', helper.stderr);
    assertWithin(ANSWER_MS, helper.tookMs);
    assert.ok(dead.asked.includes('m0.test'));
    await helper.release();
    assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
  });

  // The resolver would take 12 s for three servers and a domain to search in, and src/etcd/srv.ts waits for 2 s.
  void describe('[real time] while the name server is silent,', () => {
    /** A helper that asks three name servers, none of which answers. */
    const startInSilence = async (stack, settings) => {
      const servers = await Promise.all([1, 2, 3].map(() => startNameServer()));
      for (const dns of servers) stack.use(dns).mood = 'silent';
      return { dns: servers[0], helper: await start(stack, settings, ...servers) };
    };

    test('the answer is 3 in time, and the end of the process is not held up', async () => {
      await using stack = new AsyncDisposableStack();
      const { helper } = await startInSilence(stack, { hosts: 'm0.test:2379' });
      assert.equal(await helper.answer(), '3');
      assertWithin(ANSWER_MS, helper.tookMs);
      const { status } = await helper.exited();
      assert.equal(status, 3);
      assertWithin(RELEASE_MS, helper.releaseTookMs);
      assert.match(helper.stderr, /^.*m0\.test:2379.* \[net-dns\]\n$/);
    });

    for (const [settings, name, exitMs] of [
      [{ hosts: 'm0.test:2379' }, 'm0.test', RELEASE_MS],
      [{ srv_domain: 'cluster.test' }, '_etcd-client._tcp.cluster.test', AT_ONCE_MS],
    ]) {
      test(`SIGTERM ends the helper that asks for ${name}, without waiting`, async () => {
        await using stack = new AsyncDisposableStack();
        const { dns, helper } = await startInSilence(stack, settings);
        await waitFor('DNS is asked', () => dns.asked.includes(name));
        assert.equal((await helper.release()).status, 0);
        assertWithin(exitMs, helper.releaseTookMs);
        assert.deepEqual([helper.bytes, helper.stderr], ['', '']);
      });
    }
  });
});
