/** The doubles of ctdbd's state and of the rule's facts. `checkControlContract` holds `stateOf` to real CTDB. */
import { limitsOf } from '../../src/fence/timing.ts';

export const LIMITS = limitsOf(25_000);

export const addressOf = (pnn) => `10.0.0.${pnn + 1}`;

/** A `DaemonState`: node 0 of three that serve, with CTDB's defaults. */
export function stateOf(changes = {}) {
  return {
    pnn: 0,
    nodes: [0, 1, 2].map((pnn) => ({ pnn, address: addressOf(pnn), isDisconnected: false })),
    vnnMap: [0, 1, 2],
    runState: 'running',
    generation: 7,
    isRecovered: true,
    hasEverRecovered: true,
    isRecovering: false,
    isFrozen: false,
    isStopped: false,
    isUnhealthy: false,
    banS: 0,
    clients: 2,
    mayBan: true,
    mayLead: true,
    deadMs: 25_000,
    intervalMs: 5_000,
    controlTimeoutMs: 60_000,
    publicAddresses: [],
    ...changes,
  };
}

export const peerOf = (pnn, changes) => ({ pnn, link: 'connected', silentMs: 0, hasVote: true, ...changes });

/** The `Facts` of node 1 of three that serve, where node 2 leads. `changes[0]` and `changes[2]` change those nodes. */
export function factsOf({ self, 0: first, 2: last, ...changes }) {
  return {
    limits: LIMITS,
    self: { pnn: 1, stage: 'running', silentMs: 0, hasVote: true, isServing: true, mayLead: true, ...self },
    peers: [peerOf(0, first), peerOf(2, last)],
    holder: { pnn: 2, isRenewing: true },
    lockAgeMs: 0,
    lastLeader: 2,
    hasBroadcasts: true,
    isFenced: false,
    stepsDown: false,
    ...changes,
  };
}
