import { EtcdCluster } from './etcd-cluster.ts';
import { HelperBase } from './helper-base.ts';
import { temporaryDirectory } from './processes.ts';
import { waitFor } from './wait.ts';

let benches = 0;

/** One lock on one cluster, with a `CTDB_BASE` directory of its own and a parent that runs helpers. */
export class LockBench extends HelperBase {
  cluster;
  name = `BENCH${(benches += 1)}`;
  #settings;
  #isAlone = false;

  /**
   * @param settings are put into the config file beside `hosts` and `netbios_name`, or instead of them
   * @param wrap a command in front of the parent, see `MutexParent.start`
   */
  static async make(cluster, settings = {}, wrap = []) {
    const bench = new LockBench(await temporaryDirectory('bench'), wrap);
    bench.cluster = cluster;
    bench.#settings = settings;
    await bench.configure();
    return bench;
  }

  /** `make` for benches whose helpers answer through `channel`. */
  static through(channel) {
    return async (...args) => Object.assign(await LockBench.make(...args), { channel });
  }

  /** The same on a cluster of its own: what tests need that run beside each other and look at all leases. */
  static async alone(settings = {}, wrap = [], options = {}) {
    const bench = await LockBench.make(await EtcdCluster.start(options), settings, wrap);
    bench.#isAlone = true;
    return bench;
  }

  /** The lock's directory in etcd, where `etcdctl lock` would put its keys too. */
  get directory() {
    return `/_locks/_ctdb/${this.name}/`;
  }

  /** Writes the config file anew, with `settings` over those of the bench. */
  configure(settings = {}) {
    const own = { hosts: this.cluster.hosts, netbios_name: this.name };
    return super.configure({ ...own, ...this.#settings, ...settings });
  }

  /** The lock's key, or undefined when nobody holds it; fails when there are two. */
  async key() {
    const [key, ...more] = await this.cluster.keys(this.directory);
    if (more.length > 0) throw new Error(`${this.directory} holds ${more.length + 1} keys`);
    return key && { key: key.key, value: JSON.parse(key.value), leaseHex: key.leaseHex };
  }

  /** What is left in etcd: the keys of this lock, and all leases of the cluster. Empty when nothing is. */
  async leftovers() {
    const [keys, leases] = await Promise.all([this.cluster.keys(this.directory), this.cluster.leases()]);
    return [...keys.map(({ key }) => `key ${key}`), ...leases.map((lease) => `lease ${lease}`)];
  }

  /** Resolves when the lease was seen to be renewed, by default the holder's: the server's remaining time went up. */
  async renewed(leaseHex, options = { withinMs: 15_000, everyMs: 100 }) {
    leaseHex ??= (await this.key())?.leaseHex ?? '';
    let before = Number.POSITIVE_INFINITY;
    await waitFor(
      `lease ${leaseHex} is renewed`,
      async () => {
        const { ttl } = await this.cluster.leaseTtl(leaseHex);
        if (ttl < 0) throw new Error(`Lease ${leaseHex} is gone`);
        const renewed = ttl > before;
        before = ttl;
        return renewed;
      },
      options,
    );
  }

  /** Ends the parent and its helpers, and forgets the lock in etcd. */
  async [Symbol.asyncDispose]() {
    await using ownCluster = this.#isAlone ? this.cluster : undefined;
    await super[Symbol.asyncDispose]();
    if (ownCluster !== undefined) return;
    for (const { key, leaseHex } of await this.cluster.keys(this.directory))
      await this.cluster.tryEtcdctl(leaseHex === '0' ? ['del', key] : ['lease', 'revoke', leaseHex]);
  }
}
