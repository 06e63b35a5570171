/**
 * Removes the members of retired nodes. A member that the list merely lacks stays: the bundle may be older than that member.
 * A retirement is for good, so no bundle can be too old for it.
 */
import { errorText, SetupError } from '../../base/errors.ts';
import { clientUrl, type Cluster, membersOf, type Node, PEER_PORT } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { PROGRAM } from '../../cli/table.ts';
import { KEYS } from '../../config/keys.ts';
import { callGateway, type GatewayMember } from '../../etcd/gateway.ts';
import { type HolderRecord, parseHolder } from '../../lock/holder-record.ts';
import { failuresText } from '../../setup/member/reach.ts';
import type { Plan } from '../../setup/node/plan.ts';
import type { CommandContext } from '../context.ts';
import { untilStreamUnblocked } from './blocked-stream.ts';
import { changeMembers, memberOf, memberText, survey, type View } from './live-cluster.ts';
import { START_OVER } from './membership.ts';
import { refuseRunningNode } from './running-node.ts';

interface Removal {
  /** The members to remove, the dead ones first: without them the quorum is smaller. */
  readonly leaving: readonly GatewayMember[];
  /** Members with a quorum, by whether they stay. At least one stays. */
  readonly staying: readonly [View, ...View[]];
  readonly retired: readonly View[];
}

const retiredOf = ({ nodes }: Cluster): Node[] => nodes.filter(({ isRetired }) => isRetired);

/**
 * The last steps of a `join`. By then the node's helper has the new list of members, which a handover needs.
 * @param installed this cluster as of the last complete `join`
 */
export async function planRetirement(
  plan: Plan,
  bundle: Bundle,
  installed: Cluster | undefined,
  isDry: boolean,
  context: CommandContext,
): Promise<void> {
  const retired = retiredOf(bundle.cluster);
  if (retired.length === 0) return;
  const { views, failures } = await survey(membersOf(bundle.cluster).map(clientUrl), bundle);
  const [view] = views;
  for (const node of retired) {
    const member = view && memberOf(node, view);
    const isNews = installed?.nodes.some(({ name, isRetired }) => name === node.name && !isRetired) === true;
    if (node.hasPnn && (isNews || member !== undefined))
      await refuseRunningNode(node, member, bundle, context.run);
  }
  if (view?.hasQuorum !== true) {
    // A cluster that is being set up has no member to remove.
    if (installed === undefined) return;
    const silent = failures.length === 0 ? '' : `: ${failuresText(failures)}`;
    const message = `retired members can only be removed with a quorum, and none of the remaining members has one${silent}`;
    const remedy = `start them and repeat the command; if a majority is gone for good, ${START_OVER}`;
    // The helper must not lose a member that the cluster may still depend on.
    if (membersOf(installed).some((one) => retired.some(({ name }) => name === one.name)))
      throw new SetupError('join-quorum', message, remedy);
    plan.warnings.push({ id: 'join-quorum', message, remedy });
    return;
  }

  const removal = await examine(bundle, view);
  for (const member of removal?.leaving ?? []) {
    const text = `remove the retired member ${memberText(member)} from etcd`;
    plan.steps.push({ text, apply: () => remove(plan, member, bundle, view, context) });
  }
  const obstacle = isDry && removal !== undefined ? await holderObstacle(removal) : undefined;
  if (obstacle !== undefined) plan.warnings.push(obstacle);
}

/**
 * @returns undefined if no retired node has a member
 * @throws {SetupError} when the remaining members would have no quorum
 */
async function examine(bundle: Bundle, view: View): Promise<Removal | undefined> {
  const leaving = retiredOf(bundle.cluster).flatMap((node) => memberOf(node, view) ?? []);
  if (leaving.length === 0) return undefined;
  const { views } = await survey(
    view.members.flatMap(({ clientURLs = [] }) => clientURLs),
    bundle,
  );
  const viewOf = ({ ID }: GatewayMember): View[] =>
    views.filter(({ memberId, hasQuorum }) => hasQuorum && memberId === ID).slice(0, 1);
  const voters = view.members.filter((one) => !leaving.includes(one) && one.isLearner !== true);
  const [first, ...more] = voters.flatMap(viewOf);
  if (first === undefined || 1 + more.length <= voters.length / 2) {
    const down = voters.filter((one) => viewOf(one).length === 0);
    throw new SetupError(
      'join-quorum',
      `without ${leaving.map(memberText).join(', ')}, etcd would have no quorum: there is no answer from ${down.map(memberText).join(', ')}`,
      'first start, replace or retire what is down',
    );
  }
  return {
    leaving: leaving.sort((a, b) => viewOf(a).length - viewOf(b).length),
    staying: [first, ...more],
    retired: leaving.flatMap(viewOf),
  };
}

async function holdersIn({ gateway }: View): Promise<HolderRecord[]> {
  // "0" follows "/", so this is everything below the prefix.
  const [key, end] = ['/', '0'].map((last) => btoa(KEYS.lock_prefix.standard + last));
  const { kvs = [] } = await callGateway(gateway, '/v3/kv/range', { key, range_end: end }).catch(
    (error: unknown) => {
      const message = `cannot find the holder of the lock: ${errorText(error)}`;
      throw new SetupError('join-quorum', message, 'repeat the command');
    },
  );
  return kvs.flatMap(({ value = '' }) => parseHolder(Buffer.from(value, 'base64').toString()) ?? []);
}

/** A holder reads its endpoints once, and would lose the lock with the last of them. */
async function holderObstacle({ staying, retired }: Removal): Promise<SetupError | undefined> {
  // The holder already does without a dead member.
  if (retired.length === 0) return undefined;
  const stays = (endpoint: string): boolean =>
    staying.some(({ gateway }) => new URL(gateway.url).host === endpoint.replace('https://', ''));
  // A record without `hosts` names only the endpoint through which the lock was taken.
  const holder = (await holdersIn(staying[0])).find(({ hosts, via }) => !(hosts ?? [via]).some(stays));
  if (holder === undefined) return undefined;
  return new SetupError(
    'join-holder',
    `the holder of the lock on ${holder.host} may know none of the members that stay, so the retired one stays for now`,
    `run join on the other nodes, then ${PROGRAM} handover, then repeat the command`,
  );
}

/** Looks at the cluster again, because other steps and other nodes may have changed it since the plan. */
async function remove(
  plan: Plan,
  member: GatewayMember,
  bundle: Bundle,
  { gateway }: View,
  context: CommandContext,
): Promise<void> {
  const { ID } = member;
  const failed = (reason: string): SetupError =>
    new SetupError(
      'join-quorum',
      `etcd did not remove the retired member: ${reason}`,
      `start the other members, open port ${PEER_PORT} between them, and repeat the command`,
    );
  const { views, failures } = await survey([gateway.url], bundle);
  if (views[0] === undefined) throw failed(failuresText(failures));
  const removal = await examine(bundle, views[0]);
  if (removal?.leaving.some((one) => one.ID === ID) !== true) return;
  const retired = removal.retired.filter(({ memberId }) => memberId === ID);
  const obstacle = await holderObstacle({ ...removal, retired });
  if (obstacle !== undefined) throw obstacle;
  const [successor] = removal.staying;
  if (retired.length === 0) await untilStreamUnblocked(plan, successor, member, context);
  try {
    // A raft leader that is removed leaves etcd without one until the next election.
    if (
      retired[0] !== undefined &&
      (await callGateway(successor.gateway, '/v3/maintenance/status', {})).leader === ID
    )
      await callGateway(retired[0].gateway, '/v3/maintenance/transfer-leadership', {
        targetID: successor.memberId,
      });
    await changeMembers(successor, 'remove', { ID });
  } catch (error) {
    // `join` on another node was quicker.
    if (!/member not found|ID removed/.test(errorText(error))) throw failed(errorText(error));
  }
}
