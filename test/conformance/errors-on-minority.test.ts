// The faults that keep a helper from taking the lock, while it holds: on one of three members they cost nothing, not even
// a line in the log.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { HelperBase } from '../support/helper-base.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';
import { waitFor } from '../support/wait.ts';

// Ten holders and twelve members can keep a slow machine busy for longer than the default.
const TTL_S = 120;
const FAULT_S = 7;

test('while holding, a fault of one member is silent and costs nothing', async (t) => {
  await using stack = new AsyncDisposableStack();
  const directory = await temporaryDirectory('minority');
  const authority = await Authority.make(directory, 'authority');
  const stranger = await Authority.make(directory, 'stranger');

  const start = async (signer, wishes = {}) => {
    const { clientCertAuth = false, members = 1, ...certificate } = wishes;
    const caFile = authority.certFile;
    const options =
      signer === undefined ? {} : { tls: { caFile, ...(await signer.issue(certificate)), clientCertAuth } };
    return stack.use(await EtcdCluster.start({ release: LATEST_RELEASE, members, ...options }));
  };
  const [cluster, leaderless] = await Promise.all([
    start(authority, { members: 3 }),
    start(authority, { members: 3 }),
  ]);
  const [plain, unknown, expired, elsewhere, strict, withLogins] = await Promise.all([
    start(undefined),
    start(stranger),
    start(authority, { validFromDays: -9, validToDays: -1 }),
    start(authority, { names: ['DNS:elsewhere.example.com'] }),
    start(authority, { clientCertAuth: true }),
    start(authority),
  ]);
  await Promise.all([leaderless.member(1).stop(), leaderless.member(2).stop()]);
  await withLogins.etcdctl(['user', 'add', 'root:rootpw']);
  await withLogins.etcdctl(['user', 'grant-role', 'root', 'root']);
  const noise = createServer((socket) =>
    socket.on('error', () => undefined).write(Buffer.from('nothing that anybody understands\n'.repeat(100))),
  ).listen(0, '127.0.0.1');
  await once(noise, 'listening');
  stack.defer(() => noise.close());

  const places = [
    ['it does not speak TLS any more', plain.hosts],
    ['an unknown authority', unknown.hosts],
    ['a certificate that has expired', expired.hosts],
    ['a certificate for another name', elsewhere.hosts],
    ['it wants a client certificate', strict.hosts],
    ['it wants a login', withLogins.hosts],
    ['it has no leader', leaderless.member(0).endpoint],
    ['it is no etcd', `127.0.0.1:${noise.address().port}`],
  ];
  const relayed = async () => stack.use(await TcpProxy.start(cluster.member(0).endpoint));
  const holdings = [];
  for (const [fault, endpoint] of places) {
    const relay = await relayed();
    const strike = () => {
      relay.lead(endpoint);
      relay.cut();
    };
    holdings.push({ fault, relay, isDialed: true, strike });
  }
  const [refusing, silent] = [await relayed(), await relayed()];
  const refuse = async () => {
    await refusing.refuse();
    refusing.cut();
  };
  const fallSilent = () => silent.blackHole();
  holdings.push({ fault: 'it refuses connections', relay: refusing, isDialed: false, strike: refuse });
  holdings.push({ fault: 'it is silent', relay: silent, isDialed: false, strike: fallSilent });

  // One after another: ten starts at once would take more time than a helper has for its answer.
  const holders = [];
  for (const [index, holding] of holdings.entries()) {
    const name = `MINORITY${index}`;
    const others = [
      stack.use(await TcpProxy.start(cluster.member(1).endpoint)),
      stack.use(await TcpProxy.start(cluster.member(2).endpoint)),
    ];
    const base = stack.use(
      await HelperBase.make({
        hosts: [holding.relay, ...others].map(({ endpoint }) => endpoint).join(),
        protocol: 'https',
        ca_cert: authority.certFile,
        lock_ttl: TTL_S,
        netbios_name: name,
      }),
    );
    const helper = await base.hold();
    const [key] = await cluster.keys(`/_locks/_ctdb/${name}/`);
    holders.push({ ...holding, others, helper, name, key });
  }
  await withLogins.etcdctl(['auth', 'enable']);
  const dialed = holders.map(({ relay }) => relay.accepted);
  for (const { strike } of holders) await strike();
  for (const [index, { isDialed, relay, others }] of holders.entries()) {
    const isMet = () => !isDialed || relay.accepted > (dialed[index] ?? Infinity);
    if (isMet()) continue;
    // On a busy machine a holder may have gone over to another member before; it is brought back.
    for (const other of others) {
      await other.refuse();
      other.cut();
    }
    await waitFor('the fault is met', isMet);
    for (const other of others) await other.accept();
  }
  await delay(FAULT_S * 1_000);

  for (const { fault, helper, name, key } of holders) {
    await t.test(fault, async () => {
      const isRenewed = async () => (await cluster.leaseTtl(key.leaseHex)).ttl > TTL_S - FAULT_S;
      await waitFor('a renewal after the fault', isRenewed, { everyMs: 200 });
      assert.equal(helper.endOfFileAtMs, undefined, helper.stderr);
      assert.equal(helper.stderr, '');
      const [now] = await cluster.keys(`/_locks/_ctdb/${name}/`);
      assert.ok(key !== undefined && key.leaseHex !== '0');
      assert.deepEqual([now?.leaseHex, now?.createRevision], [key.leaseHex, key.createRevision]);
      await helper.release();
      assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
    });
  }
});
