/**
 * The folder `fence` guarantees that before one node gives another up, one of the two has stopped serving files, under the
 * assumptions of docs/design/proofs.md. It cannot stop writes that are already inside the storage. This file is the rule: two
 * nodes that have lost each other never both get a permission from it. test/model checks that in a model.
 */
import type { Facts } from './facts.ts';
import { type Situation, situationOf } from './situation.ts';

/** The identifiers in docs/reference/messages.md. */
export type Cause =
  | 'fence-ctdbd'
  | 'fence-inactive'
  | 'fence-reset'
  | 'fence-unhealthy'
  | 'fence-no-etcd'
  | 'fence-other-side'
  | 'fence-half-cut'
  | 'fence-no-lock';

/** `no-holder`: the node may serve, but if it is fenced, it must not come back at once by taking the lock. */
export type Verdict = Cause | 'serve' | 'no-holder';

/** The table of docs/design/fence.md, which gives the reasons. The first row that fits counts. */
export const RULE: readonly (readonly [Verdict, (situation: Situation) => boolean])[] = [
  ['fence-ctdbd', (s) => s.isCtdbdLost],
  ['fence-inactive', (s) => s.isNewlyInactive],
  ['fence-reset', (s) => s.yieldsAfterReset],
  ['serve', (s) => s.isShuttingDown],
  ['fence-unhealthy', (s) => s.stepsDown],
  ['serve', (s) => s.isNew || !s.isNodeLost],
  ['fence-no-etcd', (s) => s.lock === 'unreadable'],
  ['fence-other-side', (s) => s.countsAsHeld && s.holder === 'unreachable'],
  ['fence-half-cut', (s) => s.isOutranked && (s.holder !== 'self' || s.countsAsFree)],
  ['fence-half-cut', (s) => s.lock === 'free' && s.blocksCandidate],
  ['fence-no-lock', (s) => s.countsAsFree && s.losesVote],
  ['serve', (s) => s.lock === 'held'],
];

export function decide(facts: Facts): Verdict {
  const situation = situationOf(facts);
  return RULE.find(([, fits]) => fits(situation))?.[0] ?? 'no-holder';
}
