/** Somebody else's etcd, as in docs/existing-etcd.md: names in DNS, TLS, a password and the full lock string. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { makeMembers } from '../../../src/etcd/make-members.ts';
import { Authority, joinFiles } from '../../support/certificates.ts';
import { configOf } from '../../support/config-text.ts';
import { DnsServer } from '../../support/dns-server.ts';
import { addLogins, restartOneByOne, ROOT, setPassword } from '../../support/live-cluster.ts';
import { runChecked, temporaryDirectory } from '../../support/processes.ts';
import { TcpProxy } from '../../support/tcp-proxy.ts';
import { optionsOf, startEtcd } from './bed.ts';
import { LOCK_DIRECTORY } from './cluster.ts';
import { ETCD_ADDRESSES } from './hub.ts';

export const NAMES = ETCD_ADDRESSES.map((_, index) => `etcd${index}.test`);

/** The nodes have each of these files in a directory of its own, /shared/KEY, so that one can hang alone. */
export const FILE_KEYS = ['ca_cert', 'cert', 'key', 'password_file'];

let addresses = ETCD_ADDRESSES.length;

async function newAddress() {
  const address = `10.66.0.${(addresses += 1)}`;
  await runChecked('ip', ['address', 'add', `${address}/16`, 'dev', 'hub']);
  return address;
}

/** A file for each of `FILE_KEYS`. The members and the nodes share the certificate. */
async function issue(directory, password) {
  const ca = await Authority.make(directory, password);
  const names = [...NAMES.map((name) => `DNS:${name}`), ...ETCD_ADDRESSES.map((one) => `IP:${one}`)];
  const { certFile, keyFile } = await ca.issue({ names, commonName: '' });
  await writeFile(join(directory, password), password);
  return { ca_cert: ca.certFile, cert: certFile, key: keyFile, password_file: join(directory, password) };
}

const disposeAll = (list) => Promise.all(list.map((one) => one[Symbol.asyncDispose]()));

export class SiteEtcd {
  /** One for each node, so that each shows the questions of one fence. */
  nameServers = [];
  #zones = new Map();
  #relays = [];
  #etcd;
  #tls;
  #files;
  #nextFiles;
  #shared;

  /**
   * Starts it, and resolves to the options of `Bed.make`. All of it stops with the bed.
   * @param members how many of them `hosts` names
   */
  async start({ members = NAMES.length, profile = process.env['CTDB_PROFILE'] ?? 'fast' } = {}) {
    const directory = await temporaryDirectory('site');
    [this.#files, this.#nextFiles] = [await issue(directory, 'first'), await issue(directory, 'second')];
    this.#tls = {
      // etcd reads this file only at its start.
      caFile: await joinFiles(join(directory, 'ca'), [this.#files.ca_cert, this.#nextFiles.ca_cert]),
      certFile: await joinFiles(join(directory, 'cert'), [this.#files.cert]),
      keyFile: await joinFiles(join(directory, 'key'), [this.#files.key]),
      clientCertAuth: true,
    };
    const etcd = (this.#etcd = await startEtcd([], undefined, this.#tls));
    const stop = etcd.stop.bind(etcd);
    etcd.stop = () => disposeAll([...this.nameServers.splice(0), ...this.#relays]).then(stop);
    const clusterId = await etcd.clusterId(this.#tls);
    await addLogins(etcd, { password: 'first', ...this.#tls });
    await this.#move();
    const options = optionsOf(profile);
    const hosts = etcd.members.slice(0, members).map((one, nth) => `https://${NAMES[nth]}:${one.clientPort}`);
    Object.assign(options.settings, { hosts: hosts.join(), username: 'samba' });
    for (const key of FILE_KEYS) options.settings[key] = `/shared/${key}/file`;
    const lockArguments = `--directory ${LOCK_DIRECTORY} --cluster-id 0x${clusterId}`;
    return { ...options, etcd, lockArguments, prepare: (ctdb) => this.#prepare(ctdb) };
  }

  /** Afterwards none of the former addresses, CA, certificate and password works. */
  async replaceAll() {
    const { caFile, certFile, keyFile } = this.#tls;
    this.#files = this.#nextFiles;
    await joinFiles(caFile, [this.#files.ca_cert]);
    await joinFiles(certFile, [this.#files.cert]);
    await joinFiles(keyFile, [this.#files.key]);
    await this.#install();
    await setPassword(this.#etcd, 'samba', 'second', { ...ROOT, ...this.#tls });
    await this.#move();
    await restartOneByOne(this.#etcd);
  }

  /** Lengthens raft's log, as a holder does by one entry at each renewal. */
  async age(entries) {
    const files = FILE_KEYS.map((key) => `${key} = ${this.#files[key]}`);
    const lines = [`hosts = https://${this.#etcd.member(0).endpoint}`, 'username = samba', ...files];
    const [member] = makeMembers(configOf(lines.join('\n')).config);
    const append = () => member.confirmKey(`${LOCK_DIRECTORY}none`, 1n, new AbortController());
    await Promise.all(Array.from({ length: entries }, append)).finally(() => member.close());
  }

  /** Stops the members, and restores a snapshot of this moment. */
  async restore() {
    const file = join(this.#shared, 'snapshot');
    await this.#etcd.saveSnapshot(file, { ...ROOT, ...this.#tls });
    await this.#etcd.restoreSnapshot(file);
  }

  /** The names lead to relays, so a member gets another address without a change of its data. */
  async #move() {
    const [address, former] = [await newAddress(), this.#relays];
    this.#relays = await Promise.all(
      this.#etcd.members.map(({ endpoint, clientPort: port }) => TcpProxy.start(endpoint, { address, port })),
    );
    for (const name of NAMES) this.#zones.set(name, { addresses: [address] });
    await disposeAll(former);
  }

  async #install() {
    for (const key of FILE_KEYS) {
      await mkdir(join(this.#shared, key), { recursive: true });
      await writeFile(join(this.#shared, key, 'file'), await readFile(this.#files[key]), { mode: 0o600 });
    }
  }

  async #prepare({ nodes, shared }) {
    this.#shared = shared;
    await this.#install();
    for (const node of nodes) {
      const dns = Object.assign(await DnsServer.start(await newAddress()), { zones: this.#zones });
      this.nameServers.push(dns);
      // Without its own name in hosts, smbd would wait for a silent name server too.
      const files = {
        'resolv.conf': `nameserver ${dns.address}`,
        hosts: `127.0.0.1 localhost fs${node.pnn}`,
      };
      for (const [name, text] of Object.entries(files)) {
        await writeFile(join(node.plan.directory, 'etc', name), `${text}\n`);
        await runChecked('nsenter', node.entry('mount', ['--bind', `/etc/ctdb/${name}`, `/etc/${name}`]));
      }
    }
  }
}
