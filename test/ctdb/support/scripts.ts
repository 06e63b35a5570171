/** Arguments of `Trial.play` that several scenes and the soak use. */
import { setTimeout as delay } from 'node:timers/promises';
import { GIVEN_UP, INACTIVE } from './log.ts';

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

/** The script in which `begin` makes a node inactive, and the commands `ends` of `ctdb` bring it back. */
export function inactive(trial, node, begin, ends) {
  const [rivalOn] = [trial.leader, trial.other].filter((one) => one !== node);
  const fault = async () => {
    for (const end of ends) trial.defer(() => tell(node, end));
    // The rivals ask from this moment on, while a command still waits for the recovery.
    const isInactive = trial.awaitLine(INACTIVE, [node]).then(() => trial.witnesses.startRivals());
    await Promise.all([begin(), isInactive]);
  };
  const bystanders = trial.ctdb.others(node).map((one) => trial.plansOf(one)[0]);
  return { lost: [node], plans: [...trial.plansOf(node, rivalOn), ...bystanders], fault };
}

/** A command of `ctdb` that takes effect at once. The tool then waits for a takeover run, which can be put off or fail. */
export const tell = (node, ...words) => node.run('ctdb', ['-T', '2', ...words]);

export const stopped = (trial, node) => inactive(trial, node, () => tell(node, 'stop'), ['continue']);

export const banned = (trial, node) => inactive(trial, node, () => tell(node, 'ban', '600'), ['unban']);

/** The whole machine stands still, as for a snapshot: it does not even acknowledge packets. */
export const stunned = (trial, node) => ({
  lost: [node],
  fault: async () => {
    await node.cable.cut();
    trial.pause(node);
    trial.defer(() => node.cable.mend());
  },
});

/** A node is paused until `sleeps` resolves, and wakes without the other nodes and etcd. The script notes `wokeAtMs`. */
export function pausedAndCutOff(trial, node, sleeps) {
  let wake;
  const script = {
    lost: [node],
    fault: async () => {
      wake = trial.pause(node);
      await trial.network.cut(node, 'nodes', 'etcd');
    },
    lasts: async () => {
      await sleeps();
      script.wokeAtMs = Date.now();
      wake();
      await trial.untilTakenOver([node]);
    },
  };
  return script;
}

/** The pause lasts until rivals write the node's files. */
export function oversleeps(trial, node) {
  const isWritten = ({ witness, rival }) => witness.node !== node || rival.records.length >= 10;
  return pausedAndCutOff(trial, node, () => trial.witnesses.until('the rivals write', isWritten, 90_000));
}

/** A firewall answers with resets for 0.7 s. CTDB gives the node up at once, and can have it back a second later. */
export const briefResets = (trial, node) => ({
  lost: [node],
  fault: () => trial.network.reset(node, 'nodes'),
  lasts: async () => {
    await delay(700);
    await trial.network.heal();
    await trial.awaitLine(GIVEN_UP);
    await delay(3 * AFTERMATH_MS);
  },
});

/** For how long two nodes served one file: from a rival's grant, or from `wokeAtMs`, to its witness's last write. */
export const windowMsOf = ({ outcomes }, { wokeAtMs = 0 } = {}) =>
  Math.max(
    0,
    ...outcomes.flatMap(({ witness, rival, gapMs }) =>
      gapMs < 0 ? witness.records.at(-1).atMs - Math.max(rival.grantedMs, wokeAtMs) : [],
    ),
  );
