import { printable } from '../cli/output.ts';
import type { Contender } from '../inspect/lock-view.ts';

/** `fs2 (PNN 1), pid 4711`, or a description of a key that no helper wrote. */
export function describeContender({ record, value, isNamedByLease, key }: Contender): string {
  if (record !== null) {
    const pnn = record.pnn === undefined ? '' : ` (PNN ${record.pnn})`;
    return printable(`${record.host}${pnn}, pid ${record.process.pid}`);
  }
  if (isNamedByLease && value === '') return "etcdctl lock, or another client of etcd's own lock";
  return isNamedByLease ? 'a client of etcd, not this helper' : `a foreign key, ${printable(key)}`;
}
