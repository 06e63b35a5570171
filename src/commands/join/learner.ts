/** A new member is a learner, without a vote, until `join` has promoted it. */
import { setTimeout as delay } from 'node:timers/promises';
import { errorText, SetupError } from '../../base/errors.ts';
import { PEER_PORT, peerUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { type DataPlace, discardCommand } from '../../setup/member/data.ts';
import { MEMBER_LOG } from '../../setup/node/layout.ts';
import type { CommandContext } from '../context.ts';
import { changeMembers, memberOf, survey, surveyOthers, type View } from './live-cluster.ts';

const CATCH_UP_TIMEOUT_MS = 60_000;

/**
 * Whether a member that has its data is still a learner, because its `join` was interrupted.
 * @throws {SetupError} when the cluster has removed it
 */
export async function isStillLearner(bundle: Bundle, place: DataPlace): Promise<boolean> {
  // If nobody answers, certificates can still be renewed, and `reportPeers` tells of it.
  const [view] = (await surveyOthers(bundle)).views;
  if (view?.hasQuorum !== true) return false;
  const own = memberOf(bundle.node, view);
  if (own?.peerURLs?.includes(peerUrl(bundle.node)) === true) return own.isLearner === true;
  throw new SetupError('join-removed', 'the member on this node has been removed from the cluster', [
    `if ${bundle.node.name} is retired or replaced, run leave; to bring it back, run`,
    discardCommand(place),
    'and repeat join with --replace',
  ]);
}

/** Gives the learner its vote. etcd refuses that until the learner has caught up with the raft leader. */
export async function promote(bundle: Bundle, { clock, interrupted }: CommandContext): Promise<void> {
  const deadlineMs = clock.now() + CATCH_UP_TIMEOUT_MS;
  let view: View | undefined;
  for (;;) {
    try {
      // After a failure the outcome is unknown, so the list is read again.
      view = (await (view === undefined ? surveyOthers(bundle) : survey([view.gateway.url], bundle)))
        .views[0];
      if (view?.hasQuorum !== true) throw new Error('no majority of the members answers');
      const own = memberOf(bundle.node, view);
      if (own === undefined) throw new Error('it is not in the list of members');
      if (own.isLearner === true) await changeMembers(view, 'promote', { ID: own.ID });
      return;
    } catch (error) {
      if (clock.now() > deadlineMs || interrupted.aborted)
        throw new SetupError('join-learner', `the new member has no vote yet: ${errorText(error)}`, [
          `open port ${PEER_PORT} of this node to the other members, and see`,
          MEMBER_LOG,
          'then repeat join',
        ]);
    }
    await delay(500);
  }
}
