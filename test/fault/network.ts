import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { run, runChecked } from '../support/processes.ts';

// All namespaces are `cel<pid of the run>w<number>-<host>`, so that runs do not meet and those of dead runs are known.
const PREFIX = 'cel';
const NAMESPACE = /^cel(\d+)w\d+-/;

// RFC 2544 sets 198.18.0.0/15 aside for benchmarks: nobody routes it. Each network takes 32 addresses of it.
const SUBNETS = 4096;

let networks = 0;

/**
 * Hosts that are network namespaces, on one bridge in a namespace of its own. The test process reaches them all by an
 * interface that no fault touches. Packets are dropped where they arrive, so that the sender never learns of it.
 */
export class Network {
  prefix;
  #hosts;
  #subnet;
  #inbound = new Map();
  #cleanUp;

  constructor(prefix, subnet, hosts) {
    this.prefix = prefix;
    this.#subnet = subnet;
    this.#hosts = hosts;
    for (const host of hosts)
      this.#inbound.set(host, {
        cut: new Set(),
        refused: new Set(),
        loss: new Map(),
        restored: Promise.resolve(),
      });
    this.#cleanUp = () => {
      spawnSync('sh', ['-c', removal(this.#namespaces)]);
    };
    process.once('exit', this.#cleanUp);
  }

  static async make(hosts) {
    networks += 1;
    const prefix = `${PREFIX}${process.pid}w${networks}`;
    const network = new Network(prefix, await freeSubnet(), hosts);
    try {
      await runChecked('sh', ['-ec', network.#creation()]);
    } catch (error) {
      await network[Symbol.asyncDispose]();
      throw error;
    }
    return network;
  }

  /** The network namespace of a host. */
  namespace(host) {
    return `${this.prefix}-${host}`;
  }

  /** A command in front of another that puts it on a host; the process keeps its pid. */
  on(host) {
    return ['ip', 'netns', 'exec', this.namespace(host)];
  }

  /** Where the hosts reach the test process. */
  get driverAddress() {
    return addressIn(this.#subnet, 1);
  }

  address(host) {
    const index = this.#hosts.indexOf(host);
    if (index === -1) throw new Error(`No host ${host} in network ${this.prefix}`);
    return addressIn(this.#subnet, 2 + index);
  }

  /** Drops all that `from` sends to `to`; for both ways, cut both. */
  async cut(from, to) {
    await this.#change(from, to, (inbound, source) => inbound.cut.add(source));
  }

  /** Resets the TCP connections from `from` to `to`, and refuses new ones, as a firewall that rejects does. */
  async refuse(from, to) {
    await this.#change(from, to, (inbound, source) => inbound.refused.add(source));
  }

  async cutBoth(some, others) {
    await Promise.all([this.cut(some, others), this.cut(others, some)]);
  }

  /** Lets what `from` sends to `to` through again. */
  async mend(from, to) {
    await this.#change(from, to, (inbound, source) => {
      inbound.cut.delete(source);
      inbound.refused.delete(source);
    });
  }

  async mendBoth(some, others) {
    await Promise.all([this.mend(some, others), this.mend(others, some)]);
  }

  /** Loses this share of the packets from `from` to `to`; 0 ends it. */
  async lose(share, from, to) {
    await this.#change(from, to, (inbound, source) => inbound.loss.set(source, share));
  }

  /** True when packets from `from` reach `to`, apart from those lost at random. */
  reaches(from, to) {
    const inbound = this.#inbound.get(to);
    return inbound?.cut.has(from) !== true && inbound?.refused.has(from) !== true;
  }

  /** The names of the two ends of a host's cable, both in the bridge's namespace, for a relay; and of that namespace. */
  cable(host) {
    return { namespace: this.namespace('switch'), port: `p-${host}` };
  }

  async [Symbol.asyncDispose]() {
    process.removeListener('exit', this.#cleanUp);
    await run('sh', ['-c', removal(this.#namespaces)]);
  }

  get #namespaces() {
    return ['switch', ...this.#hosts].map((host) => this.namespace(host));
  }

  async #change(from, to, apply) {
    await Promise.all(
      to.map(async (target) => {
        const inbound = this.#inbound.get(target);
        if (inbound === undefined) throw new Error(`No host ${target} in network ${this.prefix}`);
        for (const source of from) if (source !== target) apply(inbound, source);
        const rules = [
          ...[...inbound.cut].map((source) => `-A INPUT -s ${this.address(source)} -j DROP`),
          ...[...inbound.refused].map(
            (source) => `-A INPUT -s ${this.address(source)} -p tcp -j REJECT --reject-with tcp-reset`,
          ),
          ...[...inbound.loss]
            .filter(([, share]) => share > 0)
            .map(
              ([source, share]) =>
                `-A INPUT -s ${this.address(source)} -m statistic --mode random --probability ${share} -j DROP`,
            ),
        ];
        const table = ['*filter', ':INPUT ACCEPT', ...rules, 'COMMIT', ''].join('\n');
        const load = `printf '%s' "$1" | exec ip netns exec "$2" iptables-restore -w`;
        const restore = () => runChecked('sh', ['-c', load, 'sh', table, this.namespace(target)]);
        // In order: each table replaces the whole of the one before, so a late one would undo a newer change.
        inbound.restored = inbound.restored.then(restore, restore);
        await inbound.restored;
      }),
    );
  }

  #creation() {
    const { prefix } = this;
    const sw = this.namespace('switch');
    return [
      `ip netns add ${sw}`,
      `ip -n ${sw} link add bridge type bridge`,
      `ip -n ${sw} link set bridge up`,
      `ip link add ${prefix} type veth peer name p-driver netns ${sw}`,
      `ip addr add ${addressIn(this.#subnet, 1)}/27 dev ${prefix}`,
      `ip link set ${prefix} up`,
      `ip -n ${sw} link set p-driver master bridge up`,
      ...this.#hosts.flatMap((host) => {
        const ns = this.namespace(host);
        return [
          `ip netns add ${ns}`,
          `ip -n ${ns} link set lo up`,
          `ip -n ${sw} link add p-${host} type veth peer name eth0 netns ${ns}`,
          `ip -n ${sw} link set p-${host} master bridge up`,
          `ip -n ${ns} addr add ${this.address(host)}/27 dev eth0`,
          `ip -n ${ns} link set eth0 up`,
        ];
      }),
    ].join('\n');
  }
}

function addressIn(subnet, host) {
  const offset = subnet * 32 + host;
  return `198.${18 + (offset >> 16)}.${(offset >> 8) & 255}.${offset & 255}`;
}

/** One that no interface of ours uses; at random, because another run may be looking at the same moment. */
async function freeSubnet() {
  const used = await runChecked('ip', ['-o', '-4', 'addr']);
  for (;;) {
    const subnet = Math.floor(Math.random() * SUBNETS);
    if (!used.includes(` ${addressIn(subnet, 1)}/`)) return subnet;
  }
}

/** Deletes namespaces, with their interfaces, once nothing runs in them. */
function removal(namespaces) {
  return namespaces
    .map(
      (name) =>
        `[ ! -e /run/netns/${name} ] || { for pid in $(ip netns pids ${name}); do kill -KILL $pid; done; ip netns delete ${name}; }`,
    )
    .join('\n');
}

function isFaultRun(pid) {
  const file = `/proc/${pid}/cmdline`;
  return existsSync(file) && readFileSync(file, 'latin1').includes('fault');
}

/** The namespaces of this run, or with `dead` those of runs that are no more. */
export async function namespacesOf(whose) {
  const names = (await runChecked('ip', ['netns', 'list']))
    .split('\n')
    .map((line) => line.split(' ')[0] ?? '');
  return names.filter((name) => {
    const pid = NAMESPACE.exec(name)?.[1];
    if (pid === undefined) return false;
    return whose === 'us' ? pid === String(process.pid) : !isFaultRun(pid);
  });
}

/** Removes what runs left behind that were killed; resolves to the names of the namespaces. */
export async function removeStaleNamespaces() {
  const stale = await namespacesOf('dead');
  await run('sh', ['-c', removal(stale)]);
  return stale;
}
