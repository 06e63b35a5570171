// `join` removes a dead member only when the raft leader does not hang in a write to it. etcd would stall until that ends.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { makeSite } from '../support/join-network.ts';
import { lacks } from '../support/namespaces.ts';
import { waitFor } from '../support/wait.ts';

const THREE = ['fs1=10.0.0.1', 'fs2=10.0.0.2', 'fs3=10.0.0.3'];
// The lines of etcd 3.4, and of later releases.
const STREAM_LOST = /lost the TCP .*Message writer|lost TCP streaming.*"stream-writer-type":"stream Message"/;
const REMOVAL = /stopping (remote )?peer/;

/** Three members, of which fs2 is the raft leader. */
async function withThreeMembers(site, prepare) {
  await site.init(...THREE);
  const nodes = await Promise.all(THREE.map((text) => site.addNode(...text.split('='))));
  await Promise.all(nodes.map((node) => node.run(`${prepare(node)}; ${node.join}`)));
  await Promise.all(nodes.map((node) => node.untilServing()));
  const [id] = /^\w+(?=, started, fs2,)/m.exec(await nodes[1].etcdctl('member list'));
  await nodes[1].etcdctl(`move-leader ${id}`);
  await Promise.all(nodes.map((node) => node.untilServing()));
  return nodes;
}

/** Three members. Then fs3 loses its data, and the others get no packet of its streams any more. */
async function withDeadMember(site, prepare) {
  const nodes = await withThreeMembers(site, prepare);
  const [fs1, fs2, fs3] = nodes;
  await fs3.run(`for port in $(ss -Htn dport = :2380 | awk '{ sub(/.*:/, "", $4); print $4 }'); do
    ip rule add ipproto tcp sport $port dport 2380 blackhole; done`);
  await fs3.stopMember();
  await fs3.run('rm -r /var/lib/ctdb-etcd/*');
  await Promise.all([fs1, fs2].map((node) => node.untilServing()));
  return nodes;
}

/** The bytes that wait in a full stream to fs3. A few heartbeats still fit into its last packet. */
async function fullQueueOf(node) {
  const sockets = await node.run('ss -HtnmO state established sport = :2380 dst 10.0.0.3');
  const streams = [...sockets.matchAll(/^\d+ +(\d+) .*tb(\d+),f\d+,w(\d+)/gm)];
  return streams.find(([, , size, used]) => Number(used) >= Number(size))?.[1];
}

/** The streams to fs3, the fullest last. On an idle raft leader that is the one with the heartbeats. */
async function streamsOf(node) {
  const sockets = await node.run('ss -Htn state established sport = :2380 dst 10.0.0.3');
  return [...sockets.matchAll(/^\d+ +(\d+) .*:(\d+) *$/gm)]
    .map(([, queued, port]) => ({ queued: Number(queued), port }))
    .sort((a, b) => a.queued - b.queued);
}

/** Resolves to the node whose full stream has taken nothing for five heartbeats. */
function untilBlocked(nodes) {
  let before = [];
  const findBlocked = async () => {
    const queues = await Promise.all(nodes.map(fullQueueOf));
    const blocked = nodes.find((_, index) => queues[index] !== undefined && queues[index] === before[index]);
    before = queues;
    return blocked;
  };
  return waitFor('a write blocks', findBlocked, { withinMs: 60_000, everyMs: 500 });
}

/** What the node's member has logged before the removal. */
async function logBeforeRemoval(node) {
  const log = await node.run(
    `until grep -qE '${REMOVAL.source}' /run/etcd.log; do sleep 0.1; done; cat /run/etcd.log`,
  );
  return log.split(REMOVAL)[0];
}

/** Ten writes a second from one process. On a busy machine, an `etcdctl` for each would leave gaps. */
function keepWriting(node) {
  const script = `const [ca, cert] = process.argv.slice(1).map((path) => fs.readFileSync(path));
    const options = { method: 'POST', ca, cert, key: cert };
    const put = () => https.request('https://${node.address}:2379/v3/kv/put', options, (reply) => reply.resume());
    setInterval(() => put().on('error', () => {}).end('{"key":"eA=="}'), 100);`;
  return node.run(`. /etc/ctdb-etcd/etcdctl.sh
    setsid -f ${shellWord(process.execPath)} -e ${shellWord(script)} $ETCDCTL_CACERT $ETCDCTL_CERT >/dev/null 2>&1
    until etcdctl get x | grep -q x; do sleep 0.1; done`);
}

const ways = {
  retired: async (site, [fs1]) => {
    await site.init(...THREE.with(2, `${THREE[2]},retired`));
    return () => fs1.try(fs1.join);
  },
  replaced: async (site, nodes) => () => nodes[2].try(`${nodes[2].join} --replace`),
};

describe('a dead member', { skip: lacks('sandbox'), concurrency: 7 }, () => {
  for (const [way, prepare] of Object.entries(ways))
    test(`is ${way} only after the write that blocks has ended`, async () => {
      using site = await makeSite();
      // Full after about 10 s.
      const nodes = await withDeadMember(site, () => 'echo 4096 16384 16384 >/proc/sys/net/ipv4/tcp_wmem');
      const join = await prepare(site, nodes);
      const leader = await untilBlocked(nodes.slice(0, 2));
      // These writes reach the dead member's other stream, and must not pass for heartbeats.
      await leader.run(`. /etc/ctdb-etcd/etcdctl.sh; export ETCDCTL_ENDPOINTS=https://${leader.address}:2379
        setsid -f sh -c 'for i in $(seq 30); do etcdctl put x $i; sleep 0.1; done' >/dev/null 2>&1`);

      const { status, stdout, stderr } = await join();
      assert.equal(status, 0, stderr);
      assert.doesNotMatch(stderr, /\[join-quorum\]/);
      assert.match(stdout, /raft leader.* fs3[^]*remove the \w+ member fs3/);
      assert.match(await logBeforeRemoval(leader), STREAM_LOST);
    });

  test('is removed without that wait while the writes still pass', async () => {
    using site = await makeSite();
    const nodes = await withDeadMember(site, () => 'echo 4096 4000000 4000000 >/proc/sys/net/ipv4/tcp_wmem');
    const { status, stdout, stderr } = await (await ways.retired(site, nodes))();
    assert.equal(status, 0, stderr);
    assert.doesNotMatch(stderr, /\[join-quorum\]/);
    assert.match(stdout, /remove the retired member fs3/);
    for (const node of nodes.slice(0, 2)) assert.doesNotMatch(await logBeforeRemoval(node), STREAM_LOST);
  });

  for (const [way, prepare] of Object.entries(ways))
    test(`is not ${way} while writes hide the heartbeats, but when its stream has ended`, async () => {
      using site = await makeSite();
      const nodes = await withDeadMember(
        site,
        () => 'echo 4096 4000000 4000000 >/proc/sys/net/ipv4/tcp_wmem',
      );
      const join = await prepare(site, nodes);
      const [fs1, fs2] = nodes;
      await waitFor('heartbeats queue up', async () => (await streamsOf(fs2)).at(-1)?.queued > 1000);
      const { port } = (await streamsOf(fs2)).at(-1);
      await keepWriting(fs1);

      // While `join` waits, the stream for writes ends. That is a failure too, but not one of the heartbeats.
      const refusing = join();
      const isFilling = async () =>
        (await streamsOf(fs2)).some((one) => one.port === port && one.queued > 5000);
      await waitFor('more heartbeats queue up', isFilling, { withinMs: 60_000, everyMs: 500 });
      await fs2.run(`ss -K sport = :2380 dst 10.0.0.3 dport != :${port}`);
      const refused = await refusing;
      assert.ok(refused.status === 2 && refused.stderr.includes('[join-quorum]'), refused.stderr);
      assert.match(await fs1.etcdctl('member list'), /fs3/);

      for (const node of [fs1, fs2]) await node.run('ss -K sport = :2380 dst 10.0.0.3');
      const { status, stdout, stderr } = await join();
      assert.equal(status, 0, stderr);
      assert.doesNotMatch(stderr, /\[join-quorum\]/);
      assert.match(stdout, /remove the \w+ member fs3/);
    });

  test('that still answers the raft leader is removed although etcd is busy', async () => {
    using site = await makeSite();
    const nodes = await withThreeMembers(site, () => 'true');
    const [fs1, , fs3] = nodes;
    await fs1.run(`ip rule add to ${fs3.address} ipproto tcp dport 2379 prohibit`);
    await keepWriting(fs1);
    const { status, stdout, stderr } = await (await ways.retired(site, nodes))();
    assert.equal(status, 0, stderr);
    assert.match(stdout, /remove the retired member fs3/);
  });

  test('is removed with a warning if the raft leader cannot be asked', async () => {
    using site = await makeSite();
    const hide = ({ address }) =>
      `mkdir /etc/ctdb-etcd; echo ETCD_ADVERTISE_CLIENT_URLS=https://${address}:9 >/etc/ctdb-etcd/local.env`;
    const nodes = await withDeadMember(site, hide);
    const { status, stdout, stderr } = await (await ways.replaced(site, nodes))();
    assert.equal(status, 0, stderr);
    assert.match(stderr, /fs3 .*:9 [^]*\[join-quorum\]/);
    assert.match(stdout, /remove the old member fs3[^]*promote/);
  });
});
