/** The events (events.ts) of the soak that witnesses and rivals watch: cuts, half cuts, hangs, stuns, stops and bans, of any length. */
import { setTimeout as delay } from 'node:timers/promises';
import { banned, briefResets, halfCut, oversleeps, stopped, stunned, windowMsOf } from './scripts.ts';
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
 * `secondsOf(ctdb)` is its greatest length. One that `asks` CTDB for a stop ends sessions however short it is.
 */
function watched(name, fields, scriptOf) {
  const run = async (scene, seconds) => {
    const trial = await Trial.begin(scene.bed);
    const lengthMs = seconds * 1_000;
    const script = { lasts: () => delay(lengthMs), ...scriptOf(trial, scene, lengthMs) };
    if (!fields.asks && seconds < keepaliveOf(trial.leader) * HARMLESS_SHARE) script.mayStop = [];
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

// A machine that stands still until CTDB gives it up loses writes, whatever runs on it (docs/limits.md).
const longestStunS = (ctdb) => keepaliveOf(ctdb.node(0)) - 2;

const stunOf = (role) =>
  watched(
    `${role} is stunned`,
    { hits: [role], moves: role === 'leader', secondsOf: longestStunS },
    (trial, { [role]: node, deaths }, lengthMs) => ({
      ...stunned(trial, node),
      // A leader that keeps the lock is back at etcd before it is back at the nodes, and they stop (docs/limits.md).
      mayStop: role === 'leader' ? trial.ctdb.nodes : [node],
      lasts: async () => {
        const death = { pnn: node.pnn, atMs: Date.now() };
        deaths.push(death);
        await delay(lengthMs);
        await trial.end();
        death.wokeAtMs = Date.now();
        // TCP's backoff can double the silence.
        await delay(lengthMs / 2);
      },
    }),
  );

const commandsOf = (role) =>
  Object.entries({ stop: stopped, ban: banned }).map(([command, scriptOf]) =>
    watched(
      `${role} gets ctdb ${command}`,
      { hits: [role], moves: role === 'leader', asks: true, secondsOf: () => BEYOND_S },
      (trial, scene) => scriptOf(trial, scene[role]),
    ),
  );

export const PARTITIONS = [
  ...ROLES.flatMap((role) => NETWORK_SETS.map((set) => cutOf(role, set))),
  ...ROLES.flatMap((role) => [halfCutOf(role, 'third'), oneWayOf(role, 'third'), hangOf(role)]),
  oneWayOf('other', 'leader'),
];

export const ABSENCES = ROLES.flatMap((role) => [stunOf(role), ...commandsOf(role)]);

/** No fault at all, so nobody may stop. */
export const NOTHING = watched('nothing', { secondsOf: () => 60 }, () => ({ fault: () => undefined }));

/** The faults that no fence can be ahead of (docs/limits.md). Each resolves to the `windowMs`, and the witnesses' `outcomes`. */
export const WINDOWS = Object.entries({
  'a cut by TCP resets': (trial, node) => ({ lost: [node], fault: () => trial.network.reset(node, 'nodes') }),
  'TCP resets for 0.7 s': briefResets,
  'a pause beyond the keepalive': oversleeps,
}).map(([name, scriptOf]) => ({
  name,
  run: async ({ bed, other }) => {
    const trial = await Trial.begin(bed);
    const script = scriptOf(trial, other);
    const result = await trial.play(script);
    return { ...result, windowMs: windowMsOf(result, script) };
  },
}));
