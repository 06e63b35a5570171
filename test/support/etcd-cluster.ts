import { createWriteStream, readFileSync, rmSync } from 'node:fs';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { dataParent } from './data-parent.ts';
import { metricsOf, sumOf } from './etcd-metrics.ts';
import { etcdProgram, etcdTakes, hasProgram, releaseOrDefault } from './etcd-programs.ts';
import { freePort } from './ports.ts';
import { removeTemporaryDirectory, run, runChecked, spawnTied, temporaryDirectory } from './processes.ts';
import { LANE } from './real-time.ts';
import { waitFor } from './wait.ts';

export { ETCD_RELEASES, etcdPackageVersion, etcdProgram } from './etcd-programs.ts';

// By itself etcdctl gives up a dial after 2 s, and a command after 5 s.
const ETCDCTL_PATIENCE = LANE === 'parallel' ? ['--dial-timeout=50s', '--command-timeout=50s'] : [];

/** One etcd process with a data directory of its own, which can be killed, frozen and started again. */
export class EtcdMember {
  /** Everything the member said, over all its starts. */
  logFile;
  #command;
  #process;

  constructor(fields) {
    this.name = fields.name;
    this.address = fields.address;
    [this.clientPort, this.peerPort, this.healthPort] = fields.ports;
    this.dataDirectory = join(fields.directory, fields.name);
    this.logFile = join(fields.directory, `${fields.name}.log`);
    this.#command = fields.command;
  }

  /** `address:port`, as in the helper's `hosts`. */
  get endpoint() {
    return `${this.address}:${this.clientPort}`;
  }

  /** The pid of the running member; throws when it does not run. */
  get pid() {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error(`etcd member ${this.name} does not run`);
    return pid;
  }

  /**
   * Starts the member, for the first time or again on its data and ports, and from then on with the program of `release`, if
   * that is given. It need not be healthy at once.
   */
  start(release) {
    if (this.#process !== undefined) throw new Error(`etcd member ${this.name} runs already`);
    if (release !== undefined) {
      const program = etcdProgram(release, 'etcd');
      this.#command = this.#command.map((word) => (word.endsWith('/etcd') ? program : word));
    }
    const [command, ...args] = this.#command;
    const child = spawnTied(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    const log = createWriteStream(this.logFile, { flags: 'a' });
    child.stdout?.pipe(log, { end: false });
    child.stderr?.pipe(log, { end: false });
    child.once('exit', () => {
      if (this.#process === child) this.#process = undefined;
    });
    this.#process = child;
  }

  /** Ends the member with a signal, SIGKILL unless said otherwise, and resolves when it is gone. */
  async stop(signal = 'SIGKILL') {
    const child = this.#process;
    if (child === undefined) return;
    const gone = once(child, 'exit');
    child.kill(signal);
    await gone;
  }

  /** SIGSTOP: connections stay open and are accepted by the kernel, and nothing is answered. */
  freeze() {
    process.kill(this.pid, 'SIGSTOP');
  }

  /** SIGCONT. */
  thaw() {
    process.kill(this.pid, 'SIGCONT');
  }

  /** True when the member itself says that it has a leader and can read. Needs no TLS and no login. */
  async isHealthy() {
    try {
      const answer = await fetch(`http://${this.address}:${this.healthPort}/health`, {
        signal: AbortSignal.timeout(2_000),
      });
      const body = await answer.json();
      return body.health === 'true';
    } catch {
      return false;
    }
  }

  /** Resolves when the member is healthy; rejects with the end of its log after `withinMs`. */
  async healthy(withinMs = 20_000) {
    try {
      await waitFor(`etcd member ${this.name} is healthy`, () => this.isHealthy(), { withinMs, everyMs: 50 });
    } catch (error) {
      const log = readFileSync(this.logFile, 'utf8').split('\n').slice(-15).join('\n');
      throw new Error(`etcd member ${this.name} did not become healthy; the end of its log:\n${log}`, {
        cause: error,
      });
    }
  }
}

/** A throw-away cluster on free local ports. It ends with the test process, whatever happens to that. */
export class EtcdCluster {
  members = [];
  #directory;
  #initialCluster;
  #tls;

  /**
   * Starts all members and resolves when every one of them is healthy.
   * @param options.release one of `ETCD_RELEASES`; by default `DEFAULT_RELEASE`
   * @param options.members how many; by default 1
   * @param options.tls `{ caFile, certFile, keyFile, clientCertAuth }` for the client ports; peers never use TLS. The
   *   certificate has to name every member's address
   * @param options.args more arguments for every member; `memberArgs(index)` gives those for one
   * @param options.address `(index)` gives a member's address; by default 127.0.0.1
   * @param options.wrap `(index)` gives a command that has to exec the member, such as `['ip', 'netns', 'exec', NAME]`
   * @param options.separate makes every member a cluster of its own. `named`: with different IDs. `unnamed`: with etcd's
   *   defaults, so all have the same cluster ID and member ID, and each needs its own network namespace
   * @param options.onDisk for measurements that include fsync. Otherwise the data is in memory, because the disk of a
   *   busy machine can stall for longer than a lease
   */
  static async start(options = {}) {
    const cluster = new EtcdCluster();
    await cluster.#begin(options);
    return cluster;
  }

  /** A cluster for all tests of the suite that is being declared; its members are there from the first test on. */
  static forSuite(options = {}) {
    const cluster = new EtcdCluster();
    before(async () => cluster.#begin(typeof options === 'function' ? await options() : options));
    after(() => cluster.stop());
    return cluster;
  }

  async #begin(options) {
    this.release = releaseOrDefault(options.release);
    this.#tls = options.tls;
    const directory = await temporaryDirectory('etcd', options.onDisk === true ? tmpdir() : dataParent());
    this.#directory = directory;
    const places = await Promise.all(
      Array.from({ length: options.members ?? 1 }, async (_, index) => {
        const address = options.address?.(index) ?? '127.0.0.1';
        // An address inside a network namespace cannot be tried from here. Its ports are free, because the namespace is new.
        const tryOn = address.startsWith('127.') ? address : '127.0.0.1';
        const ports = [await freePort(tryOn), await freePort(tryOn), await freePort(tryOn)];
        return { name: `member${index + 1}`, address, ports, directory };
      }),
    );
    this.#initialCluster = places
      .map(({ name, address, ports }) => `${name}=http://${address}:${ports[1]}`)
      .join(',');
    this.members = places.map(
      (place, index) => new EtcdMember({ ...place, command: this.#command(place, index, options) }),
    );
    try {
      for (const member of this.members) member.start();
      await Promise.all(this.members.map((member) => member.healthy()));
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  #command({ name, address, ports, directory }, index, options) {
    const clientUrl = `${options.tls === undefined ? 'http' : 'https'}://${address}:${ports[0]}`;
    const peerUrl = `http://${address}:${ports[1]}`;
    const isNamed = options.separate === 'named';
    return [
      ...(options.wrap?.(index) ?? []),
      etcdProgram(this.release, 'etcd'),
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-metrics-urls=http://${address}:${ports[2]}`,
      ...(options.separate === 'unnamed'
        ? []
        : [
            `--name=${name}`,
            `--listen-peer-urls=${peerUrl}`,
            `--initial-advertise-peer-urls=${peerUrl}`,
            `--initial-cluster=${isNamed ? `${name}=${peerUrl}` : this.#initialCluster}`,
            `--initial-cluster-token=${isNamed ? `${directory}-${name}` : directory}`,
          ]),
      ...(etcdTakes(this.release, '--logger') ? ['--logger=zap'] : []),
      // At etcd's default cost, each password check keeps a processor from the helpers. `args` can raise it again.
      '--bcrypt-cost=4',
      ...tlsArguments(options.tls),
      ...(options.args ?? []),
      ...(options.memberArgs?.(index) ?? []),
    ];
  }

  /** All members' `address:port`, comma separated, as in the helper's `hosts`. */
  get hosts() {
    return this.members.map((member) => member.endpoint).join(',');
  }

  member(index) {
    const member = this.members[index];
    if (member === undefined) throw new Error(`The cluster has no member ${index}`);
    return member;
  }

  /** Kills all members and removes their data. */
  async stop() {
    await Promise.all(this.members.map((member) => member.stop()));
    removeTemporaryDirectory(this.#directory);
  }

  async [Symbol.asyncDispose]() {
    await this.stop();
  }

  /** Saves the store into a file, as for a backup. */
  async saveSnapshot(file, options = {}) {
    await this.etcdctl(['snapshot', 'save', file], { ...options, endpoints: this.member(0).endpoint });
  }

  /**
   * Kills all members and puts the store of a backup in the place of their data, with the names, URLs and token that they
   * had, so that the cluster keeps its ID. The members are to be started after it.
   */
  async restoreSnapshot(file) {
    await Promise.all(this.members.map((member) => member.stop()));
    // 3.6 has moved it from etcdctl to etcdutl.
    const tool = hasProgram(this.release, 'etcdutl') ? 'etcdutl' : 'etcdctl';
    for (const { name, address, peerPort, dataDirectory } of this.members) {
      rmSync(dataDirectory, { recursive: true });
      const restore = [
        ...['snapshot', 'restore', file, `--name=${name}`, `--data-dir=${dataDirectory}`],
        ...[`--initial-cluster=${this.#initialCluster}`, `--initial-cluster-token=${this.#directory}`],
        `--initial-advertise-peer-urls=http://${address}:${peerPort}`,
      ];
      await runChecked(etcdProgram(this.release, tool), restore, {
        env: { ...process.env, ETCDCTL_API: '3' },
      });
    }
  }

  /**
   * The arguments by which `etcdctl` finds this cluster.
   * @param options.endpoints comma separated; by default all members
   * @param options.user `name:password`
   * @param options.certFile a client certificate, with `keyFile`
   */
  etcdctlArguments(options = {}) {
    const scheme = this.#tls === undefined ? '' : 'https://';
    const endpoints = (options.endpoints ?? this.hosts)
      .split(',')
      .map((endpoint) => `${scheme}${endpoint}`)
      .join(',');
    return [
      `--endpoints=${endpoints}`,
      ...(this.#tls === undefined ? [] : [`--cacert=${this.#tls.caFile}`]),
      ...(options.certFile === undefined ? [] : [`--cert=${options.certFile}`]),
      ...(options.keyFile === undefined ? [] : [`--key=${options.keyFile}`]),
      ...(options.user === undefined ? [] : [`--user=${options.user}`]),
    ];
  }

  /** Runs `etcdctl` to its end, whatever that is. */
  tryEtcdctl(args, options = {}) {
    return run(etcdProgram(this.release, 'etcdctl'), [...this.etcdctlArguments(options), ...args], {
      env: { ...process.env, ETCDCTL_API: '3' },
      ...(options.limitMs === undefined ? {} : { limitMs: options.limitMs }),
    });
  }

  /** Runs `etcdctl`, rejects unless it succeeds, and resolves to what it wrote on stdout. */
  async etcdctl(args, options = {}) {
    const { status, stdout, stderr } = await this.tryEtcdctl([...ETCDCTL_PATIENCE, ...args], options);
    if (status !== 0)
      throw new Error(`etcdctl ${args.join(' ')} ended with ${String(status)}: ${stderr.trim()}`);
    return stdout;
  }

  /** All keys that start with `prefix`, oldest first. `leaseHex` is '0' for a key without a lease. */
  async keys(prefix, options = {}) {
    const answer = parseJson(await this.etcdctl(['get', '--prefix', '--write-out=json', prefix], options));

    return (answer.kvs ?? [])
      .map((kv) => ({
        key: Buffer.from(kv.key, 'base64').toString(),
        value: Buffer.from(kv.value ?? '', 'base64').toString(),
        leaseHex: BigInt(kv.lease ?? 0).toString(16),
        createRevision: BigInt(kv.create_revision),
        modRevision: BigInt(kv.mod_revision),
      }))
      .sort((a, b) => Number(a.createRevision - b.createRevision));
  }

  /** The IDs of all leases, in lower-case hex without leading zeros. */
  async leases(options = {}) {
    const answer = parseJson(await this.etcdctl(['lease', 'list', '--write-out=json'], options));

    return (answer.leases ?? []).map(({ id }) => BigInt(id).toString(16));
  }

  /** Seconds left and granted of a lease, as the server says; `ttl` is -1 when there is no such lease. */
  async leaseTtl(leaseHex, options = {}) {
    const answer = parseJson(
      await this.etcdctl(['lease', 'timetolive', '--write-out=json', leaseHex], options),
    );
    return { ttl: Number(answer.ttl ?? 0), granted: Number(answer['granted-ttl'] ?? 0) };
  }

  /** In hex, as etcd's logs have it. */
  async clusterId(options = {}) {
    const answer = await this.etcdctl(['member', 'list', '--write-out=json'], options);
    // A uint64: more digits than a number of JSON holds.
    const id = /"cluster_id":(\d+)/.exec(answer)?.[1];
    if (id === undefined) throw new Error(`etcdctl names no cluster: ${answer}`);
    return BigInt(id).toString(16);
  }

  /** The index of the member that is raft leader, by what the members count. */
  async leaderIndex() {
    const pages = await Promise.all(this.members.map((member) => metricsOf(member).catch(() => '')));
    const index = pages.findIndex((page) => sumOf(page, 'etcd_server_is_leader') === 1);
    if (index < 0) throw new Error('No member says that it is leader');
    return index;
  }
}

function tlsArguments(tls) {
  if (tls === undefined) return [];
  return [
    `--cert-file=${tls.certFile}`,
    `--key-file=${tls.keyFile}`,
    // To etcd an authority alone means that clients must have a certificate, too.
    ...(tls.clientCertAuth === true ? [`--trusted-ca-file=${tls.caFile}`, '--client-cert-auth'] : []),
  ];
}

/** Parses etcdctl's JSON, in which IDs and revisions are numbers of 64 bits: those become strings. */
function parseJson(text) {
  return JSON.parse(text.replace(/([:[,])\s*(-?\d+)(?=[,}\]\s])/g, '$1"$2"'));
}
