import { EtcdError } from '../../../base/errors.ts';
import { clusterIdText, hexId } from '../../../base/ids.ts';
import { ONE_CLUSTER } from '../../../cluster/cluster-guard.ts';
import type { ListedMember } from '../../../etcd/admin.ts';
import { MAJORITY } from '../../../etcd/errors.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Finding, type Findings, note, ok, problem, warning } from '../finding.ts';

// cdf818194e3a8c32, made of the defaults of --initial-cluster and --initial-cluster-token.
const STANDALONE_ID = '14841639068965178418';

/** The decimal IDs of the clusters that respond. None when this user may read nothing. */
export function clusterIdsOf({ probes = [] }: Facts): string[] {
  return [...new Set(probes.flatMap(({ header }) => header?.clusterId ?? []))];
}

/** The first member list that an endpoint gave, or why none did. */
export function memberListOf({ memberLists = [] }: Facts): readonly ListedMember[] | EtcdError | undefined {
  return (memberLists.find(({ members }) => !(members instanceof EtcdError)) ?? memberLists.at(-1))?.members;
}

export function notShown(what: string, { kind, message }: EtcdError): string {
  return kind === 'permission'
    ? `etcd shows ${what} only to its administrators`
    : `etcd did not show ${what}: ${message}`;
}

export function* checkClusterId(facts: Facts): Findings {
  const { config } = facts;
  const ids = clusterIdsOf(facts);
  if (ids.length === 0) return;
  const text = ids.map(clusterIdText).join(' and ');
  if (ids.length > 1)
    yield problem('cluster-several', `hosts lead to ${ids.length} clusters, ${text}`, ONE_CLUSTER);
  else if (config?.expectedClusterId !== undefined)
    yield ok(
      'cluster-expected',
      `ID ${text}, as in ${config.given.clusterId ? 'the lock string' : 'expected_cluster_id'}`,
    );
  else if (ids.includes(STANDALONE_ID))
    yield ok(
      'cluster-ok',
      `ID ${text}; every standalone etcd with default options has this ID, so --cluster-id does not tell them apart`,
    );
  else
    yield ok(
      'cluster-ok',
      `ID ${text}; --cluster-id ${text} in the lock string would refuse any other cluster; add it only with CTDB stopped on all nodes`,
    );
}

export function* checkRaftLeader({ probes = [], unreachable }: Facts): Findings {
  if (unreachable === undefined) return; // a member that has a leader may still respond
  const leaderless = probes.filter(({ status }) => status?.leaderId === '0');
  const verdict = leaderless.length === probes.length ? problem : warning;
  for (const { endpoint } of leaderless)
    yield verdict(
      'leader-none',
      'the member has no raft leader, and waits for its peers',
      MAJORITY,
      endpoint,
    );
  const leaders = [...new Set(probes.flatMap(({ status }) => status?.leaderId ?? []))].filter(
    (id) => id !== '0',
  );
  const [leader] = leaders;
  if (leaders.length > 1)
    yield warning(
      'leader-several',
      `members follow different raft leaders, ${leaders.map(hexId).join(' and ')}`,
      'run check again, and if this repeats, check the network between the members',
    );
  else if (leader !== undefined && leaderless.length === 0) {
    const endpoint = probes.find(({ header }) => header?.memberId === leader)?.endpoint;
    yield ok('leader-ok', `all follow ${endpoint ?? `member ${hexId(leader)}`}`);
  }
  for (const { endpoint } of probes.filter(({ status }) => status?.isLearner))
    yield warning(
      'leader-learner',
      'the member is a learner and cannot serve the lock',
      "repeat join on its machine; without join, remove it from hosts until etcd's owner has promoted it",
      endpoint,
    );
}

/** Compares the endpoints with the member list. */
export function* checkMembers(facts: Facts): Findings {
  const { config, endpoints = [], probes = [], unreachable = [] } = facts;
  const listed = memberListOf(facts);
  if (config === undefined || listed === undefined) return;
  if (listed instanceof EtcdError) {
    yield note('members-unseen', notShown('its members', listed));
    return;
  }
  const reached = new Map(probes.map(({ endpoint, header }) => [header?.memberId, endpoint]));
  for (const { endpoint, header } of probes) {
    if (header === undefined) continue;
    const twin = reached.get(header.memberId) ?? endpoint;
    if (twin !== endpoint) yield note('members-twin', `leads to the same member as ${twin}`, endpoint);
    if (!listed.some(({ id }) => id === header.memberId))
      yield problem('members-stranger', 'is not a member of this cluster', 'remove it from hosts', endpoint);
  }
  // As in the helper (`lock/others.ts`).
  if (reached.size === 1 && unreachable.length > 0 && listed.length < endpoints.length)
    yield problem(
      'etcd-stores',
      `only one member answers, and hosts has more endpoints (${endpoints.length}) than the cluster has members (${listed.length}): the others may lead to another cluster, so the helper refuses the lock`,
      ONE_CLUSTER,
    );
  const voters = listed.filter(({ isLearner }) => !isLearner);
  const missing = voters.filter(({ id }) => !reached.has(id));
  const areAllIdentified = unreachable.length === 0 && !reached.has(undefined);
  if (areAllIdentified && config.srvDomain === undefined && config.useOtherMembers)
    for (const member of missing) yield missingMember(member, reached.size < endpoints.length);
  // A member that no endpoint leads to may run all the same.
  yield faultTolerance(voters.length, Math.min(missing.length, unreachable.length), facts.view !== undefined);
  if (!config.useOtherMembers)
    yield warning(
      'members-one',
      'allow_reconnect is no, so only the first host is used',
      'remove allow_reconnect',
    );
}

function missingMember({ id, name, clientUrls }: ListedMember, hasTwins: boolean): Finding {
  const addresses = clientUrls.map((url) => url.replace(/^https?:\/\//, '')).join(' or ') || 'its address';
  return warning(
    'members-missing',
    `hosts do not lead to member ${name || hexId(id)} (${clientUrls.join(' ') || 'never started'})`,
    hasTwins
      ? 'several names in hosts lead to one member: correct their addresses in DNS or /etc/hosts'
      : `add ${addresses} to hosts, so that the lock survives a failure of the others`,
  );
}

/** @param hasQuorum the lock could be read, so the members that this node does not reach may reach each other */
function faultTolerance(voters: number, down: number, hasQuorum: boolean): Finding {
  const spare = Math.ceil(voters / 2) - 1 - down;
  const who =
    down > 0
      ? `${voters - down} of ${voters} voting members answer`
      : `${voters} voting member${voters === 1 ? '' : 's'}`;
  if (spare < 0)
    return hasQuorum
      ? warning(
          'members-few',
          `${who}: etcd has a quorum, but this node cannot use the other members`,
          'fix the lines above; a firewall has to let each node reach the client port of every member',
        )
      : problem('members-few', `${who}: too few to serve the lock`, MAJORITY);
  const message = `${who}: the lock survives the loss of ${spare}`;
  if (spare > 0) return ok('members-ok', message);
  return warning(
    'members-few',
    message,
    down > 0
      ? 'fix the other members'
      : "grow to 3 members with init and join; without join, ask etcd's owner to add them as learners first",
  );
}
