/** A decimal ID of a member or cluster in hex, as etcdctl shows it. */
export const hexId = (id: string): string => BigInt(id).toString(16);

/**
 * A cluster ID in hex, as etcd's logs show it. It gets the prefix `0x` when it has no letter, because it could be read
 * as a decimal number otherwise.
 * @param id a decimal uint64
 */
export function clusterIdText(id: string): string {
  const hex = hexId(id);
  return /[a-f]/.test(hex) ? hex : `0x${hex}`;
}
