import { networkInterfaces } from 'node:os';

// Each renewal reads the holder's record, so it has to stay small on a node with hundreds of public addresses. The
// kernel lists the primary addresses of an interface first.
const MOST_PER_FAMILY = 4;
const MOST_ADDRESSES = 64;

/**
 * The addresses at which other hosts can reach this one, as inet_ntop(3) writes them; undefined when unknown. Those of an
 * interface without a carrier are missing.
 */
export function hostAddresses(): string[] | undefined {
  try {
    return Object.values(networkInterfaces())
      .flatMap((all = []) => Object.values(Object.groupBy(all, ({ family }) => family)))
      .flatMap((ofFamily) => ofFamily.slice(0, MOST_PER_FAMILY))
      .filter(({ address, scopeid }) => !/^(127\.|::1$)/.test(address) && !scopeid)
      .map(({ address }) => address)
      .slice(0, MOST_ADDRESSES);
  } catch {
    return undefined; // a sandbox without netlink
  }
}
