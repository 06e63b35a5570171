import { mkdirSync, openSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { once } from 'node:events';
import { parseEnv } from 'node:util';
import { Cable, makeHub, removeHub } from '../ctdb/support/hub.ts';
import { CtdbNode } from '../ctdb/support/node.ts';
import { etcdProgram } from '../support/etcd-cluster.ts';
import { PLAIN_MEMBER, TLS_MEMBER } from '../support/existing-etcd.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { run, runChecked, spawnTied, temporaryDirectory } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { Root } from './root.ts';

const MEMBERS = [1, 2, 3];
const RELEASE = 'forky';
const SUBNET = '10.66.1';
/** The members of etcd, and the nodes of CTDB by their host names. */
const HOSTS = MEMBERS.map(
  (i) => `192.0.2.1${i} etcd${i}.example.com etcd${i}\n${SUBNET}.${i} fs${i - 1}\n`,
).join('');
/**
 * The one member whose database can be filled. Each member over its quota raises an alarm of its own, in a race with the alarm
 * that ends the filling: with one quota there is one alarm.
 */
const SMALL_MEMBER = 1;
const SMALL_QUOTA = 16_777_216;

/** What a page says of etcd1, said of member `i`. */
const forMember = (text, i) => text.replaceAll('etcd1', `etcd${i}`).replaceAll('192.0.2.11', `192.0.2.1${i}`);

/** The machine that keeps the authority, three members of etcd and some nodes, all as the pages of docs/ have them. */
export class Site {
  /** Where the administrator's certificates and passwords are. */
  directory;
  #root;
  #way;
  #members = new Map();
  #nodes = [];
  #shared = '';
  #cables = 0;

  constructor(directory, root, way) {
    this.directory = directory;
    this.#root = root;
    this.#way = way;
  }

  /** The names and addresses of the page, and a Debian system with ctdb in it, not yet with the package. */
  static async make(way = 'with TLS') {
    await makeHub();
    await runChecked('ip', ['address', 'add', '192.0.2.1/24', 'dev', 'hub']);
    const directory = await temporaryDirectory('site');
    writeFileSync(join(directory, 'hosts'), `127.0.0.1 localhost\n${HOSTS}`);
    await runChecked('mount', ['--bind', join(directory, 'hosts'), '/etc/hosts']);
    const site = new Site(directory, Root.make('bookworm', 'ctdb'), way);
    writeFileSync(join(site.#root.path, 'etc/hosts'), readFileSync(join(directory, 'hosts')));
    site.#shared = join(directory, 'shared');
    mkdirSync(site.#shared);
    return site;
  }

  get root() {
    return this.#root;
  }

  /** Runs commands where the authority is, with the page's own variables for etcdctl. */
  async admin(script) {
    const withTls = pageBlock('sh users')
      .split('\n')
      .filter((line) => line.startsWith('export '));
    const exports =
      this.#way === 'with TLS'
        ? withTls
        : withTls
            .filter((line) => !line.includes('CACERT'))
            .map((line) => line.replaceAll('https:', 'http:'));
    const asRoot = 'if [ -e auth-is-on ]; then export ETCDCTL_USER="root:$(cat root-password)"; fi';
    const path = `${dirname(etcdProgram(RELEASE, 'etcdctl'))}:${process.env['PATH'] ?? ''}`;
    return runChecked('bash', ['-euo', 'pipefail', '-c', [...exports, asRoot, script].join('\n')], {
      cwd: this.directory,
      env: { ...process.env, PATH: path },
      limitMs: 60_000,
    });
  }

  /** Starts these members, or all, with `more` after their settings. */
  async startMembers(which = MEMBERS, more = '') {
    for (const i of which) await this.#startMember(i, more);
    await waitFor(
      'the members are healthy',
      () =>
        this.admin('etcdctl endpoint health').then(
          () => true,
          () => false,
        ),
      { withinMs: 60_000, everyMs: 250 },
    );
  }

  async #startMember(i, more) {
    const log = openSync(join(this.directory, `etcd${i}.log`), 'a');
    // A network of its own, as on a machine of its own: etcd compares where a peer comes from with its certificate.
    const child = spawnTied('unshare', ['--net', 'bash', '-c', 'read -r\nexec etcd'], {
      env: {
        PATH: `${dirname(etcdProgram(RELEASE, 'etcd'))}:${process.env['PATH'] ?? ''}`,
        ...this.#settingsOf(i, more),
      },
      stdio: ['pipe', log, log],
    });
    this.#members.set(i, child);
    await this.#plug(child, `192.0.2.1${i}`);
    child.stdin?.write('\n');
  }

  /** The variables for member `i`, and `more`. They are also in the file `etcd${i}.conf`. */
  #settingsOf(i, more) {
    const hasTls = this.#way === 'with TLS';
    const page = (hasTls ? TLS_MEMBER : PLAIN_MEMBER)
      .replace(
        /^(ETCD_(?:NAME|LISTEN|ADVERTISE|INITIAL_ADVERTISE|CERT|KEY|PEER_CERT|PEER_KEY).*)$/gm,
        (line) => forMember(line, i),
      )
      .replaceAll('/etc/etcd/', `${this.directory}/`)
      .replace('/var/lib/etcd/ctdb', `${this.directory}/data${i}`);
    const text = page + more;
    writeFileSync(join(this.directory, `etcd${i}.conf`), text);
    return {
      ...parseEnv(text),
      // For the helper in Python.
      ...(hasTls ? {} : { ETCD_ENABLE_V2: 'true' }),
      ...(i === SMALL_MEMBER ? { ETCD_QUOTA_BACKEND_BYTES: String(SMALL_QUOTA) } : {}),
    };
  }

  /** The commands that restore the data of member `i`, as they are on its machine. */
  restoreCommand(i) {
    return `. ./etcd${i}.conf; rm -r "$ETCD_DATA_DIR"
      etcdctl snapshot restore backup.db --name="$ETCD_NAME" --data-dir="$ETCD_DATA_DIR" \\
        --initial-advertise-peer-urls="$ETCD_INITIAL_ADVERTISE_PEER_URLS" \\
        --initial-cluster="$ETCD_INITIAL_CLUSTER" --initial-cluster-token="$ETCD_INITIAL_CLUSTER_TOKEN"`;
  }

  async #plug({ pid = 0 }, address) {
    const ours = readlinkSync('/proc/self/ns/net');
    await waitFor('it has a network of its own', () => readlinkSync(`/proc/${pid}/ns/net`) !== ours);
    this.#cables += 1;
    await Cable.plug(`member${this.#cables}`, pid, address);
    const route = ['ip', 'route', 'add', '10.66.0.0/16', 'dev', 'eth0'];
    await runChecked('nsenter', ['--target', String(pid), '--net', ...route]);
  }

  async stopMember(i) {
    const child = this.#members.get(i);
    if (child === undefined) throw new Error(`Member ${i} does not run`);
    const gone = once(child, 'exit');
    child.kill('SIGTERM');
    await gone;
  }

  /** A node with the root file system as it is now, and a ctdb.conf that sets no cluster lock. */
  async bootNode(pnn, of) {
    const directory = join(this.directory, `node${pnn}`);
    mkdirSync(directory);
    const node = await CtdbNode.boot({
      release: 'bookworm',
      root: this.#root.path,
      pnn,
      addresses: Array.from({ length: of }, (_, index) => `${SUBNET}.${index + 1}`),
      directory,
      shared: this.#shared,
      clusterLock: '!/usr/libexec/ctdb/ctdb_etcd_lock',
      etcdConfig: undefined,
      binary: undefined,
      cable: `site${pnn}`,
    });
    this.#nodes.push(node);
    writeFileSync(join(directory, 'smb.conf'), '[global]\n  netbios name = FILES\n  clustering = yes\n');
    writeFileSync(
      join(directory, 'etc/ctdb.conf'),
      '[logging]\n  location = file:/var/log/ctdb/log.ctdb\n[cluster]\n  # no cluster lock yet\n',
    );
    const { status, stderr } = await node.run('/usr/sbin/ip', [
      'route',
      'add',
      '192.0.2.0/24',
      'dev',
      'eth0',
    ]);
    if (status !== 0) throw new Error(stderr);
    return node;
  }

  /** Runs commands on a node, and resolves to what they wrote and to their status. */
  async onNode(node, script) {
    const { status, stdout, stderr } = await node.run('/bin/bash', ['-o', 'pipefail', '-c', script], 60_000);
    return { status, output: stdout + stderr };
  }

  /** Resolves when CTDB runs on `nodes`, which are all, and the first of them says that all are OK. */
  async allOk(nodes, isMore = () => Promise.resolve(true)) {
    const [first] = nodes;
    if (first === undefined) throw new Error('There are no nodes');
    await waitFor(
      'all nodes are OK',
      async () => {
        const { output } = await this.onNode(first, 'ctdb -T 5 status');
        const isOk =
          output.match(/^pnn:\d \S+ +OK/gm)?.length === nodes.length &&
          output.includes('Recovery mode:NORMAL');
        return isOk && (await isMore());
      },
      { withinMs: 150_000, everyMs: 500 },
    );
  }

  /** Copies a file of the administrator's to a node. */
  copy(file, node, path, mode) {
    const target = join(node.plan.directory, path.replace('/etc/ctdb/', 'etc/'));
    writeFileSync(target, readFileSync(join(this.directory, file)), { mode });
  }

  async [Symbol.asyncDispose]() {
    await Promise.all(this.#nodes.map((node) => node.powerOff()));
    for (const child of this.#members.values()) child.kill('SIGKILL');
    await run('umount', ['/etc/hosts']);
    await this.#root[Symbol.asyncDispose]();
    await removeHub();
  }
}
