// Host names and SRV records, resolved by the system from a name server of the test: what the transport does with them.
// test/conformance/names.test.ts has the packed helper and a name server that fails.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { after, before, beforeEach, describe, test } from 'node:test';
import { explainConnection } from '../../src/inspect/connection.ts';
import { makeMembers } from '../../src/etcd/make-members.ts';
import { withEndpoints } from '../../src/etcd/srv.ts';
import { findV2Lock } from '../../src/etcd/v2-lock.ts';
import { Authority } from '../support/certificates.ts';
import { DnsServer } from '../support/dns-server.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { testWithOwnNames } from '../support/own-names.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { NO_TLS_KEYS } from '../support/tls-config.ts';
import { configWith, disposable, errorOf, reach, withinMs } from '../support/transport.ts';
import { waitFor } from '../support/wait.ts';

const KEY = '/_locks/_ctdb/NAMES/k';

testWithOwnNames(import.meta.url, inside);

function inside() {
  let dns;
  let cluster;
  before(async () => {
    dns = await DnsServer.start('127.0.0.1');
    cluster = await EtcdCluster.start({ members: 2 });
  });
  after(async () => {
    await cluster.stop();
    await dns[Symbol.asyncDispose]();
  });
  beforeEach(() => {
    dns.zones.clear();
    dns.mood = 'answers';
  });
  const port = (index = 0) => cluster.member(index).clientPort;

  void describe('a host name', () => {
    test('with a dead address leads to the next one in the same call, for each connection', async () => {
      // The system puts 127.0.0.1 before any other address of the loopback (RFC 6724, rule 9): that is the dead one.
      await using good = await EtcdCluster.start({ address: () => '127.0.0.9' });
      const goodPort = good.member(0).clientPort;
      const rule = `--append INPUT --destination 127.0.0.1 --protocol tcp --dport ${goodPort} --jump DROP`;
      await runChecked('iptables', rule.split(' '));
      dns.zones.set('many.test', { addresses: ['127.0.0.9', '127.0.0.1'] });
      using member = await reach(`many.test:${goodPort}`);
      // The kernel would give the dead one up only after two minutes.
      for (let count = 0; count < 3; count += 1) {
        await member.readKey(KEY, withinMs());
        const giveUp = new AbortController();
        const call = errorOf(member.readKey(KEY, { signal: giveUp.signal }));
        giveUp.abort('timeout'); // and with the call its connection
        await call;
      }
    });

    test('leads to its next address after a failure, although the first accepts connections', async (context) => {
      const other = await EtcdCluster.start({ args: [`--listen-client-urls=http://127.0.0.9:${port()}`] });
      context.after(() => other.stop());
      dns.zones.set('both.test', { addresses: ['127.0.0.1', '127.0.0.9'] });
      using member = await reach(`both.test:${port()}`);
      const first = await member.readKey(KEY, withinMs());
      const giveUp = new AbortController();
      const call = errorOf(member.readKey(KEY, giveUp));
      giveUp.abort('timeout');
      await call;
      assert.notEqual((await member.readKey(KEY, withinMs())).header.memberId, first.header.memberId);
    });

    test("leads the look for the Python helper's lock to its other addresses when the first hangs", async (context) => {
      await using good = await EtcdCluster.start({ address: () => '127.0.0.9' });
      const goodPort = good.member(0).clientPort;
      const time = new FakeClock();
      const hung = createServer((socket) =>
        socket.on('error', () => undefined).once('data', () => time.advance(400)),
      );
      await once(hung.listen(goodPort, '127.0.0.1'), 'listening');
      context.after(() => hung.close());
      dns.zones.set('three.test', { addresses: ['127.0.0.1', '127.0.0.9'] });
      const config = configWith({ endpoints: [{ secure: false, host: 'three.test', port: goodPort }] });
      let found = null;
      void findV2Lock(config, 'NAMES', time, time.now() + 2_000).then((warning) => (found = warning));
      await waitFor('a member has told that it has no API v2', () => found !== null);
      assert.equal(found, undefined);
    });

    test('is waited for until the call times out', async () => {
      dns.mood = 'silent';
      using member = await reach(`slow.test:${port()}`);
      // grpc-js calls a channel idle when its resolver has said nothing for one back-off, 100 ms.
      assert.equal((await errorOf(member.readKey(KEY, withinMs(400)))).kind, 'timeout');
    });

    test('that moves is followed', async () => {
      dns.zones.set('moving.test', { addresses: ['127.0.0.2'] });
      using member = await reach(`moving.test:${port()}`);
      assert.match((await errorOf(member.readKey(KEY, withinMs()))).message, /127\.0\.0\.2:/);
      const found = await explainConnection({ host: 'moving.test', port: port() }, NO_TLS_KEYS);
      assert.deepEqual([found.id, found.message.includes('127.0.0.2')], ['net-refused', true]);
      dns.zones.set('moving.test', { addresses: ['127.0.0.1'] });
      await waitFor('the member answers', () => member.readKey(KEY, withinMs()).catch(() => undefined));
    });

    test('is remembered when the name server falls silent, also for a new connection', async () => {
      dns.zones.set('silent.test', { addresses: ['127.0.0.1'] });
      using member = await reach(`silent.test:${port()}`);
      await member.readKey(KEY, withinMs());
      dns.mood = 'silent';
      const countQuestions = () => dns.asked.filter((name) => name === 'silent.test').length;
      const answered = countQuestions();
      // For the first seconds, a new connection does not ask.
      await waitFor(
        'the silent name server is asked',
        async () => {
          for (const reason of ['timeout', 'outrun']) {
            const giveUp = new AbortController();
            const call = errorOf(member.readKey(KEY, { signal: giveUp.signal }));
            giveUp.abort(reason); // and with the call its connection
            await call;
            await member.readKey(KEY, withinMs());
          }
          return countQuestions() > answered;
        },
        { everyMs: 500 },
      );
    });
  });

  void describe('srv_domain', () => {
    const find = async (wishes) =>
      makeMembers(await withEndpoints(configWith({ srvDomain: 'cluster.test', ...wishes }))).map(disposable);

    test('finds the members, in the order of their priorities', async () => {
      dns.zones.set('_etcd-client._tcp.cluster.test', {
        srv: [
          { host: 'm2.cluster.test', port: port(1), priority: 20 },
          { host: 'm1.cluster.test', port: port(0), priority: 10 },
        ],
      });
      dns.zones.set('m1.cluster.test', { addresses: ['127.0.0.1'] });
      dns.zones.set('m2.cluster.test', { addresses: ['127.0.0.1'] });
      const members = await find();
      assert.deepEqual(
        members.map((member) => member.endpoint),
        [`m1.cluster.test:${port(0)}`, `m2.cluster.test:${port(1)}`],
      );
      for (const member of members) {
        await member.readKey(KEY, withinMs());
        member.close();
      }
    });

    test('prefers the records that mean TLS, and then speaks TLS', async () => {
      const directory = await temporaryDirectory('srv-tls');
      const authority = await Authority.make(directory, 'authority');
      const files = await authority.issue({ names: ['DNS:m1.cluster.test'] });
      await using secure = await EtcdCluster.start({ tls: { caFile: authority.certFile, ...files } });
      dns.zones.set('m1.cluster.test', { addresses: ['127.0.0.1'] });
      dns.zones.set('_etcd-client._tcp.cluster.test', { srv: [{ host: 'm1.cluster.test', port: port() }] });
      dns.zones.set('_etcd-client-ssl._tcp.cluster.test', {
        srv: [{ host: 'm1.cluster.test', port: secure.member(0).clientPort }],
      });
      const [member] = await find({ tls: { caFile: authority.certFile } });
      assert.equal(member?.endpoint, `m1.cluster.test:${secure.member(0).clientPort}`);
      await member.readKey(KEY, withinMs());
      member.close();
    });
  });
}
