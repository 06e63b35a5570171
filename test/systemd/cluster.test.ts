// From bare nodes to a secured cluster, and through its life, by the commands of the README and of docs/jobs.md.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { built, DEB } from '../package/built.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { firstLoggedAtMs, ip, Machine } from './machine.ts';

const README = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
const commandsOf = (block) => block.trim().replace(/ *#.*/g, '').split('\n');
const [INIT, JOIN, START] = commandsOf(/^```sh setup\n([^`]*)/m.exec(README)[1]);
const [INSTALL] = /^dpkg -i \S+/m.exec(README);
const [DEBIAN_ETCD] = /apt-get install ctdb[\w -]*/.exec(README);
/** Binaries without a unit, a user or a place in PATH. */
const BARE_ETCD = `for deb in /var/cache/apt/archives/etcd-*.deb; do dpkg -x $deb /opt/etcd; done
ln -s /opt/etcd/usr/bin/etcdctl /usr/local/bin`;
const LATE_ADDRESS_MS = 10_000;

let nodes = [];
const onAll = (action) => Promise.all(nodes.map(action));
const destroyAll = () => Promise.all(nodes.splice(0).map((node) => node.destroy()));

async function addNode(
  release,
  name,
  address,
  installEtcd = `yes | ${DEBIAN_ETCD}; systemctl is-active etcd`,
) {
  const node = await Machine.create(release, name, address);
  nodes = [...nodes, node].sort((a, b) => a.name.localeCompare(b.name));
  node.receive(process.env.DEB ?? built(DEB));
  await node.run(`${installEtcd}\n${INSTALL}`);
  return node;
}

/** Copies the node's bundle from the first node, where `init` runs, and runs a command of the manual with it. */
function withBundle(node, command) {
  node.receive(join(nodes[0].root, `root/cluster-keys/${node.name}.bundle`));
  return node.run(command.replace(/\w+\.bundle/, `${node.name}.bundle`));
}

async function untilHealthy(ctdbNodes = nodes) {
  for (const node of ctdbNodes) {
    await node.until('ctdb -T 5 nodestatus all; ctdb -T 5 status | grep NORMAL; ctdb_etcd_lock status');
    await node.until(pageBlock('sh endpoint'));
  }
}

const holder = async (node = nodes[0]) => JSON.parse(await node.until('ctdb_etcd_lock status --json')).holder;

async function assertKept(revision) {
  const now = await holder();
  assert.equal(now.create_revision, revision, `${now.host} has taken the lock anew, at ${now.since}`);
}

/** systemd has not had to kill a unit that hung, in any boot. */
async function assertNoUnitTimedOut() {
  for (const node of nodes) assert.equal(await node.run('journalctl --quiet UNIT_RESULT=timeout'), '');
}

async function timed(t, what, action) {
  const startMs = performance.now();
  await action();
  const seconds = (performance.now() - startMs) / 1_000;
  t.diagnostic(`${what}: ${seconds.toFixed(1)} s`);
}

function setUp(t, joinOptions = '') {
  return timed(t, 'from init to healthy', async () => {
    await nodes[0].run(INIT);
    for (const node of nodes) await withBundle(node, JOIN + joinOptions);
    await onAll((node) => node.run(START));
    await untilHealthy();
  });
}

async function assertChecked(ctdbNodes = nodes) {
  // A busy machine can make one run warn of a slow member.
  for (const node of ctdbNodes) await node.until('ctdb_etcd_lock check');
}

async function bootWithLateAddress(node) {
  await node.setAddress('delete');
  await node.boot();
  await delay(LATE_ADDRESS_MS);
  await node.setAddress('add');
}

function firstDay(joinOptions) {
  test('CTDB gets healthy', (t) => setUp(t, joinOptions));

  test('check exits 0 on every node', () => assertChecked());

  test("a client without a certificate is refused, and so is a peer with a client's", async () => {
    const get = async (port, name) => {
      const certificate = name === undefined ? '' : `-cert /etc/ctdb-etcd/${name}.pem`;
      const client = `openssl s_client -quiet -connect 10.0.0.2:${port} ${certificate}`;
      return (await nodes[0].try(`printf 'GET /version HTTP/1.0\\r\\n\\r\\n' | ${client}`)).output;
    };
    assert.match(await get(2379, 'client'), /200 OK/);
    assert.match(await get(2380, 'member'), /200 OK/);
    for (const attempt of [[2379], [2380], [2380, 'client']])
      assert.match(await get(...attempt), /alert (bad certificate|certificate required)/);
  });

  test('a second join changes nothing', async () => {
    for (const node of nodes) assert.match(await withBundle(node, JOIN), /^Nothing to change/);
  });
}

describe('Debian 12', () => {
  before(() => Promise.all([1, 2, 3].map((i) => addNode('bookworm', `fs${i}`, `10.0.0.${i}`))));
  after(destroyAll);

  describe('the first day', () => firstDay());

  test('all nodes stop at once, and come back although their addresses are late', async (t) => {
    await timed(t, 'shutdown of all', () => onAll((node) => node.shutDown()));
    await timed(t, 'from boot to healthy', async () => {
      await onAll(bootWithLateAddress);
      await untilHealthy();
    });
    await assertNoUnitTimedOut();
  });

  test('nodes reboot one by one: the lead moves away from each, and others leave the lock alone', async (t) => {
    for (const node of nodes) {
      const old = await holder();
      await timed(t, `shutdown of ${old.host === node.name ? 'the leader' : 'another node'}`, () =>
        node.shutDown(),
      );
      await node.boot();
      await untilHealthy();
      const now = await holder();
      assert.notEqual(now.host, node.name);
      if (old.host !== node.name) assert.equal(now.create_revision, old.create_revision);
    }
    await assertNoUnitTimedOut();
  });

  test('systemctl stop ctdb moves the lead too, and does not hang on all nodes at once', async (t) => {
    const { host } = await holder();
    const leader = nodes.find(({ name }) => name === host);
    await timed(t, 'stop on the leader', () => leader.run('systemctl stop ctdb'));
    assert.notEqual((await holder()).host, host);
    await leader.run(START);
    await untilHealthy();
    await timed(t, 'stop on all', () => onAll((node) => node.run('systemctl stop ctdb')));
    await assertNoUnitTimedOut();
    await onAll((node) => node.run(START));
    await untilHealthy();
  });

  test('certificates are renewed, with the lock kept', async () => {
    const { create_revision } = await holder();
    const [init, joinAgain] = commandsOf(pageBlock('sh renew'));
    await nodes[0].run(init);
    for (const node of nodes) {
      const installed = () => node.run('openssl x509 -in /etc/ctdb-etcd/member.pem');
      const old = await installed();
      await withBundle(node, joinAgain);
      assert.notEqual(await installed(), old);
      for (const port of [2379, 2380]) {
        const served = `openssl s_client -connect ${node.address}:${port} 2>/dev/null | openssl x509`;
        assert.equal(await node.run(served), await installed());
      }
    }
    await assertChecked();
    await assertKept(create_revision);
  });

  test('a dead node is replaced, with the lock kept', async (t) => {
    const { host, create_revision } = await holder();
    const [dead] = nodes.splice(host === 'fs3' ? 1 : 2, 1);
    await dead.destroy();
    const node = await addNode('bookworm', dead.name, dead.address);
    await assert.rejects(withBundle(node, JOIN), /\[join-replace\]/);
    await timed(t, 'from join to healthy', async () => {
      await withBundle(node, pageBlock('sh replace'));
      await untilHealthy();
    });
    assert.match(await withBundle(node, pageBlock('sh replace')), /^Nothing to change/);
    await assertChecked();
    await assertKept(create_revision);
  });

  test('the cluster starts over with a new etcd, once CTDB is stopped', async (t) => {
    await nodes[0].run(`mv cluster-keys old; ${INIT}`);
    await assert.rejects(withBundle(nodes[0], JOIN), /\[join-other-data\]/);
    await nodes[0].run(pageBlock('sh reset'));
    await assert.rejects(withBundle(nodes[0], JOIN), /\[join-other-cluster\]/);
    for (const node of nodes.slice(1)) await node.run(pageBlock('sh reset'));
    await assert.rejects(withBundle(nodes[0], JOIN), /\[join-running\]/);
    await onAll((node) => node.run('systemctl stop ctdb'));
    await setUp(t);
  });
});

describe('Debian 13 with --etcd', () => {
  before(() => Promise.all([1, 2, 3].map((i) => addNode('trixie', `fs${i}`, `10.0.0.${i}`, BARE_ETCD))));
  after(destroyAll);

  firstDay(' --etcd /opt/etcd/usr/bin/etcd');

  test('while a node is off, the raft leader logs that under its own name, and not each dropped message', async () => {
    const flood = /sending buffer is full/;
    const statuses = JSON.parse(
      await nodes[0].run('. /etc/ctdb-etcd/etcdctl.sh; etcdctl endpoint status -w json'),
    );
    const leader = nodes[statuses.findIndex(({ Status }) => Status.leader === Status.header.member_id)];
    const [other, off] = nodes.filter((node) => node !== leader);
    const failures = `printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' |
      openssl s_client -quiet -connect ${leader.address}:2379 -cert /etc/ctdb-etcd/client.pem 2>/dev/null |
      awk '/^etcd_network_peer_sent_failures_total/ { sum += $2 } END { print sum + 0 }'`;
    const [earlier, offMs] = [Number(await leader.run(failures)), Date.now()];
    await ip(`link set ${off.name} nomaster`);
    // Far more than the attempts to connect, so most of them are dropped messages.
    await leader.until(`[ $(${failures}) -gt ${earlier + 100} ]`);
    await leader.until(`journalctl -t etcd -S @${Date.now() / 1_000} | grep -F ${off.address}:2380`);
    assert.deepEqual(await leader.loggedAtMs(flood, offMs), []);

    for (const node of [leader, other])
      await node.run(`mkdir /etc/systemd/system/ctdb-etcd.service.d
        printf '[Service]\\nLogFilterPatterns=\\n' >/etc/systemd/system/ctdb-etcd.service.d/all.conf
        systemctl daemon-reload; systemctl restart ctdb-etcd`);
    await firstLoggedAtMs([leader, other], flood, offMs);
  });
});

describe('IPv6, the fast profile, a node without a member and a member without CTDB', () => {
  const list = 'fs1=fd00::1 fs2=fd00::2 fs3=fd00::3,ctdb-only vote=fd00::4,etcd-only';
  const ctdbNodes = () => nodes.slice(0, 3);
  before(() =>
    Promise.all([
      addNode('trixie', 'fs1', 'fd00::1'),
      addNode('trixie', 'fs2', 'fd00::2'),
      addNode('trixie', 'fs3', 'fd00::3', 'apt-get install -y etcd-client'),
      addNode('trixie', 'vote', 'fd00::4', 'apt-get install -y etcd-server etcd-client ctdb-'),
    ]),
  );
  after(destroyAll);

  test('CTDB gets healthy although each node starts it right after its join', async () => {
    await nodes[0].run(`ctdb_etcd_lock init --name FILES --out cluster-keys --profile fast ${list}`);
    for (const node of nodes) await withBundle(node, node.name === 'vote' ? JOIN : `${JOIN}; ${START}`);
    await untilHealthy(ctdbNodes());
    await assertChecked(ctdbNodes());
    assert.match(await nodes[2].run('ctdb getvar KeepaliveInterval'), /= 1$/m);
  });

  test('a member moves to another address once the old one is off, with the lock kept', async () => {
    const { create_revision } = await holder();
    await nodes[0].run(
      `ctdb_etcd_lock init --out cluster-keys ${list.replace('::4', '::5')}; cp cluster-keys/vote{,2}.bundle`,
    );
    const node = await addNode('trixie', 'vote2', 'fd00::5');
    await assert.rejects(withBundle(node, `${JOIN} --replace`), /\[join-replace\]/);
    await nodes.splice(3, 1)[0].destroy();
    await nodes[0].until('ctdb_etcd_lock status');
    await withBundle(node, `${JOIN} --replace`);
    for (const other of ctdbNodes()) await withBundle(other, JOIN);
    await assertChecked(ctdbNodes());
    await assertKept(create_revision);
  });
});
