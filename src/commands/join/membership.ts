/**
 * How a member without data gets into its cluster. A member that has lost its data has forgotten its votes, so it may only
 * come back as a new member.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { errorText, SetupError } from '../../base/errors.ts';
import { bootstrapIdOf, clientUrl, membersOf, peerUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { callGateway, type Gateway, type GatewayMember } from '../../etcd/gateway.ts';
import type { Plan } from '../../setup/plan.ts';

// A member accepts connections before it has a quorum, and does not answer them.
const PROBE_TIMEOUT_MS = 2_000;
// etcd gives up on a proposal after 7 s.
const CHANGE_TIMEOUT_MS = 10_000;
// etcd refuses a change of members until its peers have been connected for 5 s.
const CHANGE_ATTEMPTS = 8;

/** etcd's --initial-cluster-state and --initial-cluster. */
export interface Bootstrap {
  readonly state: 'new' | 'existing';
  readonly peers: readonly string[];
}

interface LiveCluster {
  readonly gateway: Gateway;
  readonly members: readonly GatewayMember[];
}

/** The cluster as the first of `urls` to answer knows it. */
function probe(urls: readonly string[], { cluster, ca, client }: Bundle): Promise<LiveCluster | undefined> {
  const probes = urls.map(async (url) => {
    const gateway = { url, timeoutMs: PROBE_TIMEOUT_MS, tls: { ca, cert: client, key: client } };
    const { header, members = [] } = await callGateway(gateway, '/v3/cluster/member/list', {});
    if (header?.cluster_id !== cluster.id) throw new Error('another cluster');
    return { gateway, members };
  });
  return Promise.any(probes).catch(() => undefined);
}

/** A linearizable read succeeds only with a quorum. */
const hasQuorum = ({ gateway }: LiveCluster): Promise<boolean> =>
  callGateway(gateway, '/v3/kv/range', { key: 'AA==' }).then(
    () => true,
    () => false,
  );

async function changeMembers(
  { gateway }: LiveCluster,
  change: 'add' | 'remove',
  body: object,
): Promise<unknown> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await callGateway(
        { ...gateway, timeoutMs: CHANGE_TIMEOUT_MS },
        `/v3/cluster/member/${change}`,
        body,
      );
    } catch (error) {
      const reason = errorText(error);
      if (attempt === CHANGE_ATTEMPTS || !reason.includes('unhealthy cluster')) {
        const remedy = 'start or replace the other members, then repeat the command';
        throw new SetupError('join-quorum', `etcd did not ${change} the member: ${reason}`, remedy);
      }
    }
    await delay(1_000);
  }
}

/** @param replace the administrator says that this node takes the place of a dead one */
export async function planMembership(plan: Plan, bundle: Bundle, replace: boolean): Promise<Bootstrap> {
  const { cluster, node } = bundle;
  const url = peerUrl(node);
  const live = await probe(
    membersOf(cluster)
      .filter((one) => one !== node)
      .map(clientUrl),
    bundle,
  );
  const old = live?.members.find(({ name, peerURLs = [] }) => name === node.name || peerURLs.includes(url));
  const isAwaited = old?.clientURLs === undefined && old?.peerURLs?.includes(url) === true;

  // One of the first members has a name before it starts, an added one has none. After a change of address, a new cluster
  // would get another ID than the lock string has.
  const isFirstStart = live === undefined ? !replace : isAwaited && old.name !== undefined;
  if (isFirstStart && bootstrapIdOf(cluster) === cluster.id)
    return { state: 'new', peers: membersOf(cluster).map((one) => `${one.name}=${peerUrl(one)}`) };

  if (live === undefined || !(await hasQuorum(live)))
    throw new SetupError(
      'join-quorum',
      'this member has to join a running cluster, and a majority of its members does not answer',
      replace
        ? 'start the other members'
        : 'start them; if the cluster has never run, run init with a new directory',
    );
  if (!isAwaited) {
    if (!replace) {
      const message = `${node.name} has been a member of this cluster, and its data is not on this node`;
      throw new SetupError('join-replace', message, 'if the old node is gone for good, add --replace');
    }
    if ((await probe(old?.clientURLs ?? [], bundle)) !== undefined)
      throw new SetupError('join-replace', `the old member ${node.name} is still running`, 'stop it first');
    if (old !== undefined) {
      const text = `remove the old member ${node.name} (${BigInt(old.ID).toString(16)}) from etcd`;
      plan.steps.push({ text, apply: () => changeMembers(live, 'remove', { ID: old.ID }) });
    }
    const text = `add the member ${node.name} at ${url} to etcd`;
    plan.steps.push({ text, apply: () => changeMembers(live, 'add', { peerURLs: [url] }) });
  }
  // etcd wants exactly the members that the cluster has now. Of the others, only the URLs count.
  const others = live.members.filter((one) => one !== old);
  const peers = others.flatMap(({ ID, peerURLs = [] }) => peerURLs.map((one) => `${ID}=${one}`));
  return { state: 'existing', peers: [`${node.name}=${url}`, ...peers] };
}
