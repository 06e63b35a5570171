import type { HolderRecord } from '../lock/holder-record.ts';

/**
 * The node on which a holder runs: the only one whose address its host has. Undefined for a key of another program, for a
 * helper before 1.2.0, which records no addresses, and where several nodes share a host.
 */
export function nodeOfHolder<Node extends { readonly address: string }>(
  record: Pick<HolderRecord, 'addresses'> | null | undefined,
  nodes: readonly Node[],
): Node | undefined {
  const [node, another] = nodes.filter(({ address }) => record?.addresses?.includes(address));
  return another === undefined ? node : undefined;
}
