import { isStarved } from '../support/mutex-parent.ts';

// CTDB's own limit for the contender beside the holder.
const CTDB_PATIENCE_MS = 5_000;

// A holder that had its pace, an attempt on a member that fails, and half a second for a busy machine must have renewed.
const ENOUGH_AFTER_REFRESH_MS = 2_000;

/** How long etcd has to be in reach before a deadline for the holder to have no excuse; never more than the window. */
export function enoughMs({ windowMs, refreshMs }) {
  return Math.min(windowMs, refreshMs + ENOUGH_AFTER_REFRESH_MS);
}

function isOutage(atMs, times, history) {
  return history.longestAnsweringMs(atMs - times.windowMs, atMs) < enoughMs(times);
}

/** Goes by the spans that a scenario has declared. */
function declaredExcuses({ excuses }) {
  const overlaps = (fromMs, toMs) =>
    excuses.some((excuse) => excuse.fromMs <= toMs && (excuse.toMs ?? Infinity) >= fromMs);
  return {
    loss: ({ toMs = Infinity }) => overlaps(toMs, toMs),
    answer: ({ startedAtMs, answeredAtMs = startedAtMs }) => overlaps(startedAtMs, answeredAtMs),
    takeOver: ({ toMs = Infinity }, { fromMs }) => overlaps(toMs, fromMs),
  };
}

/** Reads the verdict off a history. A claim that is still open ends at `nowMs`. */
export function judge(history, nowMs, times, excuses = declaredExcuses(history)) {
  const claims = [...history.claims].sort((a, b) => a.fromMs - b.fromMs);
  const robbed = claims.filter(({ revokedBy }) => revokedBy !== undefined);
  const lossesOf = (inOutage) =>
    claims
      .filter((claim) => claim.toMs !== undefined && claim.deed === undefined && !robbed.includes(claim))
      .filter((claim) => !excuses.loss(claim))
      .filter((claim) => isOutage(claim.toMs ?? nowMs, times, history) === inOutage)
      .map((claim) => `${claim.helper} lost the lock at ${seconds(claim.toMs, history)}`);
  const complaints = history.attempts.map((attempt) => ({
    starved: isStarved(attempt),
    found: problemsOf(attempt, history, excuses),
  }));
  const slackMs = smallestSlackOf(claims, history);
  const slowest = history.attempts.map((attempt) => (attempt.answeredAtMs ?? nowMs) - attempt.startedAtMs);
  return {
    overlaps: overlapsOf(claims, nowMs),
    takeOvers: takeOversOf(claims, history, excuses),
    needlessLosses: lossesOf(false),
    outageLosses: lossesOf(true),
    earlyRevokes: robbed.map(
      ({ helper, revokedBy, toMs }) =>
        `${revokedBy ?? ''} took the lock from ${helper} at ${seconds(toMs, history)}`,
    ),
    problems: [
      ...complaints.flatMap(({ found, starved }) => (starved ? [] : found)),
      ...(slackMs !== undefined && slackMs < 0 ? [`a claim ended ${-slackMs} ms after its key`] : []),
    ],
    starved: complaints.flatMap(({ found, starved }) => (starved ? found : [])),
    claims: claims.length,
    attempts: history.attempts.length,
    slowestAnswerMs: Math.round(Math.max(0, ...slowest)),
    smallestSlackMs: slackMs,
  };
}

function overlapsOf(claims, nowMs) {
  const overlaps = [];
  for (const [index, first] of claims.entries()) {
    for (const second of claims.slice(index + 1)) {
      const forMs = Math.min(first.toMs ?? nowMs, second.toMs ?? nowMs) - second.fromMs;
      if (forMs > 0) overlaps.push({ first: first.helper, second: second.helper, forMs });
    }
  }
  return overlaps;
}

function takeOversOf(claims, history, excuses) {
  return claims.slice(1).flatMap((claim, index) => {
    const before = claims[index];
    if (before?.toMs === undefined) return [];
    const endMs = before.toMs;
    const tries = history.attempts.filter(
      (attempt) => attempt.purpose === 'take' && attempt.startedAtMs >= endMs,
    );
    return {
      after: before.deed ?? 'lost',
      ms: claim.fromMs - endMs,
      fromNextAttemptMs:
        claim.fromMs - Math.min(claim.fromMs, ...tries.map(({ startedAtMs }) => startedAtMs)),
      waitedMs: tries.find(({ helper }) => helper === claim.helper)?.waitedMs ?? 0,
      excused: excuses.takeOver(before, claim),
    };
  });
}

function problemsOf(attempt, history, excuses) {
  const { helper, answer, answeredAtMs, startedAtMs } = attempt;
  if (answeredAtMs === undefined) return []; // the run ended before it could
  const tookMs = answeredAtMs - startedAtMs;
  const found = [];
  if (tookMs > CTDB_PATIENCE_MS) found.push(`${helper} needed ${Math.round(tookMs)} ms for its answer`);
  if (answer === '' && history.deadHelpers.has(helper)) return found;
  if (answer === '3' ? !excuses.answer(attempt) : answer !== '0' && answer !== '1') {
    found.push(
      `${helper} answered "${answer ?? ''}" at ${seconds(answeredAtMs, history)} although etcd was fine`,
    );
  }
  return found;
}

/** Where a claim ended by itself and its key went later, that is how much room was left. */
function smallestSlackOf(claims, history) {
  const slack = claims
    .filter(({ revokedBy }) => revokedBy === undefined)
    .filter((claim) => claim.deed === undefined || claim.deed === 'stopped')
    .flatMap((claim) => {
      const said = history.stderr.find(({ helper }) => helper === claim.helper)?.text ?? '';
      const key = / (\/\S*\/[0-9a-f]+)\b.*\[info-took\]$/m.exec(said)?.[1] ?? '';
      const deletedAtMs = history.keys.get(key)?.deletedAtMs;
      return claim.toMs === undefined || deletedAtMs === undefined ? [] : [deletedAtMs - claim.toMs];
    });
  return slack.length === 0 ? undefined : Math.round(Math.min(...slack));
}

function seconds(atMs, history) {
  return `${(((atMs ?? NaN) - history.startedAtMs) / 1000).toFixed(1)} s`;
}
