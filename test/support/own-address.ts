import { networkInterfaces } from 'node:os';

const found = Object.values(networkInterfaces())
  .flat()
  .find(({ internal, family }) => !internal && family === 'IPv4')?.address;

/** For a list of nodes: where another machine could reach this one. Without such an address, one that nobody has (RFC 5737). */
export const OWN_ADDRESS = found ?? '198.51.100.1';

/** The options of a test in which something has to answer there. */
export const NEEDS_OWN_ADDRESS = { skip: found === undefined && 'needs an IPv4 address beside loopback' };
