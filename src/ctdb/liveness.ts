/**
 * Notices a ctdbd that hangs. The other nodes give such a node up, but cannot recover while its helper keeps the lock.
 */
import { type Clock, sleepUntil } from '../base/clock.ts';
import type { RunCommand } from '../base/command.ts';
import { runCtdb } from './tool.ts';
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
