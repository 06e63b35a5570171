/**
 * CTDB lets no banned or stopped node lead. But a recovery daemon that waits for silent nodes does not know of its node's flags,
 * and answers the call for an election. Its lock would keep the healthy nodes fenced, so its helper has to leave the lock free.
 */
import type { DaemonState } from '../ctdb/socket/control-port.ts';

/** Undefined for a node that may lead. */
export function inactivityOf({ banS, isStopped }: DaemonState): 'banned' | 'stopped' | undefined {
  if (banS > 0) return 'banned';
  return isStopped ? 'stopped' : undefined;
}
