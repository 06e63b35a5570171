import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { built, DEB } from '../package/built.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { firstLoggedAtMs, Machine } from './machine.ts';

export const PUBLIC_ADDRESS = '10.0.0.100';
const SMB_CONF =
  '[global]\nclustering = yes\nnetbios name = FILES\n[files]\npath = /srv/files\nread only = no\n';

/**
 * Runs a block of the manual in a login shell of root, and types `answers` at its prompts. The block has to succeed,
 * unless it ends with a `check` that only finds the machine slow.
 */
export async function typeIn(machine, block, answers = []) {
  const { status, output } = await machine.try(
    `export HOME=/root\n{\n${block}} <<'TYPED'\n${answers.join('\n')}\nTYPED`,
  );
  const ids = output.match(/(?<=\[)[a-z]+-[a-z\d-]+(?=\])/g);
  const isOnlySlow = status === 1 && ids?.every((id) => SLOWNESS_IDS.includes(id));
  assert.ok(status === 0 || isOnlySlow, `${machine.name}: ${block}\n${output}`);
  return output;
}

/** Step 2 of the first share, after which each of the machines reaches all of them with ssh. */
export async function exchangeKeys(machines) {
  const addresses = machines.map(({ address }) => address).join(' ');
  const block = pageBlock('sh share-ssh').replace('10.0.0.1 10.0.0.2 10.0.0.3', addresses);
  // One after the other, because sshd drops connections when too many begin at once.
  for (const machine of machines) await typeIn(machine, block);
  const keys = await Promise.all(machines.map((machine) => machine.run('cat .ssh/id_ed25519.pub')));
  for (const machine of machines) await machine.run(`echo '${keys.join('')}' >>.ssh/authorized_keys`);
}

/** Before CTDB starts: the LAN is a /22, and the public addresses, one for each of three nodes, have a /24. */
export const sendFromPublicAddresses = (node) =>
  node.run(`ip address add ${node.address}/22 dev eth0; ip address delete ${node.address}/24 dev eth0
    printf '%s/24 eth0\\n' ${PUBLIC_ADDRESS} 10.0.0.101 10.0.0.102 >/etc/ctdb/public_addresses`);

/** Waits until the node sends to the LAN from a public address, and resolves to it. */
export const sourceOf = async (node) =>
  (await node.until("ip route get 10.0.0.50 | grep -oP 'src \\K10\\.0\\.0\\.10\\d'")).trim();

/** How long systemd took to stop and start the node's member, the first time since then. */
export async function memberRestartMs(node, sinceMs) {
  const stoppingMs = await firstLoggedAtMs([node], /^Stopping ctdb-etcd\.service/, sinceMs);
  return (await firstLoggedAtMs([node], /^Started ctdb-etcd\.service/, stoppingMs)) - stoppingMs;
}

/** A cluster, and the machine of its administrator, where `init` runs. */
export class Site {
  nodes = [];
  /** Machines with the packages that have not joined, by their numbers. */
  #spares = new Map();
  #release;
  #deb;
  #directory;

  /**
   * @param count so many machines are installed at once
   * @param storage with it, the nodes run smbd, and this directory stands in for the cluster file system
   * @param deb the package that the machines get
   */
  static async create(release, count, storage, deb = process.env.DEB ?? built(DEB)) {
    const site = Object.assign(new Site(), { storage });
    site.#release = release;
    site.#deb = deb;
    [site.admin] = await Promise.all([
      site.#makeMachine('admin', 50, storage === undefined ? '' : 'smbclient'),
      ...listOf(count).map(async (_, index) => site.#spares.set(index + 1, await site.#makeNode(index + 1))),
    ]);
    return site;
  }

  async #makeMachine(name, number, packages) {
    const machine = await Machine.create(this.#release, name, `10.0.0.${number}`);
    machine.receive(this.#deb);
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
    const samba = this.storage === undefined ? '' : 'samba ethtool iptables openssh-server rsync';
    const node = await this.#makeMachine(`fs${number}`, number, `etcd-server etcd-client ${samba}`);
    if (this.storage === undefined) return node;
    await node.bind(this.storage, '/srv/files');
    await node.run(`systemctl disable --now smbd nmbd\n${pageBlock('sh share-unit')}`);
    return node;
  }

  /** Samba on one of the first nodes, as in the first share. */
  async configure(node) {
    writeFileSync(join(node.root, 'etc/samba/smb.conf'), SMB_CONF);
    await node.run(`useradd --uid 2000 alice; chown alice /srv/files
      echo ${PUBLIC_ADDRESS}/24 eth0 >/etc/ctdb/public_addresses; ctdb event script enable legacy 50.samba`);
  }

  /** A later node, which gets Samba's files by "Prepare a new machine". */
  async prepare(number) {
    const others = [...this.nodes];
    const node = await this.install(number);
    // The address can be that of a dead machine, which the ARP caches still have.
    for (const other of others)
      await other.until(`ip neighbor flush to ${node.address}; ssh-keyscan ${node.address}`);
    await exchangeKeys(this.nodes);
    await typeIn(others.at(-1), pageBlock('sh new-machine').replaceAll('10.0.0.4', node.address));
    return node;
  }

  /** Runs a block of the page that has `onnode` on each of the nodes, until it succeeds. */
  async fromEach(block, nodes = this.nodes) {
    for (const node of nodes) await node.until(`export HOME=/root\n${pageBlock(`sh ${block}`)}`);
  }

  /** The node offers the public address, and the client writes a file through its smbd. */
  async writeThrough(node) {
    await node.until(`ctdb ip | grep -F ${PUBLIC_ADDRESS}`);
    const text = `through ${node.name} at ${Date.now()}`;
    await this.admin.until(`echo ${text} >through; ip neighbor flush to ${node.address}
      timeout 10 smbclient //${node.address}/files -U alice%secret -c 'put through'`);
    assert.equal(readFileSync(join(this.storage, 'through'), 'utf8'), `${text}\n`);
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
    if (!command.includes('.bundle')) return node.run(command);
    const directory = join(this.admin.root, 'root', this.#directory);
    const { nodes } = JSON.parse(readFileSync(join(directory, 'cluster.json'), 'utf8'));
    const [name] = nodes
      .split(' ')
      .map((entry) => entry.split(/[=,]/))
      .find(([, address]) => address === node.address);
    node.receive(join(directory, `${name}.bundle`));
    return node.run(command.replace(/\w+\.bundle/, `${name}.bundle`));
  }

  async start(nodes = this.nodes) {
    for (const node of nodes) await this.runOn(node, 'ctdb_etcd_lock join fs1.bundle');
    await Promise.all(nodes.map((node) => node.run('systemctl enable --now ctdb')));
    await this.untilHealthy();
  }

  /**
   * The steps of "Start over".
   * @param survivor a node that has kept its disk
   */
  async startOver(init, survivor = this.nodes[0]) {
    await this.init(init);
    await Promise.all(this.nodes.map((node) => node.run('systemctl stop ctdb')));
    for (const node of this.nodes)
      if (existsSync(join(node.root, 'var/lib/ctdb-etcd'))) await node.run(pageBlock('sh reset'));
    for (const node of this.nodes) await this.runOn(node, 'ctdb_etcd_lock join fs1.bundle');
    await survivor.run('systemctl enable --now ctdb');
    await survivor.until('ctdb nodestatus');
    await Promise.all(this.nodes.map((node) => node.run('systemctl enable --now ctdb')));
    await this.untilHealthy();
  }

  /**
   * Runs each line of a recipe where its comment says. Resolves to the state at the end, or before a last `handover`.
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
    const handover = lines.at(-1).includes(' handover ') ? lines.pop() : undefined;
    await this.init(init.replace('--out cluster-keys', `--out ${this.#directory}`), list);
    for (const [command, place] of lines.map((line) => line.split(/ +# on /)))
      for (const node of places[place])
        await (command === 'ctdb reloadnodes' ? node.until(command) : this.runOn(node, command));
    if (recipe === 'retire' && subject !== undefined) await this.destroy(subject);
    await this.untilHealthy();
    const state = await this.state();
    if (handover !== undefined) {
      await others[0].run(handover);
      await this.untilHealthy();
    }
    return state;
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

export const listOf = (count, ...retired) =>
  Array.from({ length: count }, (_, index) => `fs${index + 1}`).map(
    (name, index) => `${name}=10.0.0.${index + 1}${retired.includes(name) ? ',retired' : ''}`,
  );

/** @param change what else happens to each node before it joins */
export async function setUp(site, list, change) {
  for (const index of list.keys()) await site.configure(await site.install(index + 1));
  for (const node of site.nodes) await change?.(node);
  await exchangeKeys(site.nodes);
  await site.init(`ctdb_etcd_lock init --name FILES --out cluster-keys ${list.join(' ')}`);
  await site.start();
  await site.nodes[0].run("printf 'secret\\nsecret\\n' | smbpasswd -s -a alice");
}
