import { outputOf, type RunCommand } from '../../base/command.ts';
import { runCtdb } from './run.ts';

/** The tunables that matter to the lock, with CTDB's names and defaults (ctdb-tunables(7)). Times are in seconds. */
export const DEFAULT_TUNABLES = {
  KeepaliveInterval: 5,
  KeepaliveLimit: 5,
  ControlTimeout: 60,
  RecoveryDropAllIPs: 120,
  RerecoveryTimeout: 10,
  EnableBans: 1,
};
export type Tunables = Readonly<typeof DEFAULT_TUNABLES>;

/** The tunables of the running ctdbd, by default this node's; undefined when it does not answer. */
export async function readTunables(run: RunCommand, pnn?: number): Promise<Tunables | undefined> {
  const text = outputOf(await runCtdb(run, [...(pnn === undefined ? [] : ['-n', String(pnn)]), 'listvars']));
  return text === undefined ? undefined : parseTunables(text);
}

// As strtoul(3) with base 0 reads it: hexadecimal, octal or decimal.
const ASSIGNMENT = /^[ \t]*(\w+)[ \t]*=[ \t]*\+?(?:0x([\da-f]+)|(0[0-7]*)|(\d+))(.*)/i;

/**
 * Reads lines of the form `Name = 1` as ctdbd does (samba, ctdb/common/tunable.c and lib/util/tini.c). It ignores a line
 * with anything after the number, even a comment.
 * @param earlier the values of tunables without a line
 * @param isLenient what follows the number is ignored instead, as by the event script that read the file up to CTDB 4.16
 */
export function parseTunables(
  text: string,
  earlier: Tunables = DEFAULT_TUNABLES,
  isLenient = false,
): Tunables {
  const tunables = { ...earlier };
  const names = Object.keys(tunables) as (keyof Tunables)[];
  const lines = text
    .replace(/^[ \t]*[#;].*/gm, '')
    .replace(/\\[ \t\r]*\n/g, '')
    .split('\n');
  for (const line of lines) {
    if (/^\s*(?:=|\[[^\]]*$)/.test(line)) break; // a syntax error ends the file
    const [, word = '', hex, octal, decimal, rest = ''] = ASSIGNMENT.exec(line) ?? [];
    const name = names.find((one) => one.toLowerCase() === word.toLowerCase());
    if (name === undefined || (rest.trim() !== '' && !isLenient)) continue;
    tunables[name] = Number(hex ? `0x${hex}` : octal ? `0o${octal}` : decimal) >>> 0;
  }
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
