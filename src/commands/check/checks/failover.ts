/** How the timing of the lock and that of CTDB work together. See "Timing profiles" in docs/tuning.md. */
import { PROFILES } from '../../../ctdb/profiles.ts';
import { DEFAULT_TUNABLES, nodeTimeoutOf, type Tunables } from '../../../ctdb/tool/tunables.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, note, warning } from '../finding.ts';

// A lease that outlives its raft leader starts anew. With etcd's defaults: up to 2 s for the election, 1 s that the new
// raft leader adds, and 0.5 s until it looks for expired leases.
const RAFT_FAILOVER_S = 3.5;
// A contender waits about this long for a lease that is expiring (lock/contention.ts).
const CONTENDER_WAIT_S = 3.5;
// From taking the lock until the addresses have moved.
const RECOVERY_S = 2;
// TCP's backoff turns a network fault of 2 s into 3.5 s, and the last packet can be 1 s older than the fault.
const LEAST_NODE_TIMEOUT_S = 5;
// Up to here, a leader timeout that outlasts the keepalive saves more after a power loss than it costs after a crash.
const LONGEST_USEFUL_LEADER_TIMEOUT_S = 9;

export const keepaliveText = ({ KeepaliveInterval, KeepaliveLimit }: Tunables): string =>
  `KeepaliveInterval=${KeepaliveInterval}, KeepaliveLimit=${KeepaliveLimit}`;

/** The settings in seconds; undefined unless CTDB runs this helper. */
function settingsOf({ config, ctdb }: Facts) {
  if (config === undefined || ctdb?.tunables === undefined || ctdb.lockString.kind !== 'helper')
    return undefined;
  const { tunables, conf } = ctdb;
  const { earliestMs, latestMs } = nodeTimeoutOf(tunables);
  return {
    tunables,
    fence: config.fence,
    ttlS: config.ttlMs / 1_000,
    leaderTimeoutS: conf.leaderTimeoutS,
    earliestS: earliestMs / 1_000,
    latestS: latestMs / 1_000,
    keepalive: keepaliveText(tunables),
  };
}

/** The outage after the leader's node has lost power, and the settings that make it longer than it has to be. */
export function* checkOutage(facts: Facts): Findings {
  const settings = settingsOf(facts);
  // CTDB before 4.16 has no leader timeout, and elects in another way.
  if (!settings?.leaderTimeoutS) return;
  const { ttlS, leaderTimeoutS, latestS, keepalive } = settings;
  // CTDB's own election, if it starts before the node is given up, waits for it, fails, and is repeated after another timeout.
  const isEarly = leaderTimeoutS <= latestS;
  const electionS = (isEarly ? latestS : 0) + leaderTimeoutS;
  const freeS = ttlS + RAFT_FAILOVER_S;
  const repeats = Math.max(0, Math.ceil((freeS - CONTENDER_WAIT_S - electionS) / leaderTimeoutS));
  // The fences call an election as soon as the lock is free. A node that has tried in vain by then does not listen.
  const leaderS = repeats === 0 ? latestS : electionS + repeats * leaderTimeoutS;
  const outageS = Math.ceil(Math.max(leaderS, freeS) + RECOVERY_S);
  yield note(
    'ctdb-outage',
    `clients wait up to ${outageS} s when the leader loses power (${keepalive}, leader timeout = ${leaderTimeoutS}, lock_ttl = ${ttlS})`,
  );

  const betterS = Math.max(
    latestS < LONGEST_USEFUL_LEADER_TIMEOUT_S ? latestS + 1 : 0,
    PROFILES.default.leaderTimeoutS,
  );
  if (isEarly && leaderTimeoutS !== betterS && leaderTimeoutS >= PROFILES.default.leaderTimeoutS)
    yield note(
      'ctdb-early-election',
      `the leader timeout of ${leaderTimeoutS} s expires before CTDB gives a silent node up (${latestS} s), so clients wait for both unless a fence calls the election; the best value is ${betterS}`,
    );
  if (repeats > 0 && latestS * 1_000 < nodeTimeoutOf(DEFAULT_TUNABLES).latestMs)
    yield warning(
      'ctdb-late-lease',
      `CTDB elects ${electionS} s after a power loss, but the lost leader's lease can last ${freeS} s`,
      `set lock_ttl below ${electionS}, or use all settings of one timing profile`,
    );
}

/** CTDB lets others open the files of a node that it has given up, although that node may still write to them. */
export function* checkKeepalive(facts: Facts): Findings {
  const settings = settingsOf(facts);
  if (settings === undefined || settings.earliestS >= LEAST_NODE_TIMEOUT_S) return;
  const { KeepaliveInterval, KeepaliveLimit } = PROFILES.fast.tunables;
  yield warning(
    'ctdb-keepalive',
    `with ${settings.keepalive}, CTDB gives a node up too soon for a fence, so a network fault of 2 s can lose writes`,
    `set at least KeepaliveInterval=${KeepaliveInterval} and KeepaliveLimit=${KeepaliveLimit} in ctdb.tunables`,
  );
}

/** How long clients are served without etcd. */
export function* checkEtcdOutage(facts: Facts): Findings {
  const settings = settingsOf(facts);
  if (settings === undefined) return;
  const limitS = settings.tunables.RecoveryDropAllIPs;
  const isRaised = limitS > DEFAULT_TUNABLES.RecoveryDropAllIPs;
  const advice =
    settings.fence && settings.tunables.EnableBans !== 0 && !isRaised
      ? `, which the fence lets you raise to ${PROFILES.default.tunables.RecoveryDropAllIPs}`
      : '';
  yield note(
    'ctdb-etcd-outage',
    `without etcd, all nodes drop their public addresses ${limitS} s after the lock is lost (RecoveryDropAllIPs${advice})`,
  );
}
