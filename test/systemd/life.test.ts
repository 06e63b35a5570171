// Nodes come and go, by the recipes of docs/life-cycle.md.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { built, DEB } from '../package/built.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { Machine } from './machine.ts';

const PUBLIC_ADDRESS = '10.0.0.100';
const SMB_CONF =
  '[global]\nclustering = yes\nnetbios name = FILES\n[files]\npath = /srv/files\nread only = no\n';
// Writes numbered records until /root/stop exists, and notes when each was acknowledged.
const WRITER = `for ((n = 1; ; n++)); do
  [ ! -e /root/stop ] || exit 0
  echo $n >/root/record
  until timeout 10 smbclient //${PUBLIC_ADDRESS}/files -U alice%secret -c "put /root/record $n"; do sleep 0.2; done
  echo $n $(date +%s%3N) >>/root/acknowledged
  sleep 0.5
done`;

/** A cluster, and the machine of its administrator, where `init` runs. */
class Site {
  nodes = [];
  /** Machines with the packages that have not joined, by their numbers. */
  #spares = new Map();
  #release;
  #directory;

  /**
   * @param count so many machines are installed at once
   * @param storage with it, the nodes run smbd, and this directory stands in for the cluster file system
   */
  static async create(release, count, storage) {
    const site = Object.assign(new Site(), { storage });
    site.#release = release;
    [site.admin] = await Promise.all([
      site.#makeMachine('admin', 50, storage === undefined ? '' : 'smbclient'),
      ...listOf(count).map(async (_, index) => site.#spares.set(index + 1, await site.#makeNode(index + 1))),
    ]);
    return site;
  }

  async #makeMachine(name, number, packages) {
    const machine = await Machine.create(this.#release, name, `10.0.0.${number}`);
    machine.receive(process.env.DEB ?? built(DEB));
    await machine.run(`echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/quick
      apt-get install -y --no-install-recommends ${packages}; dpkg -i ctdb-etcd-lock_*.deb`);
    return machine;
  }

  /** A node that has not joined yet. */
  async install(number) {
    const node = this.#spares.get(number) ?? (await this.#makeNode(number));
    this.#spares.delete(number);
    this.nodes.push(node);
    return node;
  }

  async #makeNode(number) {
    const samba = this.storage === undefined ? '' : 'samba ethtool';
    const node = await this.#makeMachine(`fs${number}`, number, `etcd-server etcd-client ${samba}`);
    if (this.storage === undefined) return node;
    mkdirSync(join(node.root, 'srv/files'));
    await runChecked('mount', ['--bind', this.storage, join(node.root, 'srv/files')]);
    writeFileSync(join(node.root, 'etc/samba/smb.conf'), SMB_CONF);
    await node.run(`systemctl disable --now smbd nmbd; useradd --uid 2000 alice; chown alice /srv/files
      echo ${PUBLIC_ADDRESS}/24 eth0 >/etc/ctdb/public_addresses; ctdb event script enable legacy 50.samba`);
    return node;
  }

  node(name) {
    return this.nodes.find((node) => node.name === name);
  }

  async destroy(node) {
    this.nodes = this.nodes.filter((one) => one !== node);
    await node.destroy();
  }

  async destroyAll() {
    await Promise.all(
      [this.admin, ...this.nodes, ...this.#spares.values()].map((machine) => machine.destroy()),
    );
  }

  /** @param list the nodes, in place of those that the command has */
  init(command, list) {
    this.#directory = /--out (\S+)/.exec(command)?.[1];
    return this.admin.run(list === undefined ? command : command.replace(/ \w+=.*/, ` ${list.join(' ')}`));
  }

  /** Runs a command on a node, with its own bundle. */
  runOn(node, command) {
    if (command.includes('.bundle'))
      node.receive(join(this.admin.root, 'root', this.#directory, `${node.name}.bundle`));
    return node.run(command.replace(/\w+\.bundle/, `${node.name}.bundle`));
  }

  async start(nodes = this.nodes) {
    for (const node of nodes) await this.runOn(node, 'ctdb_etcd_lock join fs1.bundle');
    await Promise.all(nodes.map((node) => node.run('systemctl enable --now ctdb')));
    await this.untilHealthy();
  }

  /** The steps of "Start over". */
  async startOver(recipe) {
    await this.init(pageBlock(`sh ${recipe}`));
    await Promise.all(this.nodes.map((node) => node.run('systemctl stop ctdb')));
    await Promise.all(this.nodes.map((node) => node.run(pageBlock('sh reset'))));
    await this.start();
  }

  /**
   * Runs each line of a recipe where its comment says.
   * @param subject the new or retired node; undefined for a dead one
   */
  async follow(recipe, subject, list) {
    const others = this.nodes.filter((node) => node !== subject);
    const places = {
      'the new node': [subject],
      'the retired node': subject === undefined ? [] : [subject],
      'the other nodes': others,
      'one other node': others.slice(0, 1),
    };
    const [init, ...lines] = pageBlock(`sh ${recipe}`).trim().split('\n');
    await this.init(init.replace('--out files', `--out ${this.#directory}`), list);
    for (const [command, place] of lines.map((line) => line.split(/ +# on /)))
      for (const node of places[place]) await this.runOn(node, command);
    if (recipe === 'retire' && subject !== undefined) await this.destroy(subject);
    await this.untilHealthy();
  }

  async untilHealthy() {
    const isHealthy = 'ctdb -T 5 nodestatus; ctdb -T 5 status | grep NORMAL; ctdb_etcd_lock status';
    await Promise.all(this.nodes.map((node) => node.until(isHealthy)));
  }

  /** What has to stay through a change, and the members that vote. */
  async state(node = this.nodes.at(-1)) {
    const { holder } = JSON.parse(await node.until('ctdb_etcd_lock status --json'));
    const fields = await node.until('. /etc/ctdb-etcd/etcdctl.sh; etcdctl member list -w fields');
    const members = [...fields.matchAll(/"Name" : "(.*)"[^]*?"IsLearner" : (\w+)/g)];
    return {
      clusterId: /"ClusterID" : (\d+)/.exec(fields)[1],
      holder: holder.host,
      lockRevision: holder.create_revision,
      members: members.map(([, name, isLearner]) => (isLearner === 'true' ? 'learner' : name)).sort(),
    };
  }
}

const listOf = (count, ...retired) =>
  Array.from({ length: count }, (_, index) => `fs${index + 1}`).map(
    (name, index) => `${name}=10.0.0.${index + 1}${retired.includes(name) ? ',retired' : ''}`,
  );
const namesOf = ({ nodes }) => nodes.map(({ name }) => name).sort();

async function setUp(site, count) {
  const list = listOf(count);
  for (const index of list.keys()) await site.install(index + 1);
  await site.init(`ctdb_etcd_lock init --name FILES --out files ${list.join(' ')}`);
  await site.start();
}

/** Follows a recipe. Afterwards every node is a member, and the lock has moved only if its node has gone. */
async function change(t, site, recipe, subject, list) {
  const [old, startMs] = [await site.state(site.nodes[0]), performance.now()];
  await site.follow(recipe, subject, list);
  const now = await site.state();
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
  t.diagnostic(`${recipe}: ${seconds} s to ${JSON.stringify(now)}`);
  const lock = site.node(old.holder) === undefined ? now : old;
  assert.deepEqual(now, { ...lock, clusterId: old.clusterId, members: namesOf(site) });
}

// So that a mount below a machine's root appears in the running machine.
before(() => runChecked('mount', ['--make-shared', '/run']));

describe('while a client writes', () => {
  let site;
  const acknowledged = () => {
    const path = join(site.admin.root, 'root/acknowledged');
    const lines = existsSync(path) ? (readFileSync(path, 'utf8').match(/^\d+ \d+\n/gm) ?? []) : [];
    return lines.map((line) => line.split(' ').map(Number));
  };

  /** Runs `action` between two records of the client, and tells of its longest pause. */
  async function whileWriting(t, action) {
    const next = async () => {
      const count = acknowledged().length;
      await waitFor('the client writes', () => acknowledged().length > count, {
        withinMs: 120_000,
        everyMs: 200,
      });
      return count;
    };
    const first = await next();
    await action();
    await next();
    const times = acknowledged()
      .slice(first)
      .map(([, atMs]) => atMs);
    const pauseMs = Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]));
    t.diagnostic(`${times.length} records, at most ${(pauseMs / 1_000).toFixed(1)} s apart`);
  }

  before(async () => {
    site = await Site.create('trixie', 5, await temporaryDirectory('storage'));
    await setUp(site, 1);
    await site.nodes[0].run("printf 'secret\\nsecret\\n' | smbpasswd -s -a alice");
    writeFileSync(join(site.admin.root, 'root/writer'), WRITER);
    await site.admin.run('systemd-run --unit writer bash /root/writer');
  });
  after(() => site.destroyAll());

  test('one member grows to three and to five, with the lock kept', async (t) => {
    for (const count of [2, 3, 4, 5]) {
      const node = await site.install(count);
      await whileWriting(t, () => change(t, site, 'grow', node, listOf(count)));
    }
  });

  test('the only member that the holder knows is not removed under it', async () => {
    const old = await site.state();
    await site.init(`ctdb_etcd_lock init --out files ${listOf(5, 'fs1').join(' ')}`);
    await assert.rejects(site.runOn(site.node('fs2'), 'ctdb_etcd_lock join fs2.bundle'), /\[join-holder\]/);
    assert.deepEqual(await site.state(), old);
  });

  test('the leader is retired alive, with one handover', (t) =>
    whileWriting(t, () => change(t, site, 'retire', site.node('fs1'), listOf(5, 'fs1'))));

  test('a dead node is retired, with the lock kept', (t) =>
    whileWriting(t, async () => {
      const old = await site.state();
      const dead = site.nodes.findLast(({ name }) => name !== old.holder);
      await site.destroy(dead);
      await site.nodes[0].until(`ctdb status | grep '${dead.address} .*DISCONNECTED'`);
      await site.untilHealthy();
      await change(t, site, 'retire', undefined, listOf(5, 'fs1', dead.name));
      assert.equal((await site.state()).lockRevision, old.lockRevision);
      for (const node of site.nodes) await node.until('ctdb nodestatus all; ctdb_etcd_lock check', 60_000);
    }));

  test('no record is lost', async (t) => {
    await site.admin.until('touch stop; ! systemctl is-active writer');
    for (const [number] of acknowledged())
      assert.equal(readFileSync(join(site.storage, String(number)), 'utf8'), `${number}\n`);
    t.diagnostic(`${acknowledged().length} records`);
  });
});

describe('a hardware refresh', () => {
  let site;
  before(async () => setUp((site = await Site.create('bookworm', 6)), 3));
  after(() => site.destroyAll());

  test("all three machines are exchanged, and CTDB's records stay", async (t) => {
    await site.nodes[0].run('ctdb attach life.tdb persistent; ctdb pstore life.tdb key kept');
    await change(t, site, 'grow', await site.install(4));
    await change(t, site, 'retire', site.node('fs1'));
    for (const [count, ...retired] of [
      [5, 'fs1'],
      [6, 'fs1', 'fs2'],
    ]) {
      await change(t, site, 'grow', await site.install(count), listOf(count, ...retired));
      const old = `fs${count - 3}`;
      await change(t, site, 'retire', site.node(old), listOf(count, ...retired, old));
    }
    for (const [index, node] of site.nodes.entries()) {
      assert.equal(await node.run('ctdb pnn'), `${index + 3}\n`);
      assert.match(await node.run('ctdb pfetch life.tdb key'), /^kept/);
      await node.until('ctdb nodestatus all; ctdb_etcd_lock check', 60_000);
    }
  });
});

describe('after a disaster', () => {
  let site;
  before(async () => setUp((site = await Site.create('trixie', 3)), 3));
  after(() => site.destroyAll());

  test('a lone survivor serves, and grows to three again with the lock kept', async (t) => {
    for (const name of ['fs2', 'fs3']) await site.destroy(site.node(name));
    await site.nodes[0].until('! ctdb_etcd_lock status');
    const startMs = performance.now();
    await site.startOver('survivor');
    t.diagnostic(`from init to healthy: ${((performance.now() - startMs) / 1_000).toFixed(0)} s`);
    await change(t, site, 'grow', await site.install(2), listOf(3).with(2, 'fs3=10.0.0.3,ctdb-only'));
    await change(t, site, 'grow', await site.install(3), listOf(3));
    for (const node of site.nodes) await node.until('ctdb nodestatus all; ctdb_etcd_lock check', 60_000);
  });

  test("a stolen node's certificate can write to etcd, until the cluster has a new CA", async () => {
    const stolen = site.node('fs3');
    await stolen.run('systemctl disable --now ctdb ctdb-etcd');
    const write = '. /etc/ctdb-etcd/etcdctl.sh; etcdctl --insecure-skip-tls-verify put x y';
    await stolen.until(write);
    site.nodes = site.nodes.filter((node) => node !== stolen);
    try {
      await site.startOver('new-ca');
      await site.nodes[0].run(`${write}; ctdb nodestatus all`);
      await assert.rejects(stolen.run(write));
    } finally {
      await stolen.destroy();
    }
  });
});
