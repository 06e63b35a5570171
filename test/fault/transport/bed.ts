import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Authority } from '../../support/certificates.ts';
import { EtcdCluster } from '../../support/etcd-cluster.ts';
import { HelperBase } from '../../support/helper-base.ts';
import { runChecked, temporaryDirectory } from '../../support/processes.ts';
import { Network } from '../network.ts';
import { Relay } from './relay.ts';

/** Frequent renewals, with the lease and the attempts of the defaults. */
export const QUICK = { refresh: 0.2, read_timeout: 1.5 };

/** A node and real members, each in a network namespace, and a relay in front of each member. */
export class Bed extends AsyncDisposableStack {
  relays = [];

  /** @param options `tls`, and those of `EtcdCluster`; `memberArgs` also gets the bed */
  static async make({ members = 3, tls = false, memberArgs, release } = {}) {
    const bed = new Bed();
    bed.hosts = Array.from({ length: members }, (_, index) => `e${index}`);
    const network = (bed.network = bed.use(await Network.make(['node', ...bed.hosts])));
    const addresses = bed.hosts.map((host) => network.address(host));
    if (tls) bed.ca = await Authority.make(await temporaryDirectory('transport'), 'ca');
    const files = await bed.ca?.issue({
      names: [network.driverAddress, ...addresses].map((ip) => `IP:${ip}`),
    });
    bed.cluster = bed.use(
      await EtcdCluster.start({
        members,
        release,
        address: (index) => addresses[index],
        wrap: (index) => network.on(bed.hosts[index]),
        tls: files && { ...files, caFile: bed.ca.certFile },
        // Without pre-vote, the default since 3.5, a member that comes back deposes the raft leader.
        args: ['--pre-vote', '--bcrypt-cost=4'],
        memberArgs: (index) => memberArgs?.(index, bed),
      }),
    );
    for (const member of bed.cluster.members) bed.relays.push(await bed.relayTo([member]));
    return bed;
  }

  async relayTo(members) {
    const relay = new Relay(this.network.driverAddress, members);
    await relay.listen();
    this.defer(() => relay.refuse());
    return relay;
  }

  /** Starts the holder: the packed binary, or the one that `CTDB_HELPER` names. */
  async hold(settings) {
    const hosts = this.relays.map(({ endpoint }) => endpoint).join();
    const tls = this.ca && { protocol: 'https', ca_cert: this.ca.certFile };
    const all = { hosts, netbios_name: 'FILES', ...tls, ...settings };
    const base = this.use(await HelperBase.make(all, this.network.on('node')));
    this.holder = await base.hold({ args: ['-vvv'], program: process.env['CTDB_HELPER'] });
    return this.holder;
  }

  /** Resolves after two proven renewals, of which the second has begun after this call. Rejects when the lock is lost. */
  async renewed(withinMs = 30_000) {
    const { holder } = this;
    const from = holder.stderr.length;
    const isRenewed = () => holder.stderr.slice(from).split('[info-renewed]').length > 2;
    await holder
      .until('two renewals', () => isRenewed() || holder.exit !== undefined, withinMs)
      .catch(() => assert.fail(`no renewal within ${withinMs} ms`));
    this.#assertHeld();
  }

  /** Lets time pass, in which the lock must be kept and no endpoint may have more than two sockets. */
  async holdFor(durationMs) {
    for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
      // Not more often: a read of /proc/net/tcp takes 8 ms, in the process that runs the relays.
      await delay(Math.min(1_000, Math.max(0, endMs - performance.now())));
      for (const sockets of Map.groupBy(this.sockets(), ({ remotePort }) => remotePort).values())
        assert.ok(sockets.length <= 2, `too many sockets: ${JSON.stringify(sockets)}`);
    }
  }

  /** The holder's TCP sockets. Nothing else runs on its node. */
  sockets() {
    const portOf = (address) => parseInt(address.split(':')[1], 16);
    // The kernel repeats rows when its table changes during the read. A closed socket has inode 0.
    const byInode = new Map(
      this.#readNet('tcp')
        .slice(1)
        .map((fields) => [fields[9], fields]),
    );
    byInode.delete('0');
    return [...byInode.values()].map(([, local, remote, state]) => ({
      localPort: portOf(local),
      remotePort: portOf(remote),
      isDialing: state === '02',
    }));
  }

  /** How many connections the holder tries to open while it holds the lock for that long. */
  async dialsIn(durationMs) {
    const count = () => {
      const [names, values] = this.#readNet('snmp').filter(([protocol]) => protocol === 'Tcp:');
      return Number(values[names.indexOf('ActiveOpens')]);
    };
    const before = count();
    await this.holdFor(durationMs);
    return count() - before;
  }

  /** Changes the node's firewall. */
  async iptables(rule) {
    const [command, ...args] = this.network.on('node');
    await runChecked(command, [...args, 'iptables', '-w', ...rule.split(' ')]);
  }

  #readNet(name) {
    this.#assertHeld();
    const lines = readFileSync(`/proc/${this.holder.pid}/net/${name}`, 'latin1').trim().split('\n');
    return lines.map((line) => line.trim().split(/ +/));
  }

  #assertHeld() {
    const { endOfFileAtMs, stderr } = this.holder;
    assert.ok(endOfFileAtMs === undefined, /^.*\[lost-.*$/m.exec(stderr)?.[0] ?? 'the lock is lost');
  }
}
