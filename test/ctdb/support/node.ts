import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { cp, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { socketOf } from '../../../src/ctdb/caller.ts';
import { childrenOf, isRunning, processState, run, runChecked, spawnTied } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';
import { Cable, ETCD_ADDRESSES } from './hub.ts';
import { CtdbLog } from './log.ts';

/** The releases of Debian whose CTDB knows `cluster lock`: CTDB 4.17, 4.22 and 4.25. */
export const CTDB_RELEASES = ['bookworm', 'trixie', 'forky'];

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));
const INIT = fileURLToPath(new URL('./node-init.sh', import.meta.url));

/** The binary under test. CTDB_HELPER names another one, such as an earlier release. */
export const OUR_BINARY = process.env['CTDB_HELPER'] ?? join(CHECKOUT, 'dist/ctdb_etcd_lock');

/** smbd listens here too. */
export const SECOND_PORT = 4455;

// A node that comes back to the network has connections whose clients went elsewhere meanwhile, and keeps their files locked until TCP
// asks them; that is after two hours unless said otherwise.
const SMB_CONF = `[global]
  netbios name = FSCLUSTER
  clustering = yes
  map to guest = bad user
  guest account = root
  load printers = no
  smb ports = 445 ${SECOND_PORT}
  socket options = TCP_NODELAY TCP_KEEPIDLE=10 TCP_KEEPINTVL=5 TCP_KEEPCNT=3
  log file = /var/log/ctdb/log.smbd
[data]
  path = /shared/data
  guest ok = yes
  read only = no
`;

/** Only bookworm's root always has smbd (test/ctdb/setup.sh). */
const rootNameOf = ({ release, publicAddresses }) =>
  publicAddresses === undefined || release === 'bookworm' ? release : `${release}-smbd`;

/** One machine of the cluster: namespaces of its own, a release's root file system, and CTDB in it. */
export class CtdbNode {
  plan;
  log;
  cable;
  #init;
  #initPid;
  #pidNamespace;

  constructor(plan, init, initPid, cable) {
    this.plan = plan;
    this.#init = init;
    this.#initPid = initPid;
    this.#pidNamespace = readlinkSync(`/proc/${initPid}/ns/pid`);
    this.cable = cable;
    this.log = new CtdbLog(join(plan.directory, 'log/log.ctdb'));
  }

  /** Boots the machine; CTDB is not started yet. */
  static async boot(plan) {
    const root = plan.root ?? join(CHECKOUT, '.cache/ctdb', rootNameOf(plan));
    if (!existsSync(join(root, '.complete'))) throw new Error(`Cannot find ${root}: run test/ctdb/setup.sh`);
    await Promise.all(['lib', 'log'].map((name) => mkdir(join(plan.directory, name))));
    for (const name of ['volatile', 'persistent', 'state', 'scripts'])
      await mkdir(join(plan.directory, 'lib', name));
    await cp(join(root, 'etc/ctdb'), join(plan.directory, 'etc'), {
      recursive: true,
      verbatimSymlinks: true,
    });
    await writeFile(join(plan.directory, 'etc/nodes'), plan.addresses.map((line) => `${line}\n`).join(''));
    const isOld = plan.release === 'bullseye';
    await writeFile(
      join(plan.directory, 'etc/ctdb.conf'),
      `[logging]
  location = file:/var/log/ctdb/log.ctdb
  log level = NOTICE
[cluster]
  ${isOld ? 'recovery' : 'cluster'} lock = ${plan.clusterLock}
${isOld || plan.leaderTimeoutS === undefined ? '' : `  leader timeout = ${plan.leaderTimeoutS}\n`}`,
    );
    const tunables = Object.entries(plan.tunables ?? {}).map(([name, value]) => `${name}=${value}\n`);
    await writeFile(join(plan.directory, 'etc/ctdb.tunables'), tunables.join(''));
    if (plan.etcdConfig !== undefined)
      await writeFile(join(plan.directory, 'etc/etcd'), plan.etcdConfig, { mode: 0o600 });
    await writeFile(join(plan.directory, 'smb.conf'), SMB_CONF);
    if (plan.publicAddresses !== undefined) {
      const lines = plan.publicAddresses.map((address) => `${address}/16 eth0\n`);
      if (lines.length > 0) await writeFile(join(plan.directory, 'etc/public_addresses'), lines.join(''));
      // As `ctdb event script enable legacy 50.samba` does: CTDB starts smbd and watches it.
      const script = 'events/legacy/50.samba.script';
      await symlink(join('/usr/share/ctdb', script), join(plan.directory, 'etc', script));
    }
    const init = spawnTied(
      'unshare',
      [
        ...['--mount', '--pid', '--net', '--uts', '--ipc', '--fork', '--kill-child'],
        ...[INIT, `fs${plan.pnn}`, root, plan.directory, plan.shared],
        ...(plan.binary === undefined ? [] : [plan.binary]),
      ],
      { stdio: ['ignore', 'inherit', 'inherit'] },
    );
    const unsharePid = init.pid;
    if (unsharePid === undefined) throw new Error('Cannot start unshare');
    const initPid = await waitFor('the node has a process', () => {
      if (init.exitCode !== null) throw new Error(`node-init.sh ended with ${init.exitCode}`);
      return childrenOf(unsharePid)[0];
    });
    // It is chrooted once it is up.
    await waitFor('the node is up', () => {
      if (init.exitCode !== null) throw new Error(`node-init.sh ended with ${init.exitCode}`);
      return readlinkSync(`/proc/${initPid}/root`) !== '/' && childrenOf(initPid).length > 0;
    });
    return new CtdbNode(
      plan,
      init,
      initPid,
      await Cable.plug(plan.cable, initPid, plan.addresses[plan.pnn] ?? ''),
    );
  }

  get pnn() {
    return this.plan.pnn;
  }

  get address() {
    return this.plan.addresses[this.pnn];
  }

  /** The node's own firewall drops all packets between it and some of the networks `nodes`, `etcd` and `clients`. */
  async cut(...networks) {
    await this.#filter('--append', networks);
  }

  /** Undoes `cut`. */
  async reconnect(...networks) {
    await this.#filter('--delete', networks);
  }

  async #filter(action, networks) {
    const peers = {
      nodes: this.plan.addresses.filter((address) => address !== this.address),
      etcd: ETCD_ADDRESSES,
      clients: this.plan.clientAddress,
    };
    const addresses = networks.flatMap((network) => peers[network]).join();
    await this.iptables(action, 'INPUT', '--source', addresses, '--jump', 'DROP');
    await this.iptables(action, 'OUTPUT', '--destination', addresses, '--jump', 'DROP');
  }

  iptables(...args) {
    return this.#inNetwork('iptables', '--wait', ...args);
  }

  /** Runs `ip` in the node's network; rejects unless it succeeds. */
  ip(...args) {
    return this.#inNetwork('ip', ...args);
  }

  /** Sets a parameter of the node's network, such as `ipv4.tcp_retries2`. */
  sysctl(name, value) {
    return this.#inNetwork('sysctl', '--write', `net.${name}=${value}`);
  }

  /** Sends what is meant for `address` to `node` from now on, whatever ARP says. */
  async pinNeighbor(address, node) {
    const [{ address: mac }] = JSON.parse(await node.#inNetwork('ip', '-json', 'link', 'show', 'eth0'));
    await this.#inNetwork('ip', 'neighbor', 'replace', address, 'lladdr', mac, 'dev', 'eth0');
  }

  /** The public addresses that the node's kernel has. */
  publicAddresses() {
    return this.addressesAmong(this.plan.publicAddresses);
  }

  async addressesAmong(addresses) {
    const listed = await this.ip('-oneline', 'address');
    return addresses.filter((address) => listed.includes(` ${address}/`));
  }

  /** The pids of the processes that have a TCP connection with another machine. */
  async pidsConnectedTo({ address }) {
    const listed = await this.#inNetwork('ss', '--numeric', '--tcp', '--processes', 'dst', address);
    return [...listed.matchAll(/pid=(\d+)/g)].map(([, pid]) => Number(pid));
  }

  #inNetwork(...command) {
    return runChecked('nsenter', ['--target', String(this.#initPid), '--net', ...command]);
  }

  /** Pulls the plug: everything on the node is gone at once. */
  async powerOff() {
    if (this.#init.exitCode !== null || this.#init.signalCode !== null) return;
    this.#init.kill('SIGKILL');
    await waitFor('the node is gone', () => !isRunning(this.#initPid));
  }

  /** Runs a program on the node to its end. */
  run(command, args, limitMs = 20_000) {
    return run('nsenter', this.entry(command, args), { limitMs });
  }

  /** Runs `ctdb` on the node; rejects unless it succeeds. */
  ctdb(...args) {
    return runChecked('nsenter', this.entry('/usr/bin/ctdb', args), { limitMs: 60_000 });
  }

  /** The arguments with which nsenter runs a program on the node. */
  entry(command, args = []) {
    // A session inside: to ctdbd, which signals its process group when it ends, one outside would look like group 0,
    // which is everybody's own.
    const clean = ['env', '-i', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin'];
    const session = ['setsid', '--wait', ...clean, command, ...args];
    return ['--target', String(this.#initPid), '--all', '--root', '--wd', ...session];
  }

  /** Starts ctdbd, which detaches itself. */
  async startCtdb() {
    const { status, stderr } = await this.run('/usr/sbin/ctdbd', []);
    if (status !== 0) throw new Error(`ctdbd on node ${this.pnn} ended with ${String(status)}: ${stderr}`);
    // CTDB 4.13 does not read ctdb.tunables.
    for (const [name, value] of this.plan.release === 'bullseye'
      ? Object.entries(this.plan.tunables ?? {})
      : [])
      await waitFor(
        'ctdbd answers',
        async () => (await this.run('ctdb', ['setvar', name, `${value}`])).status === 0,
      );
  }

  /** Every process on the node but its init; zombies only when asked for. */
  processes(withZombies = false) {
    return readdirSync('/proc').flatMap((name) => {
      if (!/^\d+$/.test(name)) return [];
      const pid = Number(name);
      try {
        if (readlinkSync(`/proc/${pid}/ns/pid`) !== this.#pidNamespace) return [];
        const status = readFileSync(`/proc/${pid}/status`, 'utf8');
        const command = readFileSync(`/proc/${pid}/cmdline`, 'latin1').split('\0').join(' ').trim();
        const title = /^Name:\s*(.*)$/m.exec(status)?.[1] ?? '';
        const parentPid = Number(/^PPid:\s*(\d+)$/m.exec(status)?.[1]);
        if (pid === this.#initPid || command === 'sleep infinity') return [];
        if (command === '' && !withZombies) return [];
        return [{ pid, parentPid, title, command }];
      } catch {
        return []; // it has ended meanwhile
      }
    });
  }

  /** ctdbd itself. */
  ctdbd() {
    const all = this.processes();
    return all.find((one) => one.title === 'ctdbd' && !all.some((other) => other.pid === one.parentPid));
  }

  /** ctdbd's socket, as seen from outside. */
  socketPath() {
    const { pid } = this.ctdbd();
    return `/proc/${pid}/root${socketOf(pid).replace(/^\/var\/run/, '/run')}`;
  }

  recoverd() {
    return this.processes().find(({ title }) => title === 'ctdb_recoverd');
  }

  /** Every running helper of the lock, whichever kind; not its watchdog or its fence. */
  helpers() {
    const [helper] = this.plan.clusterLock.replace(/^!/, '').split(' ');
    const program = this.plan.clusterLock.startsWith('!') ? (helper ?? '') : 'ctdb_mutex_fcntl_helper';
    return this.processes().filter(
      ({ command, title }) =>
        command.includes(program) &&
        !/-fence\b/.test(command) &&
        !title.startsWith('ctdbd') &&
        title !== 'bash',
    );
  }

  /** The running fences, without the shell that restarts one. */
  fences() {
    return this.processes().filter(({ command }) => /^\S*ctdb_etcd_lock --fence/.test(command));
  }

  /** The helper that holds the lock for recoverd; only while no recovery is under way for certain. */
  holder() {
    const parent = this.recoverd()?.pid;
    return this.helpers().find(({ parentPid }) => parentPid === parent);
  }

  /** SIGKILL for every process on the node but its init. */
  killEverything() {
    // ctdbd first, or it would log the deaths of its children.
    const all = this.processes();
    for (const { pid } of all) sendSignal(pid, 'SIGSTOP');
    for (const { pid } of this.processes()) sendSignal(pid, 'SIGKILL');
  }

  /** Processes that have ended and that nobody has waited for, by title. */
  zombies() {
    return this.processes(true)
      .filter(({ pid }) => processState(pid) === 'Z')
      .map(({ title }) => title);
  }
}

/** Sends a signal to a process that may be gone. */
export function sendSignal(pid, signal) {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}
