import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, copyFileSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { basename, join } from 'node:path';
import { childrenOf, run, runChecked, spawnTied, temporaryDirectory } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';

const ROOTS = join(import.meta.dirname, '../../.cache/systemd');
const PATIENCE = { withinMs: 900_000, everyMs: 250 };
/** How long a test waits for a fact: enough on a busy machine, but too short to sit out CTDB's ban of 300 s. */
export const WAIT_MS = 240_000;

export const ip = (words) => runChecked('ip', words.split(' '));

/** A Debian system with systemd and an unconfigured ctdb, in a container on the bridge of run.sh. */
export class Machine {
  #container;
  #exited;
  #initPid;

  constructor(name, address, directory) {
    Object.assign(this, { name, address, directory, root: join('/run', basename(directory)) });
  }

  static async create(release, name, address) {
    const machine = new Machine(name, address, await temporaryDirectory(name));
    const { directory, root } = machine;
    for (const path of [root, `${directory}/upper`, `${directory}/work`]) mkdirSync(path);
    const layers = `lowerdir=${ROOTS}/${release},upperdir=${directory}/upper,workdir=${directory}/work`;
    await runChecked('mount', ['-t', 'overlay', '-o', layers, 'overlay', root]);
    writeFileSync(join(root, 'etc/hostname'), `${name}\n`);
    writeFileSync(join(root, 'etc/hosts'), `127.0.0.1 localhost ${name}\n`);
    writeFileSync(join(root, 'etc/resolv.conf'), '');
    // A container may not use realtime scheduling.
    appendFileSync(join(root, 'etc/ctdb/ctdb.conf'), '\n[legacy]\n\trealtime scheduling = false\n');
    await ip(`netns add ${name}`);
    await ip(`link add ${name} up master hub type veth peer name eth0 netns ${name}`);
    for (const link of ['lo', 'eth0']) await ip(`-n ${name} link set ${link} up`);
    await machine.setAddress('add');
    await machine.boot();
    return machine;
  }

  /** @param change `add` or `delete` */
  setAddress(change) {
    return ip(`-n ${this.name} address ${change} ${this.address}/${isIPv6(this.address) ? 64 : 24} dev eth0`);
  }

  /** Resolves when systemd begins to start services. */
  async boot() {
    const cgroup = join(process.env.NODES_CGROUP, this.name);
    const logFile = join(this.directory, 'console');
    const log = openSync(logFile, 'a');
    const args = [this.name, this.root, cgroup];
    this.#container = spawnTied(join(import.meta.dirname, 'boot.sh'), args, { stdio: ['ignore', log, log] });
    this.#exited = once(this.#container, 'exit').then(() => run('find', [cgroup, '-type', 'd', '-delete']));
    const hasBooted = async () => {
      assert.equal(this.#container.exitCode, null, readFileSync(logFile, 'utf8'));
      const [pid] = childrenOf(this.#container.pid);
      if ((await run('cat', [`/proc/${pid}/comm`])).stdout !== 'systemd\n') return false;
      this.#initPid = pid;
      return (await this.try('systemctl is-active basic.target')).status === 0;
    };
    await waitFor(`${this.name} has booted`, hasBooted, PATIENCE);
  }

  /** An orderly shutdown. */
  async shutDown() {
    this.#container.kill('SIGTERM');
    await this.#exited;
  }

  /** The machine loses its network, its power and its disk. */
  async destroy() {
    await ip(`link delete ${this.name}`);
    for (const pid of childrenOf(this.#container.pid)) process.kill(pid, 'SIGKILL');
    await this.#exited;
    await ip(`netns delete ${this.name}`);
    await runChecked('umount', ['--lazy', this.root], { limitMs: PATIENCE.withinMs });
  }

  /** Runs commands as root in /root, until one fails. */
  async try(script) {
    const args = ['--all', '--target', String(this.#initPid), 'bash', '-ec', `cd /root\n${script}`];
    const env = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin', DEBIAN_FRONTEND: 'noninteractive' };
    // When `ctdb` runs out of time, it sends SIGTERM to its whole process group.
    const options = { env, limitMs: PATIENCE.withinMs, detached: true };
    const { status, stdout, stderr } = await run('nsenter', args, options);
    return { status, output: stdout + stderr };
  }

  /** Runs commands that have to succeed, and resolves to their output. */
  async run(script) {
    const { status, output } = await this.try(script);
    assert.equal(status, 0, `${this.name}: ${script}\n${output}`);
    return output;
  }

  /** Repeats commands until they succeed. */
  async until(script) {
    let last;
    const succeeds = async () => (last = await this.try(script)).status === 0;
    await waitFor(script, succeeds, { withinMs: WAIT_MS, everyMs: 1_000 }).catch((error) => {
      assert.fail(`${this.name}: ${error.message}\n${last.output}`);
    });
    return last.output;
  }

  /** The times of the journal's messages that match, since then. All machines have one clock. */
  async loggedAtMs(pattern, sinceMs = 0) {
    const lines = await this.run(`journalctl --quiet --output short-unix --since @${sinceMs / 1_000}`);
    return [...lines.matchAll(/^([\d.]+) \S+ \S+: (.*)/gm)]
      .filter(([, , message]) => pattern.test(message))
      .map(([, seconds]) => seconds * 1_000);
  }

  /** Mounts a directory of this machine there, also across reboots. A running machine sees it only if /run is shared. */
  async bind(directory, path) {
    mkdirSync(join(this.root, path));
    await runChecked('mount', ['--bind', directory, join(this.root, path)]);
    // The first share wants its storage in fstab. The mount is there before each boot, so systemd never makes it.
    appendFileSync(join(this.root, 'etc/fstab'), `none ${path} none noauto 0 0\n`);
  }

  /** Copies a file into /root. */
  receive(file) {
    copyFileSync(file, join(this.root, 'root', basename(file)));
  }
}

/** Waits until one of the machines has logged such a message since then, and resolves to the time of the first. */
export function firstLoggedAtMs(machines, pattern, sinceMs) {
  const first = async () => {
    const times = await Promise.all(machines.map((machine) => machine.loggedAtMs(pattern, sinceMs)));
    return times.flat().sort((a, b) => a - b)[0];
  };
  return waitFor(`a journal has ${pattern}`, first, { withinMs: WAIT_MS, everyMs: 1_000 });
}
