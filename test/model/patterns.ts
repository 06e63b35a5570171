/**
 * Holds the rule to its invariant for every pattern of cuts: at the last moment before CTDB gives a node up, two nodes that
 * have lost each other do not both have a permission. Sets of nodes are bit masks.
 */
import { decide } from '../../src/fence/rule.ts';
import { factsOf, LIMITS, peerOf } from '../support/fence-doubles.ts';

const has = (set, pnn) => ((set >> pnn) & 1) === 1;

/** What a node with etcd can know of each true state of the lock. `leader` holds it, or did last. */
const VIEWS = {
  renewed: (leader) => [true, undefined].map((isRenewing) => ({ pnn: leader, isRenewing })),
  idle: (leader) => [false, undefined].map((isRenewing) => ({ pnn: leader, isRenewing })),
  free: () => [undefined],
};

/** Whether a node can get a permission, with or without etcd. It reaches `near`, and gets the notes of `heard`. */
function mayServe({ size, leader, lock, voters }, pnn, near, heard) {
  const peers = Array.from({ length: size }, (_, other) =>
    peerOf(other, {
      silentMs: has(near, other) ? 0 : LIMITS.lastMomentMs,
      hasVote: has(voters, other),
      standing: has(heard, other) ? 'serving' : undefined,
    }),
  ).filter((peer) => peer.pnn !== pnn);
  const facts = factsOf({
    self: { pnn, hasVote: has(voters, pnn) },
    peers,
    leader: has(near, leader) ? leader : undefined,
    lastLeader: leader,
  });
  return [0, Infinity].some((lockAgeMs) =>
    VIEWS[lock](leader).some((holder) => !decide({ ...facts, holder, lockAgeMs }).startsWith('fence-')),
  );
}

/** All cases but the cuts. In every second one, the last node is no lmaster, and so has no vote. */
function casesOf(size) {
  const all = (1 << size) - 1;
  const cases = [];
  for (let leader = 0; leader < size; leader += 1)
    for (const lock of Object.keys(VIEWS))
      for (const voters of [all, all >> 1]) cases.push({ size, leader, lock, voters });
  return cases;
}

/**
 * Every direction between two nodes, and every node's way to etcd, is cut or not. A ping needs both directions. A note needs
 * one here; where TCP stalls it for lack of the other, the pattern is one with both cut.
 * @returns the number of patterns, and the first violation
 */
export function checkAllPatterns(size) {
  const cases = casesOf(size);
  const all = (1 << size) - 1;
  // For each node and what it reaches and hears: the cases in which it may serve, as a bit mask.
  const permitted = new Int32Array(size << (2 * size));
  for (let index = 0; index < permitted.length; index += 1) {
    const [pnn, near, heard] = [index >> (2 * size), (index >> size) & all, index & all];
    if (!has(near, pnn) || (near & heard) !== 0) continue;
    for (const [nth, one] of cases.entries())
      if (mayServe(one, pnn, near, heard)) permitted[index] |= 1 << nth;
  }

  const graphs = 2 ** (size * (size - 1));
  const [from, near, serves] = [[], [], []];
  for (let graph = 0; graph < graphs; graph += 1) {
    for (let to = 0; to < size; to += 1) {
      const others = (graph >> (to * (size - 1))) & (all >> 1);
      const below = (1 << to) - 1;
      from[to] = (others & below) | (1 << to) | ((others & ~below) << 1);
    }
    for (let pnn = 0; pnn < size; pnn += 1) {
      let heard = 0;
      near[pnn] = 0;
      for (let other = 0; other < size; other += 1) {
        if (!has(from[pnn], other)) continue;
        heard |= from[other];
        if (has(from[other], pnn)) near[pnn] |= 1 << other;
      }
      serves[pnn] = permitted[(pnn << (2 * size)) | (near[pnn] << size) | (heard & ~near[pnn])];
      if (near[pnn] === all && serves[pnn] !== 2 ** cases.length - 1)
        return { violation: `node ${pnn} of ${size} stops although all nodes answer` };
      for (let other = 0; other < pnn; other += 1) {
        const both = has(near[pnn], other) ? 0 : serves[pnn] & serves[other];
        if (both === 0) continue;
        const where = { ...cases[31 - Math.clz32(both)], hearsFrom: from.map((set) => set.toString(2)) };
        return { violation: `nodes ${other} and ${pnn} both serve: ${JSON.stringify(where)}` };
      }
    }
  }
  return { patterns: graphs * 2 ** size };
}
