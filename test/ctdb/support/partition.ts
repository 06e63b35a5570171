/** The events (events.ts) of the soak that witnesses and rivals watch: cuts, half cuts and hangs, of any length. */
import { setTimeout as delay } from 'node:timers/promises';
import { halfCut } from './scripts.ts';
import { Trial } from './trial.ts';

// Beyond CTDB's keepalive: an election, and the recovery of the other side.
const BEYOND_S = 15;

// TCP's backoff doubles a silence, and the fence acts a margin ahead of CTDB. Below this share of the keepalive, nobody may stop.
const HARMLESS_SHARE = 0.2;

const ROLES = ['leader', 'other'];

const NETWORK_SETS = ['nodes', 'etcd', 'clients'].reduce(
  (sets, network) => [...sets, [network], ...sets.map((set) => [...set, network])],
  [],
);

/** The seconds of silence after which CTDB gives a node up, at the earliest. */
export const keepaliveOf = ({ plan: { tunables } }) => tunables.KeepaliveInterval * tunables.KeepaliveLimit;

/**
 * An event whose script (scripts.ts) comes from `scriptOf(trial, scene, lengthMs)`. Its `run` resolves to the trial's result.
 * `secondsOf(ctdb)` is its greatest length.
 */
function watched(name, fields, scriptOf) {
  const run = async (scene, seconds) => {
    const trial = await Trial.begin(scene.bed);
    const lengthMs = seconds * 1_000;
    const script = { lasts: () => delay(lengthMs), ...scriptOf(trial, scene, lengthMs) };
    if (seconds < keepaliveOf(trial.leader) * HARMLESS_SHARE) script.mayStop = [];
    return trial.play(script);
  };
  return { name, isWatched: true, secondsOf: (ctdb) => keepaliveOf(ctdb.node(0)) + BEYOND_S, ...fields, run };
}

/** A node loses networks: at once, or every other time one by one, in any order. */
function cutOf(role, networks) {
  const [splits, losesEtcd] = ['nodes', 'etcd'].map((network) => networks.includes(network));
  const fields = { hits: [role], moves: role === 'leader', etcd: losesEtcd };
  return watched(`${role} loses ${networks.join(' and ')}`, fields, (trial, scene, lengthMs) => {
    const { [role]: node, random, ctdb } = scene;
    const later = [...networks];
    const first = random(2) === 0 ? later.splice(0) : later.splice(random(later.length), 1);
    // A leader that keeps etcd recovers alone, and the others stop.
    const mayLeadAlone = role === 'leader' && !first.includes('etcd');
    const mayBeLost = role === 'other' || losesEtcd;
    const lasts = async () => {
      const stepMs = lengthMs / (later.length + 1);
      while (later.length > 0) {
        await delay(stepMs);
        const [network] = later.splice(random(later.length), 1);
        console.log(`  then it loses ${network}`);
        await trial.network.cut(node, network);
      }
      await delay(stepMs);
    };
    return {
      lost: [node],
      mayStop: splits ? ctdb.nodes.filter((one) => (one === node ? mayBeLost : mayLeadAlone)) : [],
      fault: () => trial.network.cut(node, ...first),
      lasts,
    };
  });
}

const halfCutOf = (role, peer) =>
  watched(`${role} loses ${peer}`, { hits: [role, peer], moves: true }, (trial, scene, lengthMs) => ({
    ...halfCut(trial, scene[role], scene[peer]),
    lasts: async () => {
      await delay(lengthMs * 0.8);
      trial.witnesses.wakeWitnesses();
      await delay(lengthMs * 0.2);
    },
  }));

const oneWayOf = (role, peer) =>
  watched(`${role} does not hear ${peer}`, { hits: [role, peer], moves: true }, (trial, scene) => ({
    mayStop: [scene[role], scene[peer]],
    plans: [...trial.plansOf(scene[role], scene[peer]), ...trial.plansOf(scene[peer], scene[role])],
    fault: () => trial.network.deafen(scene[role], [scene[peer]]),
  }));

const hangOf = (role) =>
  watched(
    `${role} has a hung ctdbd`,
    { hits: [role], moves: role === 'leader' },
    (trial, { [role]: node }) => ({
      lost: [node],
      fault: () => trial.hang(node.ctdbd()),
    }),
  );

export const PARTITIONS = [
  ...ROLES.flatMap((role) => NETWORK_SETS.map((set) => cutOf(role, set))),
  ...ROLES.flatMap((role) => [halfCutOf(role, 'third'), oneWayOf(role, 'third'), hangOf(role)]),
  oneWayOf('other', 'leader'),
];

/** No fault at all, so nobody may stop. */
export const NOTHING = watched('nothing', { secondsOf: () => 60 }, () => ({ fault: () => undefined }));

/** CTDB gives a node up at once when a firewall answers with resets, so no fence can be ahead of it. */
export const RESETS = watched('other gets resets', {}, (trial, { other }) => ({
  lost: [other],
  fault: () => trial.network.reset(other, 'nodes'),
  lasts: () => trial.untilTakenOver([other]),
}));
