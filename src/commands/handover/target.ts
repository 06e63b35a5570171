import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { ctdbLeader, ownPnn, pnnOfHost } from '../../ctdb/tool/leader.ts';
import type { CommandContext } from '../context.ts';
import { joinedCluster } from '../joined.ts';
import { withoutCtdbd } from './plan.ts';

/**
 * The PNN of a node, by its address, by the name that `init` was given for it, or by its host name.
 * @throws {SetupError} unless CTDB has exactly one such node
 */
export async function pnnOfTarget(target: string, { host, run }: CommandContext): Promise<number> {
  const isTarget = (name: string): boolean => name.toLowerCase() === target.toLowerCase();
  const address = (await joinedCluster())?.nodes.find(({ name }) => isTarget(name))?.address;
  // The host's own name often resolves to a loopback address.
  const pnn = await (address === undefined && isTarget(host.hostName)
    ? ownPnn(run)
    : pnnOfHost(address ?? target, run));
  if (pnn !== undefined) return pnn;
  const leader = await ctdbLeader(run);
  if (leader.kind === 'silent') throw withoutCtdbd(leader);
  throw new SetupError(
    'handover-target',
    `cannot tell which node ${quote(target)} is`,
    'give its number, or its address as ctdb listnodes prints it',
  );
}
