// How long clients wait when systemd stops CTDB on the leader, or all its processes are killed there. It prints the rows for
// docs/reference/pauses.md; TRIALS says how many of each. The times are not judged, only whether CTDB has waited for its
// leader timeout.
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Clients } from '../ctdb/support/clients.ts';
import { LEADER_TIMEOUT } from '../ctdb/support/log.ts';
import { median, range } from '../ctdb/support/pauses-table.ts';
import { built, DEB } from '../package/built.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { firstLoggedAtMs, Machine, WAIT_MS } from './machine.ts';

const TRIALS = Number(process.env.TRIALS ?? 1);
const PUBLIC_ADDRESSES = ['10.0.0.101', '10.0.0.102', '10.0.0.103'];
const INSTALL = 'apt-get install --yes --no-install-recommends';
/** Any line of the drop-in's `release --dead`, which a shell starts. */
const DROP_IN_OUTPUT = / sh\[\d+\]: /;

const SMB_CONF = `[global]
  clustering = yes
  netbios name = FILES
  map to guest = bad user
  guest account = root
  load printers = no
[data]
  path = /srv/data
  guest ok = yes
  read only = no
`;

/** What an administrator may have copied from release 1.3.0. */
const OLD_UNIT = `[Unit]
PartOf=ctdb.service
After=ctdb.service smbd.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=-/usr/bin/timeout --kill-after=4 25 /usr/libexec/ctdb/ctdb_etcd_lock handover --before-stop
`;

describe('failover under systemd', () => {
  let nodes, client, clients, shared;
  const onAll = (script) => Promise.all(nodes.map((node) => node.run(script)));
  const killed = {};

  const untilServed = async () =>
    assert.ok(await clients.writeInStep(Date.now() + WAIT_MS), 'a client still waits');

  async function untilHealthy() {
    for (const node of nodes) await node.until('ctdb -T 5 nodestatus all; ctdb -T 5 status | grep NORMAL');
    await clients?.calm();
    return nodes[Number(await nodes[0].until('ctdb -T 5 leader'))];
  }

  /** Whether one of these nodes ran into CTDB's leader timeout before one of them had the lock. */
  async function hasWaitedForTimeout(survivors, sinceMs) {
    const takenMs = await firstLoggedAtMs(survivors, /^Took cluster lock/, sinceMs);
    const timeouts = await Promise.all(survivors.map((node) => node.loggedAtMs(LEADER_TIMEOUT, sinceMs)));
    return timeouts.flat().some((atMs) => atMs < takenMs);
  }

  /** Runs a command that ends CTDB on a node, and starts CTDB again when the others serve all clients. */
  async function measure(role, script) {
    const leader = await untilHealthy();
    const others = nodes.filter((one) => one !== leader);
    const [node, other] = role === 'leader' ? [leader, others[0]] : others;
    // Past RerecoveryTimeout, and out of step with CTDB's timers.
    await delay(3_000 + Math.random() * 1_000);
    await untilServed();
    const fromMs = Date.now();
    await node.run(script);
    const tookS = (Date.now() - fromMs) / 1_000;
    await other.until(
      `ctdb -T 5 -X ip all >ips; ! grep -E '^\\|[0-9.]+\\|(-1|${nodes.indexOf(node)})\\|' ips`,
    );
    await untilServed();
    const pauseS = Math.max(...clients.saw(fromMs, Date.now()).map((one) => one.pauseS));
    clients.compare();
    const journal = await node.run(`journalctl --quiet --since @${Math.floor(fromMs / 1_000)} --unit ctdb`);
    const hasWaited = role === 'leader' && (await hasWaitedForTimeout(others, fromMs));
    await node.until('systemctl restart ctdb');
    return { tookS, pauseS, journal, hasWaited };
  }

  async function trials(role, script) {
    const results = [];
    while (results.length < TRIALS) results.push(await measure(role, script));
    const each = (name) => results.map((result) => result[name]);
    return {
      tookS: each('tookS'),
      pauseS: each('pauseS'),
      journals: each('journal'),
      timeouts: each('hasWaited').filter(Boolean).length,
    };
  }

  const KILL = 'systemctl kill --signal SIGKILL ctdb';

  before(async () => {
    shared = await temporaryDirectory('storage');
    mkdirSync(join(shared, 'data'));
    // So that a mount below a machine's root appears in the running machine.
    await runChecked('mount', ['--make-shared', '/run']);
    [client, ...nodes] = await Promise.all([
      Machine.create('bookworm', 'client', '10.0.0.50'),
      ...[1, 2, 3].map((i) => Machine.create('bookworm', `fs${i}`, `10.0.0.${i}`)),
    ]);
    for (const node of nodes) {
      await runChecked('mount', ['--bind', shared, join(node.root, 'srv')]);
      node.receive(process.env.DEB ?? built(DEB));
    }
    await Promise.all([
      client.run(`${INSTALL} python3-samba samba-common`),
      onAll(`${INSTALL} ethtool samba etcd-server etcd-client
        dpkg -i ctdb-etcd-lock_*.deb
        systemctl disable --now smbd nmbd
        printf '%s/24 eth0\\n' ${PUBLIC_ADDRESSES.join(' ')} >/etc/ctdb/public_addresses
        ctdb event script enable legacy 50.samba`),
    ]);
    await nodes[0].run('ctdb_etcd_lock init --name FILES --out files fs1=10.0.0.1 fs2=10.0.0.2 fs3=10.0.0.3');
    for (const node of nodes) {
      writeFileSync(join(node.root, 'etc/samba/smb.conf'), SMB_CONF);
      node.receive(join(nodes[0].root, `root/files/${node.name}.bundle`));
      await node.run(`ctdb_etcd_lock join ${node.name}.bundle`);
    }
    await onAll('systemctl start ctdb');
    await untilHealthy();

    // The clients of test/ctdb, which know of a cluster only this.
    symlinkSync(join(client.root, 'etc/ctdb'), join(client.directory, 'etc'));
    const entry = (command, args) => ['--net=/run/netns/client', 'chroot', client.root, command, ...args];
    const run = async (command, args) => ({
      stdout: (await nodes[0].try([command, ...args].join(' '))).output,
    });
    clients = await Clients.start({
      nodes,
      shared,
      publicAddresses: PUBLIC_ADDRESSES,
      clientMachine: { plan: { directory: client.directory }, entry },
      node: () => ({ run }),
    });
  });

  after(async () => {
    // The clients are no children of their machine's systemd.
    for (const pid of (await runChecked('ip', ['netns', 'pids', 'client'])).match(/\d+/g))
      await runChecked('sh', ['-c', `! grep -qs smb-client /proc/${pid}/cmdline || kill ${pid}`]);
    await Promise.all([client, ...nodes].map((machine) => machine.destroy()));
  });

  test('after systemctl stop ctdb on the leader, CTDB does not wait for its leader timeout', async (t) => {
    const leader = await trials('leader', 'systemctl stop ctdb');
    const other = await trials('other', 'systemctl stop ctdb');
    t.diagnostic(
      `systemctl stop ctdb: takes ${range(leader.tookS)} on the leader and ${range(other.tookS)} on another node; ` +
        `clients wait ${range(leader.pauseS)} and ${range(other.pauseS)}`,
    );
    assert.equal(leader.timeouts, 0);
    for (const journal of leader.journals) assert.doesNotMatch(journal, DROP_IN_OUTPUT);
  });

  test("the drop-in frees the lock when all of CTDB's processes are killed", async (t) => {
    const { pauseS, journals, timeouts } = await trials('leader', KILL);
    t.diagnostic(`all of CTDB's processes are killed: clients wait ${range((killed.pauseS = pauseS))}`);
    for (const journal of journals) {
      assert.match(journal, DROP_IN_OUTPUT);
      assert.match(journal, /Released: deleted/);
    }
    assert.equal(timeouts, 0);
  });

  test('with the unit of 1.3.0, all nodes stop at once and no handover fails', async () => {
    await untilHealthy();
    for (const { root } of nodes)
      writeFileSync(join(root, 'etc/systemd/system/old-handover.service'), OLD_UNIT);
    await onAll('systemctl daemon-reload; systemctl start old-handover');
    await onAll('systemctl stop ctdb');
    const journals = (await onAll('journalctl --quiet --unit old-handover')).join('');
    assert.match(journals, /nothing to hand over/);
    assert.doesNotMatch(journals, /handover-failed/);
  });

  test('after the same kill with a lock file, CTDB waits for its leader timeout', async (t) => {
    await onAll(`systemctl stop ctdb
      sed -i 's|^\\s*cluster lock.*|\\tcluster lock = /srv/lock|' /etc/ctdb/ctdb.conf
      rm /etc/systemd/system/ctdb.service.d/handover.conf
      systemctl daemon-reload`);
    await onAll('systemctl start ctdb');
    const { pauseS, timeouts } = await trials('leader', KILL);
    const ratio = median(killed.pauseS) / median(pauseS);
    t.diagnostic(
      `the same with a lock file: clients wait ${range(pauseS)}; ratio of the medians ${ratio.toFixed(2)}`,
    );
    assert.equal(timeouts, TRIALS);
  });
});
