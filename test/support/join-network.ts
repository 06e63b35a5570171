import { readlinkSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { runAdmin } from './admin-command.ts';
import { makeSandbox } from './join-sandbox.ts';
import { runChecked, spawnTied, temporaryDirectory } from './processes.ts';
import { waitFor } from './wait.ts';

const ip = (pid, commands) =>
  runChecked('nsenter', ['--net', '--target', String(pid), 'sh', '-ec', commands]);

/** Sandboxes for `join` on a bridge that leads nowhere else, and a directory for `init`. */
export async function makeSite() {
  const hub = spawnTied('unshare', ['--net', 'sleep', 'infinity']);
  const namespaceOf = (pid) => readlinkSync(`/proc/${pid}/ns/net`);
  await waitFor('the hub has its namespace', () => namespaceOf(hub.pid) !== namespaceOf(process.pid));
  await ip(hub.pid, 'ip link add hub up type bridge mcast_snooping 0');
  const directory = await temporaryDirectory('site');
  const sandboxes = [];

  return {
    directory,

    async init(...args) {
      const words = ['init', '--name', 'FILES', '--out', directory, ...args];
      const result = await runAdmin(words, { PATH: process.env.PATH });
      if (result.status !== 0) throw new Error(result.stderr);
      return result;
    },

    async addNode(name, address) {
      const sandbox = await makeSandbox(address);
      const port = `port${sandboxes.push(sandbox)}`;
      await ip(hub.pid, `ip link add ${port} up master hub type veth peer name eth0 netns ${sandbox.pid}`);
      const prefix = isIPv6(address) ? '64 nodad' : '24';
      await ip(sandbox.pid, `ip address add ${address}/${prefix} dev eth0; ip link set eth0 up`);
      const etcdctl = (words) => `. /etc/ctdb-etcd/etcdctl.sh; etcdctl --command-timeout 10s ${words}`;
      return {
        ...sandbox,
        name,
        address,
        /** The command that joins it. */
        join: `ctdb_etcd_lock join ${directory}/${name}.bundle`,
        etcdctl: (words) => sandbox.run(etcdctl(words)),
        /** Waits until its own member has a quorum. */
        async untilServing() {
          const own = `ETCDCTL_ENDPOINTS=https://${isIPv6(address) ? `[${address}]` : address}:2379`;
          const read = `. /etc/ctdb-etcd/etcdctl.sh; ${own} etcdctl --command-timeout 1s get x`;
          const serves = async () => (await sandbox.try(read)).status === 0;
          await waitFor(`${name} has a quorum`, serves, { withinMs: 60_000, everyMs: 100 });
        },
        stopMember: () => sandbox.run('systemctl stop ctdb-etcd; while ss -Hltn | grep -q .; do :; done'),
        /** What the boot does. */
        startMember: () => sandbox.run('systemctl enable --now ctdb-etcd'),
      };
    },

    /** fs1, which learns at once that the other nodes are missing, and not after 3 s. */
    async addLoneNode() {
      const node = await this.addNode('fs1', '10.0.0.1');
      await node.run('ip link set eth0 down');
      return node;
    },

    [Symbol.dispose]() {
      for (const sandbox of sandboxes) sandbox[Symbol.dispose]();
      hub.kill('SIGKILL');
    },
  };
}
