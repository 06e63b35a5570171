import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';

export type OwnAddress = NetworkInterfaceInfo & { readonly name: string };

/**
 * The addresses of this host, each with the name of its interface. Only interfaces that are up and have a carrier count.
 * Undefined when the kernel does not say, as under systemd's RestrictAddressFamilies= without AF_NETLINK.
 */
export function readOwnAddresses(): OwnAddress[] | undefined {
  try {
    return Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
      all.map((one) => ({ ...one, name })),
    );
  } catch {
    return undefined;
  }
}

/** The zone of a link-local address is the name of an interface, or its number. */
export const isInZone = ({ name, scopeid }: OwnAddress, zone: string): boolean =>
  name === zone || String(scopeid ?? 0) === zone;
