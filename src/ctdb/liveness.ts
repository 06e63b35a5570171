/**
 * Notices a node that has the lock and does not lead. No other node can recover the cluster while its helper keeps the lock.
 */
import { type Clock, sleepUntil } from '../base/clock.ts';
import type { RunCommand } from '../base/command.ts';
import { outputOf, runCtdb } from './tool.ts';
import { DEFAULT_TUNABLES, nodeTimeoutOf, type Tunables, tunablesOf } from './tunables.ts';

// A holder that renews for much longer after the other nodes have given it up looks like the far side of a partition,
// and they fence themselves. A probe costs about 15 ms of processor time.
const PROBE_INTERVAL_MS = 3_000;

// A pause of the whole machine can use up the timeout of a probe, so a second probe has to confirm the silence. The
// slowest answer seen from a working ctdbd took 0.67 s.
const CONFIRM_TIMEOUT_MS = 2_000;

/**
 * Resolves once ctdbd has been silent for as long as CTDB needs to give a node up, with that time in milliseconds. The
 * probe is `ctdb listvars`, so the time follows `ctdb setvar`. Only silence counts: a tool that is missing or fails
 * shows no hang, and a ctdbd that has exited takes our parent with it. After `signal` is aborted it stops, and its
 * result is not used.
 */
export async function untilCtdbdHangs(run: RunCommand, clock: Clock, signal: AbortSignal): Promise<number> {
  let tunables: Tunables = DEFAULT_TUNABLES;
  const isSilentFor = async (timeoutMs: number): Promise<boolean> => {
    if (signal.aborted) return false;
    const outcome = await runCtdb(run, ['listvars'], timeoutMs);
    tunables = tunablesOf(outcome) ?? tunables;
    return outcome.kind === 'timeout';
  };
  // The first probe, which learns the tunables, comes right after the answer to CTDB.
  for (let pauseMs = 0; !signal.aborted; pauseMs = PROBE_INTERVAL_MS) {
    await sleepUntil(clock, clock.now() + pauseMs, signal);
    const timeoutMs = Math.max(nodeTimeoutOf(tunables).earliestMs - CONFIRM_TIMEOUT_MS, CONFIRM_TIMEOUT_MS);
    if ((await isSilentFor(timeoutMs)) && (await isSilentFor(CONFIRM_TIMEOUT_MS)))
      return timeoutMs + CONFIRM_TIMEOUT_MS;
  }
  return 0;
}

// A leader broadcasts every second, also during a recovery. Between taking the lock and its first broadcast it can wait
// 30 s for a silent node (RecoverTimeout), so the probes together take longer than that.
const LEADER_PROBE_S = 10;
const LEADER_PROBES = 4;

/**
 * Resolves once a working ctdbd has heard of no leader for 40 s. A former leader that wakes from a hang or a pause sends
 * one more broadcast. The new leader believes it and stops leading, but keeps the lock, and no election changes that
 * (samba, `leader_handler` and `cluster_lock_election` in ctdb/server/ctdb_recoverd.c). After `signal` is aborted it stops.
 */
export async function untilLeaderless(run: RunCommand, clock: Clock, signal: AbortSignal): Promise<void> {
  const probeMs = LEADER_PROBE_S * 1_000;
  let probeAtMs = clock.now();
  let misses = 0;
  while (misses < LEADER_PROBES) {
    await sleepUntil(clock, probeAtMs + probeMs, signal);
    if (signal.aborted) return;
    probeAtMs = clock.now();
    const outcome = await runCtdb(run, ['-t', String(LEADER_PROBE_S), 'leader'], 2 * probeMs);
    misses = outputOf(outcome) === 'UNKNOWN' ? misses + 1 : 0;
  }
}
