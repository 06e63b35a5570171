import { BlockList, connect, isIP } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { readOwnAddresses } from '../base/interfaces.ts';
import type { Endpoint } from '../config/config.ts';
import { lookUp } from './names.ts';

// An address of this host answers in less than a millisecond, or not at all behind a firewall.
const LIMIT_MS = 250;
// The names of loopback addresses are in /etc/hosts, which is read at once.
const NAMES_LIMIT_MS = 1_000;

// A connection to 0.0.0.0 or :: goes to loopback.
const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8);
LOOPBACK.addAddress('0.0.0.0');
LOOPBACK.addAddress('::1', 'ipv6');
LOOPBACK.addAddress('::', 'ipv6');

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 6 ? 'ipv6' : 'ipv4');
export const isLoopback = (address: string): boolean => LOOPBACK.check(address, familyOf(address));

/** True when all endpoints lead to loopback addresses, whatever they are called. */
async function areLoopback(endpoints: readonly Endpoint[]): Promise<boolean> {
  const elsewhere = endpoints.map(async ({ host }) => {
    const addresses = await lookUp(host).catch(() => undefined);
    if (addresses?.every(isLoopback) === true) throw new Error('loopback');
    return false;
  });
  const all = Promise.any(elsewhere).catch(() => true);
  return Promise.race([all, delay(NAMES_LIMIT_MS, false, { ref: false })]);
}

/** The first of `addresses` that belongs to this host, however it is spelled. Undefined also when that is unknown. */
function findOwn(addresses: readonly string[]): string | undefined {
  const own = new BlockList();
  for (const { address } of readOwnAddresses() ?? []) own.addAddress(address, familyOf(address));
  return addresses.find((address) => own.check(address, familyOf(address)));
}

/** True when something accepts a connection there. */
function answers(host: string, port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ host, port, timeout: LIMIT_MS }, () => {
    resolve(true);
  });
  for (const event of ['error', 'timeout'])
    socket.on(event, () => {
      resolve(false);
    });
  return promise.finally(() => socket.destroy());
}

/**
 * Whether the other nodes of CTDB use the same endpoints. `no`: all are loopback addresses, and their ports do not answer
 * at this node's own address. An etcd with one member is then another one on each node, as distributions start it by
 * default. `unclear`: the ports do answer there, so the other nodes can, if `hosts` has that address on them. Never rejects.
 * @param endpoints none with `srv_domain`, whose records are the same for all nodes
 * @param nodeAddresses those of CTDB's nodes; called only for loopback endpoints. When they are unknown, or none is this
 * host's, nothing shows that another node reaches the endpoints, and the result is `no`
 */
export async function isShared(
  endpoints: readonly Endpoint[],
  nodeAddresses: () => Promise<readonly string[] | undefined>,
): Promise<'yes' | 'no' | 'unclear'> {
  if (endpoints.length === 0 || !(await areLoopback(endpoints))) return 'yes';
  const nodes = await nodeAddresses();
  if (nodes === undefined) return 'no';
  // Nodes with loopback addresses are all on one host.
  if (nodes.length < 2 || nodes.every(isLoopback)) return 'yes';
  const own = findOwn(nodes.filter((node) => !isLoopback(node)));
  if (own === undefined) return 'no';
  const found = await Promise.all(endpoints.map(({ port }) => answers(own, port)));
  return found.includes(true) ? 'unclear' : 'no';
}
