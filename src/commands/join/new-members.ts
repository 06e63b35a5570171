/** A new member joins before the other nodes: a helper whose `hosts` name a member that etcd lacks may refuse the lock. */
import { SetupError } from '../../base/errors.ts';
import { clientUrl, type Cluster, membersOf, type Node, peerUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { failuresText } from '../../setup/member/reach.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { memberOf, survey, type View } from './live-cluster.ts';

const namesText = (nodes: readonly Node[]): string => nodes.map(({ name }) => name).join(', ');

/**
 * Asks etcd only if the bundle has a new member, so nothing here can keep certificates from being renewed.
 * @param installed this cluster as of the last complete `join`
 * @throws {SetupError} when a new member is not known to have its vote
 */
export async function checkNewMembers(plan: Plan, bundle: Bundle, installed: Cluster): Promise<void> {
  const known = membersOf(installed).map(peerUrl);
  const added = membersOf(bundle.cluster).filter((one) => !known.includes(peerUrl(one)));
  if (added.length === 0 || added.some(({ name }) => name === bundle.node.name)) return;

  const { views, failures } = await survey(membersOf(bundle.cluster).map(clientUrl), bundle);
  const [view] = views;
  // Also a member without a quorum lists only what the cluster has once agreed on.
  const voters = view?.members.flatMap(({ isLearner, peerURLs = [] }) =>
    isLearner === true ? [] : peerURLs,
  );
  const missing = added.filter((one) => voters?.includes(peerUrl(one)) !== true);
  if (missing.length === 0) return;
  const names = namesText(missing);
  if (view === undefined)
    throw new SetupError(
      'join-order',
      `cannot find out whether the new member ${names} has joined: ${failuresText(failures)}`,
      `start the members, run join on ${names} first, then repeat the command`,
    );
  const message = `the bundle has a new member that has not joined yet: ${names}`;
  if (!(await hasDeadRetiredMember(bundle, view)))
    throw new SetupError('join-order', message, `run join on ${names} first, then repeat the command`);
  plan.warnings.push({ id: 'join-order', message, remedy: `run join on ${names} next` });
}

/** etcd adds no member while one is down, so the removal of that one must not wait for the new one. */
async function hasDeadRetiredMember(bundle: Bundle, view: View): Promise<boolean> {
  const leaving = bundle.cluster.nodes.flatMap((node) =>
    node.isRetired ? (memberOf(node, view) ?? []) : [],
  );
  const { views } = await survey(
    leaving.flatMap(({ clientURLs = [] }) => clientURLs),
    bundle,
  );
  return leaving.some(({ ID }) => !views.some(({ memberId }) => memberId === ID));
}
