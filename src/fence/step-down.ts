/**
 * A holder that is alone and unhealthy serves no public address, and keeps all other nodes fenced. So it steps down for a
 * while, in which they can take the lock.
 */
import type { DaemonState } from '../ctdb/socket/control-port.ts';
import type { Observation } from './facts.ts';
import { QUIET_MS } from './timing.ts';

// The others give this node up or wait for their bans to end, and hold an election. It has to end although the node is still
// unhealthy: they may be dead, and CTDB does not monitor a banned node.
const OFFER_MS = 20_000;

// Each offer that nobody takes can delay a node that has become healthy.
const REPEAT_MS = 300_000;

export class StepDown {
  #beganAtMs = -Infinity;

  /** Whether the node steps down now. Call it with each observation. */
  update(
    state: DaemonState | undefined,
    { self, peers, holder, limits }: Observation,
    nowMs: number,
  ): boolean {
    const isAlone = peers.every(({ link, silentMs }) => link !== 'connected' || silentMs >= limits.releaseMs);
    // If ctdbd has exited on all other nodes, or never ran there, no node waits for the lock.
    if (!isAlone || peers.every(({ link }) => link === 'closed')) return false;
    const isInTheWay = holder?.pnn === self.pnn && self.isServing && state?.isUnhealthy === true;
    const canBan = state?.mayBan === true && self.silentMs < QUIET_MS;
    if (isInTheWay && canBan && nowMs - this.#beganAtMs >= REPEAT_MS) this.#beganAtMs = nowMs;
    return nowMs - this.#beganAtMs < OFFER_MS;
  }
}
