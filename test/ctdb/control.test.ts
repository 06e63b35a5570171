// The client of ctdbd's socket against each release of CTDB. Samba does not promise this protocol to others.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { checkControlContract, connectTo, PUBLIC_ADDRESSES } from '../support/control-contract.ts';
import { runChecked } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { CtdbCluster } from './support/cluster.ts';
import { makeHub } from './support/hub.ts';
import { Judge } from './support/judge.ts';
import { RECOVERED } from './support/log.ts';
import { CTDB_RELEASES } from './support/node.ts';

/** Each step is a message's doing: the election that CTDB holds after `leader timeout` logs "Start election". */
async function checkElections(cluster, nodes) {
  const first = await cluster.allOk(nodes);
  const second = nodes.find((node) => node !== first);
  using onFirst = connectTo(first.socketPath());
  using onSecond = connectTo(second.socketPath());
  const judge = new Judge(cluster);
  const move = async (from, to, resign, call) => {
    const step = new Judge(cluster);
    resign();
    await step.awaitLine(/^Releasing cluster lock/, [from]);
    await waitFor('the holder has exited', () => from.holder() === undefined);
    const hasTaken = () => (call(), step.lines(/^Took cluster lock/, [to]).length > 0);
    await waitFor('the other node takes the lock', hasTaken, { withinMs: 30_000, everyMs: 200 });
    await onFirst.until('it broadcasts', () => onFirst.heard.leaders.at(-1) === to.pnn);
  };
  // As `handover`, as the fences, and as a holder. A node that has resigned ignores calls for 3 s.
  await move(
    first,
    second,
    () => onSecond.client.resign(second.pnn),
    () => onFirst.client.callElection(second.pnn),
  );
  await move(
    second,
    first,
    () => onSecond.client.resign(),
    () => onFirst.client.callElection('this'),
  );
  await move(
    first,
    second,
    () => onFirst.client.resign(),
    () => onFirst.client.callElection('all'),
  );
  assert.deepEqual(judge.lines(/^Start election/), []);
}

async function checkCallIsIgnored(cluster, nodes) {
  const leader = await cluster.allOk(nodes);
  const { pid } = leader.holder();
  using own = connectTo(leader.socketPath());
  own.client.callElection('all');
  await own.until('the call has come back', () => own.heard.leaders.length > 0);
  assert.equal(await cluster.allOk(nodes), leader);
  assert.equal(leader.holder().pid, pid);
}

async function checkRecoveryMode(cluster, nodes) {
  const leader = await cluster.allOk(nodes);
  const judge = new Judge(cluster);
  using own = connectTo(leader.socketPath());
  own.client.setRecoveryMode();
  for (const node of nodes) await judge.awaitLine(RECOVERED, [node]);
}

async function checkTakeoverRun(cluster, node) {
  using own = connectTo(node.socketPath());
  const hosts = await new Promise((resolve) => own.client.readAddressHosts(resolve));
  assert.deepEqual(hosts, [node.pnn, node.pnn]);
  // More than once, because one run may have another reason.
  for (let nth = 0; nth < 3; nth += 1) {
    const judge = new Judge(cluster);
    own.client.askForTakeoverRun(node.pnn);
    await judge.awaitLine(/^Takeover run completed successfully/);
  }
}

/** A leader goes on when the broadcast of another is contradicted. */
async function checkNaming(cluster, nodes) {
  const leader = await cluster.allOk(nodes);
  const judge = new Judge(cluster);
  using own = connectTo(leader.socketPath());
  own.client.nameLeader(nodes.find((node) => node !== leader).pnn);
  own.client.nameLeader(leader.pnn);
  await own.until(
    'it broadcasts again',
    () => own.heard.leaders.filter((pnn) => pnn === leader.pnn).length > 2,
  );
  assert.deepEqual(judge.lines(/^Start election/), []);
}

const ANNOUNCE = `
  const { ControlClient } = await import('${new URL('../../src/ctdb/socket/control.ts', import.meta.url)}');
  const client = new ControlClient(process.argv[1], () => undefined);
  const state = () => new Promise((resolve) => client.readState(resolve));
  await state();
  client.announceAddresses(0);
  await state();
  await state();
  client.close();`;

/** `other` believes that the public address is elsewhere, until `node` announces it. */
async function checkAnnouncement(node, other) {
  const [address] = PUBLIC_ADDRESSES;
  const wrong = '02:00:00:00:00:01';
  const ip = async (on, words) => (await on.run('ip', words.split(' '))).stdout;
  const isWrong = async () => (await ip(other, `neighbor show ${address}`)).includes(wrong);
  await waitFor('the node has the address', async () => (await ip(node, 'address')).includes(address), {
    withinMs: 120_000,
    everyMs: 250,
  });
  // CTDB itself announces an address that it has taken, three times, 1.1 s apart.
  const staysWrong = async () => {
    await ip(other, `neighbor replace ${address} lladdr ${wrong} dev pub0 nud stale`);
    await delay(1_500);
    return isWrong();
  };
  await waitFor("CTDB's own announcements are over", staysWrong, { withinMs: 30_000 });
  // The client looks for the address among the devices of its own network.
  const inNetwork = [`--net=/proc/${node.ctdbd().pid}/ns/net`, process.execPath];
  await runChecked('nsenter', [...inNetwork, '--input-type=module', '--eval', ANNOUNCE, node.socketPath()]);
  await waitFor('the address is announced', async () => !(await isWrong()));
  assert.match(await ip(other, `neighbor show ${address}`), /lladdr/);
}

describe("ctdbd's socket", { concurrency: true }, () => {
  before(makeHub);
  for (const release of ['bullseye', ...CTDB_RELEASES])
    test(`the CTDB of ${release} keeps the contract`, async () => {
      await using cluster = await CtdbCluster.boot({
        release,
        lock: 'fcntl',
        tunables: { RerecoveryTimeout: 2 },
      });
      const [node, other] = cluster.nodes;
      const lines = PUBLIC_ADDRESSES.map((address) => `${address}/${address.includes(':') ? 64 : 24} pub0\n`);
      await writeFile(join(node.plan.directory, 'etc/public_addresses'), lines.join(''));
      // A link of their own, because the other clusters on the hub have the same public addresses.
      const [pid, otherPid] = [node, other].map((one) => one.entry('ip')[1]);
      await runChecked(
        'ip',
        `link add pub0 netns ${pid} type veth peer name pub0 netns ${otherPid}`.split(' '),
      );
      for (const one of [node, other]) await one.run('ip', ['link', 'set', 'pub0', 'up']);
      // Most roots lack ethtool, without which the node is unhealthy and gets no address.
      await writeFile(
        join(node.plan.directory, 'etc/script.options'),
        "ethtool() { echo 'Link detected: yes'; }\n",
      );
      await Promise.all([node.startCtdb(), other.startCtdb()]);
      await waitFor('ctdbd has started', () => node.recoverd(), { withinMs: 60_000 });
      const hasBroadcasts = release !== 'bullseye';
      await checkAnnouncement(node, other);
      await checkTakeoverRun(cluster, node);
      await (hasBroadcasts ? checkElections : checkCallIsIgnored)(cluster, [node, other]);
      if (hasBroadcasts) await checkNaming(cluster, [node, other]);
      await checkRecoveryMode(cluster, [node, other]);
      await checkControlContract({
        socket: node.socketPath(),
        addresses: node.plan.addresses,
        hasBroadcasts,
        setTunable: (name, value) => node.ctdb('setvar', name, String(value)),
        turnLeaderRoleOff: () => node.ctdb(hasBroadcasts ? 'setleaderrole' : 'setrecmasterrole', 'off'),
        isRecoveryDeferred: (seconds) =>
          readFileSync(node.log.file, 'latin1').includes(`Disabling recoveries for ${seconds} seconds`),
        stop: () => node.run('/usr/bin/ctdb', ['-T', '5', 'stop']),
      });
    });
});
