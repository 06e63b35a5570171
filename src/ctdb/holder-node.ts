import type { HolderRecord } from '../lock/holder-record.ts';

/**
 * The node on which a holder runs: the only one whose address is in its record. Undefined for a key of another program, and
 * for a helper before 1.2.0, which records no addresses. One up to 1.3.0, or one that ctdbd has not answered, records those of
 * its host, which can be of no node or of several.
 */
export function nodeOfHolder<Node extends { readonly address: string }>(
  record: Pick<HolderRecord, 'addresses'> | null | undefined,
  nodes: readonly Node[],
): Node | undefined {
  const [node, another] = nodes.filter(({ address }) => record?.addresses?.includes(address));
  return another === undefined ? node : undefined;
}
