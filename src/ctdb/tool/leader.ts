import { isIP, isIPv6, SocketAddress } from 'node:net';
import { outputOf, type RunCommand } from '../../base/command.ts';
import { type NoAnswer, noAnswerOf } from './daemon.ts';
import { nodeOfHolder } from '../holder-node.ts';
import { listNodes } from './nodes.ts';
import { runCtdb } from './run.ts';

/** What CTDB on this node says about its leader. */
export type CtdbLeader =
  | { readonly kind: 'leader'; readonly pnn: number }
  /** CTDB runs, and no node is the leader. */
  | { readonly kind: 'none' }
  | ({ readonly kind: 'silent' } & NoAnswer);

const LOOKUP_TIMEOUT_MS = 4_000;

const pnnIn = (output = ''): number | undefined => (/^[0-9]{1,5}$/.test(output) ? Number(output) : undefined);

/** Runs `ctdb leader`, which was called `ctdb recmaster` up to 4.15. Never rejects. */
export async function ctdbLeader(run: RunCommand, timeoutMs?: number): Promise<CtdbLeader> {
  for (const command of ['leader', 'recmaster']) {
    const outcome = await runCtdb(run, [command], timeoutMs);
    if (outcome.kind !== 'exited') break;
    const pnn = pnnIn(outputOf(outcome));
    if (pnn !== undefined) return { kind: 'leader', pnn };
    if (outputOf(outcome)?.toUpperCase() === 'UNKNOWN') return { kind: 'none' };
  }
  // Where there is no leader, `ctdb leader` waits for one until its timeout (seen with 4.17.12).
  const outcome = await runCtdb(run, ['pnn'], timeoutMs);
  return outputOf(outcome) === undefined ? { kind: 'silent', ...noAnswerOf(outcome) } : { kind: 'none' };
}

/** The number of this node; undefined when ctdbd does not answer. */
export async function ownPnn(run: RunCommand, timeoutMs?: number): Promise<number | undefined> {
  return pnnIn(outputOf(await runCtdb(run, ['pnn'], timeoutMs)));
}

/** The number of the node that has one of these addresses, or without them an address of `host`. */
export async function pnnOfHost(
  host: string,
  run: RunCommand,
  known?: readonly string[],
): Promise<number | undefined> {
  const [nodes, addresses] = await Promise.all([listNodes(run), known ?? addressesOf(host, run)]);
  return nodeOfHolder({ addresses }, nodes ?? [])?.pnn;
}

/** As CTDB writes them. A look-up by `getent` can be ended at its timeout, and one in this process cannot. */
async function addressesOf(host: string, run: RunCommand): Promise<string[] | undefined> {
  if (isIP(host) === 0)
    return outputOf(await run('getent', ['ahosts', host], LOOKUP_TIMEOUT_MS))?.split(/\s+/);
  return [new SocketAddress({ address: host, family: isIPv6(host) ? 'ipv6' : 'ipv4' }).address];
}
