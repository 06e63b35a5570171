/** The running etcd cluster, as `join` asks and changes it. A member that does not answer always comes with the reason. */
import { setTimeout as delay } from 'node:timers/promises';
import { errorText } from '../../base/errors.ts';
import { clientUrl, membersOf, type Node, peerUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { callGateway, countKeys, type Gateway, gatewayAt, type GatewayMember } from '../../etcd/gateway.ts';
import { type Failure, failureAt } from '../../setup/member/reach.ts';
import { type Version, versionAt } from '../../setup/member/versions.ts';

// etcd gives up on a proposal after 7 s.
const CHANGE_TIMEOUT_MS = 10_000;
// etcd refuses a change of members until its peers have been connected for 5 s.
const CHANGE_ATTEMPTS = 10;

/** The cluster as one member knows it. */
export interface View {
  readonly gateway: Gateway;
  readonly memberId: string;
  readonly members: readonly GatewayMember[];
  /** Without a quorum, the list of members may be out of date. */
  readonly hasQuorum: boolean;
}

export interface Survey {
  /** Those with a quorum come first. */
  readonly views: readonly View[];
  readonly failures: readonly Failure[];
}

async function viewFrom(url: string, bundle: Bundle): Promise<View | Failure> {
  const gateway = gatewayAt(url, bundle.ca, bundle.client);
  try {
    const { header, members = [] } = await callGateway(gateway, '/v3/cluster/member/list', {});
    if (header?.cluster_id !== bundle.cluster.id)
      return { url, kind: 'foreign', reason: 'another cluster ID' };
    const current = await countKeys(gateway, 'linearizable')
      .then(() => callGateway(gateway, '/v3/cluster/member/list', {}))
      .catch(() => undefined);
    const memberId = header.member_id ?? '';
    return { gateway, memberId, members: current?.members ?? members, hasQuorum: current !== undefined };
  } catch (error) {
    return failureAt(url, error);
  }
}

/** Asks members at their client URLs. */
export async function survey(urls: readonly string[], bundle: Bundle): Promise<Survey> {
  const results = await Promise.all(urls.map((url) => viewFrom(url, bundle)));
  const views = results.filter((result) => 'gateway' in result);
  return {
    views: views.sort((a, b) => Number(b.hasQuorum) - Number(a.hasQuorum)),
    failures: results.filter((result) => 'reason' in result),
  };
}

const otherMembersOf = ({ cluster, node }: Bundle): Node[] =>
  membersOf(cluster).filter(({ name }) => name !== node.name);

export const surveyOthers = (bundle: Bundle): Promise<Survey> =>
  survey(otherMembersOf(bundle).map(clientUrl), bundle);

/** Asks the other members of the list as this node's member would. */
export async function probePeers(bundle: Bundle): Promise<(Version | Failure)[]> {
  const { member } = bundle;
  if (member === undefined) return [];
  return Promise.all(
    otherMembersOf(bundle).map((one) => versionAt(gatewayAt(peerUrl(one), bundle.ca, member))),
  );
}

/** A member keeps its name when it gets a new address, and has none before its first start. */
export const memberOf = (node: Node, { members }: View): GatewayMember | undefined =>
  members.find(({ name, peerURLs = [] }) => name === node.name || peerURLs.includes(peerUrl(node)));

/** `fs1 (8e9e05c52164694d)`, with the ID as etcdctl prints it. */
export const memberText = ({ ID, name, peerURLs = [] }: GatewayMember): string =>
  `${name ?? peerURLs.join()} (${BigInt(ID).toString(16)})`;

/** Rejects with etcd's reason. */
export async function changeMembers(
  { gateway }: View,
  change: 'add' | 'promote' | 'remove',
  body: object,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await callGateway({ ...gateway, timeoutMs: CHANGE_TIMEOUT_MS }, `/v3/cluster/member/${change}`, body);
      return;
    } catch (error) {
      if (attempt === CHANGE_ATTEMPTS || !errorText(error).includes('unhealthy cluster')) throw error;
    }
    await delay(1_000);
  }
}
