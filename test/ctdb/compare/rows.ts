/** What is compared: each fault, with the node that it hits, the timing profile, and its length if it ends by itself. */
import { PROFILES } from '../../../src/ctdb/profiles.ts';
import { limitsOf, QUIET_MS } from '../../../src/fence/timing.ts';

/** These last until the other nodes have taken over. */
const LASTING = ['stop', 'ban', 'shutdown', 'kill', 'power'];

const SELF_ENDING = ['cut', 'stall', 'hang'];

const ROLES = { default: ['leader'], fast: ['leader', 'follower'] };

/** Lengths, in seconds, at which a release was worse than a lock file. */
const KNOWN_LENGTHS = {
  'default leader cut': [14],
  'default leader stall': [14],
  'default leader hang': [24, 50],
  // The second is in the window of the exception `short-cut`, in which both healthy nodes stop.
  'fast leader cut': [3.3, 3.8],
};

/** After these faults of the leader, CTDB must not wait for its leader timeout, as it does with a lock file. */
const ELECTS_AT_ONCE = { default: ['shutdown', 'kill'], fast: [] };

function limitsOfProfile(profile) {
  const { KeepaliveInterval, KeepaliveLimit } = PROFILES[profile].tunables;
  return limitsOf(KeepaliveInterval * KeepaliveLimit * 1_000);
}

/** A length in seconds before, between and after the moments of the fence's timeline: a known one, or else the middle. */
export function lengthsOf({ releaseMs, patienceMs, lastMomentMs, giveUpMs }, known = []) {
  // The middle of the last span is twice the time to the give-up, when the others have long recovered.
  const moments = [0, QUIET_MS, releaseMs, patienceMs, lastMomentMs, giveUpMs, 3 * giveUpMs];
  return moments.slice(1).flatMap((toMs, index) => {
    const fromMs = moments[index];
    const within = known.filter((lengthS) => fromMs <= lengthS * 1_000 && lengthS * 1_000 < toMs);
    return within.length > 0 ? within : Math.round((fromMs + toMs) / 200) / 10;
  });
}

/**
 * Whether our pause is work for the processor, while that with a lock file is a timer. Other clusters would lengthen only ours.
 * A hang that ends after the fence has acted, and before CTDB gives the node up, costs a recovery only with our lock.
 */
function runsAlone({ fault, lengthS, electsAtOnce = false, limits: { patienceMs, giveUpMs } }) {
  return electsAtOnce || (fault === 'hang' && patienceMs <= lengthS * 1_000 && lengthS * 1_000 < giveUpMs);
}

function rowOf(profile, role, fault, more) {
  const name = [profile, role, fault, more.lengthS ?? []].flat().join(' ');
  const row = { name, profile, role, fault, limits: limitsOfProfile(profile), ...more };
  return { locks: ['ours', 'fcntl'], runsAlone: runsAlone(row), ...row };
}

/** Each is `{ name, profile, role, fault, limits, locks, runsAlone, lengthS?, electsAtOnce? }`. */
export const ROWS = [
  rowOf('default', 'leader', 'handover', { locks: ['ours'] }),
  ...Object.entries(ROLES).flatMap(([profile, roles]) =>
    roles.flatMap((role) => [
      ...LASTING.map((fault) =>
        rowOf(profile, role, fault, { electsAtOnce: ELECTS_AT_ONCE[profile].includes(fault) }),
      ),
      ...SELF_ENDING.flatMap((fault) =>
        lengthsOf(limitsOfProfile(profile), KNOWN_LENGTHS[`${profile} ${role} ${fault}`]).map((lengthS) =>
          rowOf(profile, role, fault, { lengthS }),
        ),
      ),
    ]),
  ),
];

/** Those of alone.ts, in the order in which a cluster meets them. */
export const ALONE_ROWS = [
  ...['stop', 'ban', 'shutdown', 'kill'].map((fault) => rowOf('default', 'follower', fault, {})),
  ...['shutdown', 'kill', 'power'].map((fault) => rowOf('default', 'leader', fault, {})),
];
