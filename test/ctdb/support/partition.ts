// Judges a partition by what clients can get, and by when nodes stop.
import assert from 'node:assert/strict';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../../support/wait.ts';

export const FENCED = /\[fence-(no-etcd|other-side)\]$/;
/** ctdbd has acted on a ban. */
export const BANNED = /^Banning this node/;
/** The end of a recovery, on each node that took part. */
export const RECOVERED = /^Recovery has finished/;

/** CTDB gives a node up after 3 to 4 s. */
export const SHORT_KEEPALIVE = { KeepaliveInterval: 1, KeepaliveLimit: 3 };

/** How long a node that did not lead may go on after the other side's recovery (docs/safety.md). */
export const FOLLOWER_WINDOW_MS = 15_000;

/** From the return of the network until a fenced node is back. */
export const BACK_MS = 30_000;

let files = 0;

/** Asks every node, at its own address, for one file exclusively. Resolves to those that grant it, and when. */
async function grantsOf({ nodes, shared, clientMachine }) {
  files += 1;
  const file = `exclusive${files}`;
  await writeFile(join(shared, 'data', file), '');
  await copyFile(new URL('./smb-open.py', import.meta.url), join(shared, 'smb-open.py'));
  const args = ['/shared/smb-open.py', 'data', file, '4', ...nodes.map(({ address }) => address)];
  const { status, stdout, stderr } = await clientMachine.run('/usr/bin/python3', args);
  assert.equal(status, 0, stderr);
  const times = new Map(stdout.split('\n').map((line) => line.split(' granted ')));
  return nodes
    .filter(({ address }) => times.has(address))
    .map((node) => ({ node, atMs: Number(times.get(node.address)) }));
}

export const nodesThatGrant = async (ctdb) => (await grantsOf(ctdb)).map(({ node }) => node.pnn);

/** The public addresses that a node's kernel has. */
export async function publicAddressesOn(node) {
  const { stdout } = await node.run('ip', ['-oneline', 'address']);
  return node.plan.publicAddresses.filter((address) => stdout.includes(` ${address}/`));
}

/** One node of `side` grants an exclusive file. The other nodes do not, and drop their public addresses. */
export async function assertOnlySideServes(ctdb, side) {
  const isOfSide = (pnn) => side.includes(ctdb.node(pnn));
  const isGranted = async () => {
    const pnns = await nodesThatGrant(ctdb);
    assert.ok(pnns.length <= 1 && pnns.every(isOfSide), `split brain: nodes ${pnns.join()} grant one file`);
    return pnns.length === 1;
  };
  await waitFor('a node grants the file', isGranted, { withinMs: 60_000 });
  for (const node of ctdb.others(...side)) {
    const hasNone = async () => (await publicAddressesOn(node)).length === 0;
    await waitFor(`node ${node.pnn} has no public address`, hasNone, { withinMs: 10_000, everyMs: 500 });
  }
}

// With its defaults, CTDB gives a node up within 30 s.
const SPLIT_S = 30 + FOLLOWER_WINDOW_MS / 1_000;

const lastMs = (node, pattern) => node.log.grep(pattern).at(-1)?.atMs ?? 0;

/** For `seconds`, no two nodes grant one file, except a node that did not lead, within its window and before its ban. */
async function watchGrants(ctdb, seconds) {
  for (const endMs = Date.now() + seconds * 1_000; Date.now() < endMs; await delay(1_000)) {
    const grants = await grantsOf(ctdb);
    const [recovered, ...behind] = grants.sort(
      (a, b) => lastMs(b.node, RECOVERED) - lastMs(a.node, RECOVERED),
    );
    for (const { node, atMs } of behind) {
      const afterMs = atMs - lastMs(recovered.node, RECOVERED);
      const text = `nodes ${node.pnn} and ${recovered.node.pnn} grant one file, ${(afterMs / 1_000).toFixed(1)} s after the recovery`;
      const mustHaveStopped = [BANNED, /^Lock lost/].some(
        (pattern) => lastMs(node, RECOVERED) < lastMs(node, pattern) && lastMs(node, pattern) < atMs,
      );
      assert.ok(afterMs < FOLLOWER_WINDOW_MS && !mustHaveStopped, `split brain: ${text}`);
      console.log(`  WITHIN THE WINDOW: ${text}`);
    }
  }
}

/** An event (events.ts) in which a node loses networks one by one, and gets them back in another order. */
function partitionEvent(role, networks) {
  const [splits, losesEtcd] = ['nodes', 'etcd'].map((network) => networks.includes(network));
  const run = async ({ ctdb, random, [role]: node }, seconds) => {
    const [whole, cut] = [[...networks], []];
    const draw = (list) => list.splice(random(list.length), 1)[0];
    try {
      while (whole.length > 0) {
        const network = draw(whole);
        await node.cut(network);
        cut.push(network);
        const lastingS = whole.length > 0 ? random(2) * random(SPLIT_S) : seconds + (splits ? SPLIT_S : 0);
        console.log(`  node ${node.pnn} loses ${network}, then ${lastingS} s`);
        await watchGrants(ctdb, lastingS);
      }
    } finally {
      while (cut.length > 0) {
        await delay(random(3_000));
        await node.reconnect(draw(cut));
      }
    }
  };
  return {
    name: `${role} loses ${networks.join(' and ')}`,
    seconds: splits ? 10 : 30,
    hits: [role],
    moves: role === 'leader',
    // CTDB bans a node whose lock check fails in one recovery after the other.
    mayBan: losesEtcd,
    mayFence: (isHit, id) => {
      if (!splits) return false;
      if (role === 'leader') return isHit ? losesEtcd : id === 'fence-other-side';
      return isHit;
    },
    run,
  };
}

const NETWORK_SETS = ['nodes', 'etcd', 'clients'].reduce(
  (sets, network) => [...sets, [network], ...sets.map((set) => [...set, network])],
  [],
);

/** Every combination of the three networks, for the leader and for another node. */
export const PARTITIONS = ['leader', 'other'].flatMap((role) =>
  NETWORK_SETS.map((set) => partitionEvent(role, set)),
);
