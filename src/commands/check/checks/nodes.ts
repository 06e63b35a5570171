/** The other nodes, as this node's ctdbd sees them. */
import type { Facts } from '../../../inspect/facts.ts';
import { describeNodesDown } from '../../nodes-down.ts';
import { type Findings, problem, warning } from '../finding.ts';

export function* checkNodes({ config, ctdb }: Facts): Findings {
  const { roles = [], peers = [], areNodesUnknown } = ctdb ?? {};
  const silent = peers.filter(({ tunables }) => tunables === undefined).map(({ pnn }) => pnn);
  if (areNodesUnknown === true || silent.length > 0)
    yield warning(
      'ctdb-unknown',
      `cannot find out the state of ${areNodesUnknown === true ? 'the other nodes' : `node ${silent.join(' and node ')}`}: a node is silent, or this one is cut off`,
      'run ctdb status',
    );
  const down = describeNodesDown(roles);
  if (down === '') return;
  const isMissed = roles.some(({ isDisconnected }) => isDisconnected);
  // The others cannot tell a dead node from one that holds the lock behind a partition.
  const isFenced = config?.fence === true && ctdb?.lockString.kind === 'helper';
  yield warning(
    'ctdb-node-down',
    down + (isMissed && isFenced ? ': the next outage of etcd stops the other nodes' : ''),
    isMissed
      ? 'start CTDB there, or retire a node that is gone for good'
      : "see CTDB's log there; a fenced node comes back by itself, any other with ctdb unban or ctdb continue",
  );
}

/** A failover needs a second node that may lead. */
export function* checkLeaderRoles({ ctdb }: Facts): Findings {
  const roles = ctdb?.roles ?? [];
  const [first, second] = roles.filter(({ mayLead }) => mayLead === true);
  const off = roles.filter(({ mayLead }) => mayLead === false).map(({ pnn }) => pnn);
  if (second !== undefined || off.length === 0) return;
  yield (first === undefined ? problem : warning)(
    'ctdb-roles',
    `${first === undefined ? 'no connected node' : `only node ${first.pnn}`} may lead: the leader role is off on node ${off.join(' and node ')}`,
    'unless a handover is under way, run ctdb setleaderrole on there, and see leader capability in ctdb.conf',
  );
}
