import type { CommandOutcome, RunCommand } from '../base/command.ts';
import { outputOf, runCtdb } from './tool.ts';

/** The tunables that matter to the lock, with CTDB's names and defaults (ctdb-tunables(7)). Times are in seconds. */
export const DEFAULT_TUNABLES = {
  KeepaliveInterval: 5,
  KeepaliveLimit: 5,
  RecoveryDropAllIPs: 120,
  RerecoveryTimeout: 10,
  EnableBans: 1,
};
export type Tunables = Readonly<typeof DEFAULT_TUNABLES>;

/** The tunables of the running ctdbd; undefined when it does not answer. */
export async function readTunables(run: RunCommand, timeoutMs?: number): Promise<Tunables | undefined> {
  return tunablesOf(await runCtdb(run, ['listvars'], timeoutMs));
}

/** Reads the outcome of `ctdb listvars`. */
export function tunablesOf(outcome: CommandOutcome): Tunables | undefined {
  const text = outputOf(outcome);
  return text === undefined ? undefined : parseTunables(text);
}

/** Reads lines of the form `Name = 1`, in any case as CTDB does. A tunable without a line has its default. */
export function parseTunables(text: string): Tunables {
  const tunables = { ...DEFAULT_TUNABLES };
  for (const name of Object.keys(tunables) as (keyof Tunables)[])
    for (const [, value] of text.matchAll(new RegExp(`^[ \\t]*${name}[ \\t]*=[ \\t]*(\\d+)`, 'gim')))
      tunables[name] = Number(value);
  return tunables;
}

/**
 * When CTDB gives a node up, counted from its last packet. CTDB counts whole intervals without a packet
 * (samba, ctdb/server/ctdb_keepalive.c), so the instant varies by one interval.
 */
export function nodeTimeoutOf({
  KeepaliveInterval,
  KeepaliveLimit,
}: Pick<Tunables, 'KeepaliveInterval' | 'KeepaliveLimit'>): { earliestMs: number; latestMs: number } {
  const intervalMs = KeepaliveInterval * 1_000;
  return { earliestMs: intervalMs * KeepaliveLimit, latestMs: intervalMs * (KeepaliveLimit + 1) };
}
