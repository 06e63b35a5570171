/**
 * How a member without data gets into its cluster. The first members start it, once. Any later one comes as a learner, which
 * has no vote and so cannot cost the quorum. That includes a member that has lost its data: it has forgotten its votes.
 */
import { type Advice, paste } from '../../base/diagnostic.ts';
import { errorText, SetupError } from '../../base/errors.ts';
import { hasFirstMembers, membersOf, PEER_PORT, peerUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import type { GatewayMember } from '../../etcd/gateway.ts';
import type { Bootstrap, EtcdProgram } from '../../setup/member/files.ts';
import { type Failure, failuresText } from '../../setup/member/reach.ts';
import { checkVersions, versionAt } from '../../setup/member/versions.ts';
import { STATE_DIRECTORY } from '../../setup/node/layout.ts';
import type { Plan, Step } from '../../setup/node/plan.ts';
import type { CommandContext } from '../context.ts';
import { untilStreamUnblocked } from './blocked-stream.ts';
import {
  changeMembers,
  memberOf,
  memberText,
  probePeers,
  survey,
  type Survey,
  surveyOthers,
  type View,
} from './live-cluster.ts';
import { refuseOutdatedList } from './succession.ts';

export const START_OVER = 'follow "Start over" in the manual';

export interface History {
  /** The administrator says that this node takes the place of a dead one. */
  readonly replace: boolean;
  /** This node shows that it has been a member. */
  readonly hasBeenMember: boolean;
  /** The command that brings back the data that `leave` has moved aside. */
  readonly wayBack: string | undefined;
}

export interface Entry extends Bootstrap {
  readonly isLearner: boolean;
}

/** @throws {SetupError} when something else runs where the bundle has its members */
export function refuseOtherCluster({ views, failures }: Survey): void {
  const foreign = failures.filter(({ kind }) => kind === 'foreign');
  if (views.length === 0 && foreign.length > 0)
    throw new SetupError(
      'join-other-cluster',
      `the running members do not match this bundle: ${failuresText(foreign)}`,
      `use a bundle from the directory that they were set up from, renew them if they have expired, or ${START_OVER}`,
    );
}

/** The first remedy, if there is one, for a member without its data. */
const wayBack = ({ wayBack: command }: History): Advice =>
  command === undefined
    ? []
    : ['to go on with the data that was moved aside, run', paste(command), 'and repeat join; otherwise,'];

function noQuorum({ cluster, node }: Bundle, { failures }: Survey, history: History): SetupError {
  const why = history.hasBeenMember
    ? `${node.name} is without its data, and can only join the running cluster`
    : `${node.name} has to join a running cluster`;
  const silent = failures.length === 0 ? '' : `: ${failuresText(failures)}`;
  const mayBeNew = !history.hasBeenMember && !history.replace && !hasFirstMembers(cluster);
  return new SetupError('join-quorum', `${why}, and no majority of its members answers${silent}`, [
    wayBack(history),
    `start the other members, and open port ${PEER_PORT} between them; if ${mayBeNew ? 'the cluster has never run' : 'a majority has lost its data'}, ${START_OVER}`,
  ]);
}

export async function planMembership(
  plan: Plan,
  bundle: Bundle,
  history: History,
  program: EtcdProgram,
  context: CommandContext,
): Promise<Entry> {
  const { cluster, node } = bundle;
  const [others, peerAnswers] = await Promise.all([surveyOthers(bundle), probePeers(bundle)]);
  const unreachable = peerAnswers.filter((one) => 'reason' in one);
  // A member without a quorum shows its certificate only to peers.
  refuseOtherCluster({ ...others, failures: [...others.failures, ...unreachable] });
  const answers = [
    ...peerAnswers,
    ...(await Promise.all(others.views.map(({ gateway }) => versionAt(gateway)))),
  ];
  checkVersions(
    program,
    answers.filter((one) => 'host' in one),
  );
  const [view] = others.views;
  await refuseOutdatedList(bundle, view);
  const old = view && memberOf(node, view);
  const hasNeverRun = old?.clientURLs === undefined && old?.peerURLs?.includes(peerUrl(node)) === true;
  // One of the first members can have voted before the others learn that it has started.
  const isAwaited = hasNeverRun && (old.name === undefined || !history.hasBeenMember);

  const isFirstStart =
    view === undefined ? !history.replace && !history.hasBeenMember : isAwaited && old.name !== undefined;
  if (isFirstStart && hasFirstMembers(cluster)) {
    const peers = membersOf(cluster).map((one) => `${one.name}=${peerUrl(one)}`);
    return { state: 'new', peers, isLearner: false };
  }

  if (view?.hasQuorum !== true) throw noQuorum(bundle, others, history);
  if (!isAwaited) {
    const isReturning = old !== undefined || history.hasBeenMember || hasFirstMembers(cluster);
    if (isReturning && !history.replace) {
      const message = `${node.name} has been a member of this cluster, and its data is not in ${STATE_DIRECTORY}`;
      throw new SetupError('join-replace', message, [
        wayBack(history),
        'if the old node is gone for good, add --replace',
      ]);
    }
    await checkEntry(bundle, view, old, unreachable);
    if (old !== undefined) {
      const { text, apply } = changeStep(
        `remove the old member ${memberText(old)} from etcd`,
        view,
        'remove',
        { ID: old.ID },
      );
      plan.steps.push({ text, apply: () => untilStreamUnblocked(plan, view, old, context).then(apply) });
    }
    const learner = { peerURLs: [peerUrl(node)], isLearner: true };
    plan.steps.push(
      changeStep(`add ${node.name} at ${peerUrl(node)} to etcd as a learner`, view, 'add', learner),
    );
  }
  // etcd wants exactly the members that the cluster has now. Of the others, only the URLs count.
  const peers = view.members
    .filter((one) => one !== old)
    .flatMap(({ ID, peerURLs = [] }) => peerURLs.map((one) => `${ID}=${one}`));
  const isLearner = !isAwaited || old.isLearner === true;
  return { state: 'existing', peers: [`${node.name}=${peerUrl(node)}`, ...peers], isLearner };
}

/** Refuses beforehand what etcd would refuse halfway, and a member that could not do its work. */
async function checkEntry(
  bundle: Bundle,
  view: View,
  old: GatewayMember | undefined,
  unreachable: readonly Failure[],
): Promise<void> {
  const { views } = await survey(
    view.members.flatMap(({ clientURLs = [] }) => clientURLs),
    bundle,
  );
  const isUp = ({ ID }: GatewayMember): boolean => views.some(({ memberId }) => memberId === ID);
  if (old !== undefined && isUp(old))
    throw new SetupError(
      'join-replace',
      `the old member ${bundle.node.name} is still running`,
      'stop it first',
    );
  const others = view.members.filter((one) => one !== old);
  const learner = others.find(({ isLearner }) => isLearner);
  if (learner !== undefined)
    throw new SetupError(
      'join-learner',
      `etcd takes one new member at a time, and ${memberText(learner)} has not finished`,
      'repeat join on that node, or retire it',
    );
  // With two dead members of five, both have to be removed before etcd adds one. So a replacement goes on.
  const down = others.filter((one) => !isUp(one));
  if (old === undefined && down.length > 0)
    throw new SetupError(
      'join-quorum',
      `etcd adds a member only while all others run, and there is no answer from ${down.map(memberText).join(', ')}`,
      'start or replace what is down; or retire it, and run join on a node that has joined before',
    );
  const blocked = unreachable.filter(({ url }) =>
    others.some((one) => isUp(one) && one.peerURLs?.includes(url)),
  );
  if (blocked.length > 0)
    throw new SetupError(
      'join-peers',
      `this node cannot reach the running members at ${failuresText(blocked)}`,
      `open port ${PEER_PORT} between all members, for connections from ${bundle.node.address}`,
    );
}

function changeStep(text: string, view: View, change: 'add' | 'remove', body: object): Step {
  const apply = (): Promise<void> =>
    changeMembers(view, change, body).catch((error: unknown) => {
      const remedy = 'start or replace the other members, then repeat the command';
      throw new SetupError('join-quorum', `etcd did not ${change} the member: ${errorText(error)}`, remedy);
    });
  return { text, apply };
}
