import type { HolderRecord } from '../lock/holder-record.ts';

/**
 * The node on which a holder runs: the only one whose address is in its record. Undefined for a key of another program, and
 * for a helper before 1.2.0, which records no addresses. A helper up to 1.3.0 records all addresses of its host, and so does
 * one that ctdbd has not answered. Those can match no node, or several.
 */
export function nodeOfHolder<Node extends { readonly address: string }>(
  record: Pick<HolderRecord, 'addresses'> | null | undefined,
  nodes: readonly Node[],
): Node | undefined {
  const [node, another] = nodes.filter(({ address }) => record?.addresses?.includes(address));
  return another === undefined ? node : undefined;
}
