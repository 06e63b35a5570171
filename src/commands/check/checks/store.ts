/** Whether all endpoints and all nodes use one store. With two, each grants the lock: a split brain. */
import { EtcdError } from '../../../base/errors.ts';
import { hexId } from '../../../base/ids.ts';
import { ONE_CLUSTER } from '../../../cluster/cluster-guard.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, ok, problem, warning } from '../finding.ts';
import { memberListOf } from './cluster.ts';

export function* checkSameCluster({ memberLists = [], revisions = [] }: Facts): Findings {
  // A member keeps its ID when its name or its addresses change.
  const [first, ...others] = memberLists.flatMap(({ endpoint, members }) =>
    members instanceof EtcdError
      ? []
      : {
          endpoint,
          ids: members
            .map(({ id }) => hexId(id))
            .sort()
            .join(', '),
        },
  );
  for (const { endpoint, ids } of others)
    if (first !== undefined && ids !== first.ids)
      yield problem(
        'store-members',
        `its members are ${ids}, and those of ${first.endpoint} are ${first.ids}: it is another cluster`,
        ONE_CLUSTER,
        endpoint,
      );
  let highest = { endpoint: '', revision: 0n };
  for (const { endpoint, revision } of revisions) {
    if (revision >= highest.revision) highest = { endpoint, revision };
    else
      yield problem(
        'store-behind',
        `its revision is ${revision.toString()}, and ${highest.endpoint} has shown ${highest.revision.toString()}: it is another store, or was restored from a backup`,
        ONE_CLUSTER,
        endpoint,
      );
  }
}

/**
 * Only an endpoint of the same store knows a new lease. The IDs cannot show this: standalone members can have the same
 * cluster ID and member ID. Keys cannot either: `make-mirror` copies keys, but not leases.
 */
export function* checkSameStore({ dryRun }: Facts): Findings {
  const lookups = dryRun?.leaseLookups ?? [];
  const known = lookups.filter(({ isKnown }) => isKnown).map(({ endpoint }) => endpoint);
  const strangers = lookups.filter(({ isKnown }) => isKnown === false);
  for (const { endpoint } of strangers)
    yield problem(
      'store-another',
      `does not know a lease that ${known.join(' and ')} has just granted: it is another store, so two nodes could both take the lock (split brain)`,
      'list in hosts only the members that one etcdctl member list shows; if the holder uses another etcd cluster, first stop CTDB on all nodes',
      endpoint,
    );
  if (known.length > 1 && strangers.length === 0)
    yield ok(
      'store-ok',
      `${known.length} endpoints lead to one store: a lease that one grants is known to all`,
    );
}

/** True for a standalone etcd that only this node can reach, or that perhaps only this node uses. */
export function isNodeLocal(facts: Facts): boolean {
  const members = memberListOf(facts);
  return (facts.sharing ?? 'yes') !== 'yes' && !(members instanceof EtcdError) && members?.length === 1;
}

export function* checkSharing(facts: Facts): Findings {
  if (!isNodeLocal(facts)) return;
  const remedy =
    'set hosts to addresses that all nodes reach, the same on each; if that is another etcd cluster, first stop CTDB on all nodes';
  // The helper refuses the first kind (`lock/others.ts`).
  yield facts.sharing === 'no'
    ? problem(
        'etcd-local',
        'no other node of CTDB can reach this etcd, so each node would take its own lock (split brain)',
        remedy,
      )
    : warning(
        'etcd-local',
        'hosts has only loopback addresses, so each node with a standalone etcd takes its own lock (split brain)',
        remedy,
      );
}
