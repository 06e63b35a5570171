/** Arguments of `Trial.play` that several scenes and the soak use. */
import { setTimeout as delay } from 'node:timers/promises';
import { GIVEN_UP } from './log.ts';

// Which node has a file's record in CTDB depends on a hash, so a single pair often shows nothing.
const PAIRS_OF_HALF_CUT = 5;

// After CTDB has given a node up: time for a rival to get a file, and for both to write.
const AFTERMATH_MS = 4_000;

export const followerIsCutOff = ({ other, network }, ...networks) => ({
  lost: [other],
  fault: () => network.cut(other, ...networks),
});

export const leaderIsCutOff = ({ leader, network }) => ({
  lost: [leader],
  fault: () => network.cut(leader, 'nodes', 'etcd'),
});

/** Two nodes lose each other, and nobody else. Either may stop. */
export function halfCut(trial, one, two) {
  const resting = (node, rivalOn) =>
    Array.from({ length: PAIRS_OF_HALF_CUT }, () => ({ node, address: node.address, rivalOn, rests: true }));
  return {
    mayStop: [one, two],
    plans: [
      ...[trial.plansOf(one, two), trial.plansOf(two, one), resting(one, two), resting(two, one)].flat(),
      ...trial.ctdb.others(one, two).flatMap((node) => trial.plansOf(node)),
    ],
    fault: () => trial.network.cut(one, two),
    lasts: async () => {
      for (const node of [one, two]) await trial.awaitLine(GIVEN_UP, [node]);
      await delay(AFTERMATH_MS / 2);
      trial.witnesses.wakeWitnesses();
      await delay(AFTERMATH_MS);
    },
  };
}

/** Each stop of the trial, as the node's number and the identifier of the cause. */
export const stopsOf = (trial) => trial.stops().map(({ node, id }) => [node.pnn, id]);

/** The same script where each node runs a member of etcd, and that of `node` goes with it. */
export const withMemberOf = (trial, node, script) => ({
  ...script,
  fault: async () => {
    await script.fault();
    trial.hang(trial.etcd.member(node.pnn));
  },
});
