import { printable } from '../cli/output.ts';
import { nodeOfHolder } from '../ctdb/holder-node.ts';
import type { KnownNode } from '../ctdb/tool/nodes.ts';
import type { Contender } from '../inspect/lock-view.ts';
import { nodeName } from './node-name.ts';

/** `fs2 (node 1, 10.0.0.2), pid 4711`, or a description of a key that no helper wrote. */
export function describeContender(
  { record, value, isNamedByLease, key }: Contender,
  known: readonly KnownNode[] = [],
): string {
  if (record !== null) {
    // The holder can be a node that this one does not list, and have the number of another.
    const addresses = [...new Set(known.flatMap(({ address }) => address ?? []))];
    const [only, another] = record.addresses ?? [];
    const address =
      nodeOfHolder(
        record,
        addresses.map((one) => ({ address: one })),
      )?.address ?? (another === undefined ? only : undefined);
    return `${nodeName({ name: record.host, pnn: record.pnn, address }, known)}, pid ${record.process.pid}`;
  }
  if (isNamedByLease && value === '') return "etcdctl lock, or another client of etcd's own lock";
  return isNamedByLease ? 'a client of etcd, not this helper' : `a foreign key, ${printable(key)}`;
}
