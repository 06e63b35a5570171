import type { HolderRecord } from '../lock/holder-record.ts';

/**
 * The node on which a holder runs: the only one whose address is in its record. Undefined for a key of another program, and
 * for a record without addresses. A helper that ctdbd has not answered records all addresses of its host. Those can match no
 * node, or several.
 */
export function nodeOfHolder<Node extends { readonly address: string }>(
  record: Pick<HolderRecord, 'addresses'> | null | undefined,
  nodes: readonly Node[],
): Node | undefined {
  const [node, another] = nodes.filter(({ address }) => record?.addresses?.includes(address));
  return another === undefined ? node : undefined;
}
