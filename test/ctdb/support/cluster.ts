import { existsSync } from 'node:fs';
import { copyFile, cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { removeTemporaryDirectory, temporaryDirectory } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';
import { nextSubnet } from './hub.ts';
import { BANNED, LONG_BAN } from './log.ts';
import { CtdbNode, OUR_BINARY } from './node.ts';

/** Where every node has the helper. */
export const HELPER = '/usr/libexec/ctdb/ctdb_etcd_lock';

/** Where the lock of every cluster of these tests is, by the name in its smb.conf. */
export const LOCK_DIRECTORY = '/_locks/_ctdb/FSCLUSTER/';

let cables = 0;

/** A real CTDB cluster; its nodes end with this process, whatever happens to that. */
export class CtdbCluster {
  nodes;
  etcd;
  /** The directory that all nodes see as /shared. */
  shared;
  /** Only with `files`: the addresses that CTDB moves, and two machines that are none of its nodes. */
  publicAddresses;
  clientMachine;
  witnessMachine;
  /** Only if the share is not `data` in `shared`: `put` copies files from there into the share, and `get` back. */
  storage;
  #storageMachine;
  #stranger;
  #directory;

  constructor(nodes, etcd, directory, files = {}) {
    this.nodes = nodes;
    this.etcd = etcd;
    this.shared = join(directory, 'shared');
    this.publicAddresses = files.publicAddresses;
    this.clientMachine = files.clientMachine;
    this.witnessMachine = files.witnessMachine;
    this.#directory = directory;
  }

  /** Boots the nodes, without CTDB. With `files`, CTDB will run smbd on them, and give each `addressesPerNode` public addresses. */
  static async boot(options = {}) {
    const { release = 'bookworm', lock = 'ours', etcd, settings = {}, addressesPerNode = 1 } = options;
    const directory = await temporaryDirectory('ctdb');
    const shared = join(directory, 'shared');
    await mkdir(join(shared, 'data'), { recursive: true });
    const subnet = nextSubnet();
    const addresses = Array.from({ length: options.nodes ?? 3 }, (_, pnn) => `${subnet}.${pnn + 1}`);
    const publicAddresses = options.files
      ? Array.from({ length: addresses.length * addressesPerNode }, (_, index) => `${subnet}.${index + 101}`)
      : undefined;
    const clientAddress = `${subnet}.100`;
    const lockOf = options.lockOf ?? (() => lock);
    const binaryOf = (pnn) => options.binaryOf?.(pnn) ?? OUR_BINARY;
    // Copies, so that a build in the meantime does not change what runs here.
    const copies = new Map();
    for (const pnn of addresses.keys()) {
      if (lockOf(pnn) !== 'ours' || copies.has(binaryOf(pnn))) continue;
      copies.set(binaryOf(pnn), join(directory, `helper${pnn}`));
      await copyFile(binaryOf(pnn), copies.get(binaryOf(pnn)));
    }
    const config = (pnn) => (etcd === undefined ? undefined : configFor(lockOf(pnn), etcd, settings));
    if (options.configFile !== undefined) await writeFile(join(shared, options.configFile), config(0) ?? '');
    const etcdLock = ['!' + HELPER, options.lockArguments ?? ''].join(' ').trim();
    const boot = async (pnn, plan) => {
      const own = join(directory, `node${pnn}`);
      await mkdir(own);
      cables += 1;
      return CtdbNode.boot({ release, pnn, directory: own, shared, cable: `node${cables}`, ...plan });
    };
    const nodes = await Promise.all(
      addresses.map((_, pnn) =>
        boot(pnn, {
          addresses,
          publicAddresses,
          clientAddress,
          root: options.root,
          tunables: options.tunables,
          leaderTimeoutS: options.leaderTimeoutS,
          clusterLock: options.lockStringOf?.(pnn) ?? (lock === 'fcntl' ? '/shared/lock' : etcdLock),
          etcdConfig: options.configFile === undefined ? config(pnn) : undefined,
          binary: lockOf(pnn) === 'ours' ? copies.get(binaryOf(pnn)) : undefined,
        }),
      ),
    );
    if (!options.files) return new CtdbCluster(nodes, etcd, directory);
    const machines = { release: 'bookworm', addresses: [...addresses, clientAddress, `${subnet}.99`] };
    const clientMachine = await boot(nodes.length, machines);
    const witnessMachine = await boot(nodes.length + 1, machines);
    return new CtdbCluster(nodes, etcd, directory, { publicAddresses, clientMachine, witnessMachine });
  }

  /** Boots the nodes, calls `prepare` with the cluster, starts CTDB on all nodes, and resolves when all are OK. */
  static async start(options = {}) {
    const cluster = await CtdbCluster.boot(options);
    try {
      await options.prepare?.(cluster);
      if (options.files) await cluster.#startOneAhead();
      else await Promise.all(cluster.nodes.map((node) => node.startCtdb()));
      await cluster.allOk();
    } catch (error) {
      const logs = cluster.nodes.map((node) =>
        node.log.lines.slice(-20).map(({ program, text }) => `node ${node.pnn} ${program}: ${text}`),
      );
      await cluster.stop();
      throw new Error(`The cluster did not start; the end of its logs:\n${logs.flat().join('\n')}`, {
        cause: error,
      });
    }
    return cluster;
  }

  /** Of two smbd that are the first of a cluster, each can take the other for another release, and end. */
  async #startOneAhead() {
    const [first, ...others] = this.nodes;
    await first.startCtdb();
    // Its leader timeout has to come first. That of a stopped node elects nobody, and makes all timers begin again.
    await waitFor('the recovery daemon runs', () => first.recoverd(), { withinMs: 60_000, everyMs: 100 });
    // They run meanwhile, because a node that starts alone would wait.
    await Promise.all(others.map(startStopped));
    await this.allOk([first]);
    await Promise.all(others.map((node) => node.ctdb('continue')));
  }

  /** Boots a machine, without CTDB, whose list of nodes has the cluster's and itself. The cluster's own list lacks it. */
  async bootStranger() {
    const { plan } = this.node(0);
    const directory = join(this.#directory, 'stranger');
    await mkdir(directory);
    const addresses = [...plan.addresses, plan.addresses[0].replace(/\d+$/, '50')];
    const cable = `node${(cables += 1)}`;
    this.#stranger = await CtdbNode.boot({ ...plan, pnn: this.nodes.length, addresses, directory, cable });
    return this.#stranger;
  }

  /** Boots a machine with the nodes' root, for the servers of a file system. */
  async bootStorageMachine() {
    const {
      root,
      shared,
      addresses: [first],
    } = this.node(0).plan;
    const directory = join(this.#directory, 'storage');
    await mkdir(directory);
    const plan = { root, shared, directory, pnn: 0, addresses: [first.replace(/\d+$/, '98')] };
    this.#storageMachine = await CtdbNode.boot({ ...plan, cable: `node${(cables += 1)}` });
    return this.#storageMachine;
  }

  node(pnn) {
    const node = this.nodes[pnn];
    if (node === undefined) throw new Error(`The cluster has no node ${pnn}`);
    return node;
  }

  /** Every node but those. */
  others(...without) {
    return this.nodes.filter((node) => !without.includes(node));
  }

  /** What a node says; undefined when it does not say. */
  async status(node) {
    const { status, stdout } = await node.run('/usr/bin/ctdb', ['-T', '5', 'status'], 8_000);
    if (status !== 0) return undefined;
    const leader = /^(?:Leader|Recovery master):(\d+)$/m.exec(stdout)?.[1];
    return {
      flags: [...stdout.matchAll(/^pnn:\d+ \S+ +(\S+)/gm)].map(([, flags]) => flags ?? ''),
      recovering: !stdout.includes('Recovery mode:NORMAL'),
      leader: leader === undefined ? undefined : Number(leader),
    };
  }

  /**
   * Resolves to the leader once `nodes` agree on one, are out of recovery and find each other OK; all unless said
   * otherwise. With `unban`, it lifts CTDB's bans of 300 s as an administrator would: a leader that loses the lock while it waits for the answer of a
   * node that is cut off, bans itself for 300 s ("Cluster lock not held - abort recovery, ban node").
   */
  async allOk(nodes = this.nodes, { unban = false, ...options } = {}) {
    let said = [];
    const agree = async () => {
      said = await Promise.all(nodes.map((node) => this.status(node)));
      const banned = nodes.filter(
        ({ pnn, log }, index) =>
          said[index]?.flags[pnn]?.includes('BANNED') && LONG_BAN.test(log.grep(BANNED).at(-1)?.text),
      );
      if (unban) await Promise.all(banned.map((node) => node.run('/usr/bin/ctdb', ['unban'])));
      const leader = said[0]?.leader;
      const isOk = said.every(
        (one) =>
          one !== undefined &&
          !one.recovering &&
          one.leader === leader &&
          nodes.every(({ pnn }) => one.flags[pnn] === 'OK'),
      );
      return isOk ? nodes.find(({ pnn }) => pnn === leader) : undefined;
    };
    const what = `nodes ${nodes.map(({ pnn }) => pnn).join(', ')} are OK`;
    try {
      return await waitFor(what, agree, { withinMs: 120_000, everyMs: 500, ...options });
    } catch (error) {
      throw new Error(`It did not come true that ${what}; last they said ${JSON.stringify(said)}`, {
        cause: error,
      });
    }
  }

  /** Pulls the plug on all nodes and removes their files. CTDB_LOGS names a directory in which their logs are kept. */
  async stop() {
    const machines = [
      ...this.nodes,
      this.clientMachine,
      this.witnessMachine,
      this.#storageMachine,
      this.#stranger,
    ];
    await Promise.all(machines.map((machine) => machine?.powerOff()));
    if (process.env['CTDB_LOGS']) await this.keepLogs();
    removeTemporaryDirectory(this.#directory);
  }

  /** Copies the logs of CTDB and etcd into a directory, and resolves to a pattern of their names. */
  async keepLogs(directory = process.env['CTDB_LOGS'] ?? join(tmpdir(), 'ctdb-scenes')) {
    const nameOf = (part) => join(directory, `${basename(this.#directory)}-${part}.log`);
    const logs = [
      ...this.nodes.concat(this.#stranger ?? []).map(({ pnn, log }) => [`node${pnn}`, log.file]),
      ...(this.etcd?.members ?? []).map(({ logFile }, index) => [`etcd${index}`, logFile]),
    ];
    for (const [part, file] of logs) if (existsSync(file)) await cp(file, nameOf(part));
    return nameOf('*');
  }

  async [Symbol.asyncDispose]() {
    await this.stop();
  }
}

/** Starts ctdbd as after `ctdb stop`, this once. */
async function startStopped(node) {
  const path = join(node.plan.directory, 'etc/ctdb.conf');
  const text = await readFile(path, 'utf8');
  await writeFile(path, `${text}\n[legacy]\n  start as stopped = true\n`);
  await node.startCtdb();
  await writeFile(path, text);
}

function configFor(lock, etcd, settings) {
  // The helper in Python knows one host only.
  const [first] = etcd.members;
  const where =
    lock === 'python' && first !== undefined
      ? { host: first.address, port: first.clientPort }
      : { hosts: etcd.hosts };
  return Object.entries({ ...where, ...settings })
    .map(([key, value]) => `${key} = ${value}\n`)
    .join('');
}
