/** Whether a cluster with our lock was worse off in a row than one with a lock file. */
import { median } from '../support/pauses-table.ts';

/** How much longer than with a lock file a client may wait, in seconds. */
const LONGER_S = 5;

// The phase of CTDB's timers and of TCP's backoff moves a single pause by more than `LONGER_S`, with either lock.
const TRIALS_IF_OVER = 3;
const MOST_TRIALS = 7;

const pausesOf = (results) => results.map(({ pauseS }) => pauseS);

const least = (numbers) => Math.min(...numbers);
const most = (numbers) => Math.max(...numbers);

/** The results that count as trials. */
export const trialsIn = (results) => results.filter(({ isOnlyLoss }) => !isOnlyLoss);

/** A condition that each entry of a trial's `list` breaks. */
const never =
  (list) =>
  ({ [list]: entries }) =>
    entries.length > 0 && { amount: entries.length, text: `${entries.length}, such as: ${entries[0]}` };

/** The condition that CTDB misses this event no more often than with a lock file. A node that dies runs none with either lock. */
const runs = (event) => (ours, file) => {
  const missedIn = ({ missedEvents }) => missedEvents.filter((one) => one.startsWith(event));
  const amount = missedIn(ours).length - Math.max(0, ...file.map((result) => missedIn(result).length));
  return amount > 0 && { amount, text: `CTDB did not run ${missedIn(ours).join(', ')}` };
};

/** Each gets one result with our lock and all with the lock file, and returns `{ amount, text }` if it is broken. */
const TRIAL_CONDITIONS = {
  // The amount is for how many seconds two nodes served one file.
  loss: ({ losses, overlapS }) =>
    losses.length > 0 && {
      amount: overlapS,
      text: `two nodes served for ${overlapS.toFixed(1)} s; ${losses.join('; ')}`,
    },
  hang: never('hangs'),
  panic: never('panics'),
  stop: never('stops'),
  ban: never('longBans'),
  error: never('errors'),
  releaseip: runs('releaseip'),
  takeip: runs('takeip'),
};

/** What chance can break in one trial. Each gets `{ oursS, fileS, leaderTimeouts }`, the medians or the best of all trials. */
const ROW_CONDITIONS = {
  pause: ({ oursS, fileS }) =>
    oursS - fileS > LONGER_S && {
      amount: oursS - fileS,
      text: `${oursS.toFixed(1)} s, against ${fileS.toFixed(1)} s with a lock file`,
    },
  election: ({ leaderTimeouts }, { electsAtOnce }) =>
    electsAtOnce &&
    leaderTimeouts !== 0 && { amount: leaderTimeouts, text: 'CTDB has waited for its leader timeout' },
};

const fails = (findings) => findings.some(({ exception }) => exception === undefined);

/** Each part of the list that begins with its first entry. */
const beginningsOf = (list) => list.map((_, index) => list.slice(0, index + 1));

/**
 * Returns the `findings` as `{ condition, text, exception? }`, how many `trials` the row needs with each lock, and the `verdict`:
 * `passed`, `failed`, or `open` while trials are missing.
 * @param results those of measure.ts so far, each with its `lock`. One that could not be measured has a `failure`. One with
 *   `isOnlyLoss` is no trial: it has the losses of a trial whose other figures do not count
 */
export function judge(row, results, exceptions) {
  const findingsOf = (conditions, ...args) =>
    Object.entries(conditions).flatMap(([condition, look]) => {
      const found = look(...args, row);
      if (!found) return [];
      const covers = (one) => one.condition === condition && one.fits(row) && found.amount <= one.most;
      return { condition, text: found.text, exception: exceptions.find(covers)?.name };
    });

  const losses = results
    .filter(({ isOnlyLoss }) => isOnlyLoss)
    .flatMap((result) => findingsOf({ loss: TRIAL_CONDITIONS.loss }, result));
  const unmeasured = results.flatMap(({ lock, failure }) =>
    failure === undefined ? [] : { condition: 'not measured', text: `${lock}: ${failure}` },
  );
  if (unmeasured.length > 0) return { verdict: 'failed', findings: [...losses, ...unmeasured], trials: 0 };

  const { ours = [], fcntl: file = [] } = Object.groupBy(trialsIn(results), ({ lock }) => lock);
  const isCompared = row.locks.includes('fcntl');
  const pairsOf = (ours, file) => (isCompared ? Math.min(ours.length, file.length) : ours.length);
  const pairs = pairsOf(ours, file);
  const fewest = row.electsAtOnce ? TRIALS_IF_OVER : 1;
  const certain = [...losses, ...ours.flatMap((result) => findingsOf(TRIAL_CONDITIONS, result, file))]
    // Only a trial with the lock file shows which events are missed anyway.
    .filter(({ condition }) => pairs > 0 || !['releaseip', 'takeip'].includes(condition));
  if (pairs === 0) return { verdict: fails(certain) ? 'failed' : 'open', findings: certain, trials: fewest };

  const findingsBy = (ofOurs, ofFile, ours, file) =>
    findingsOf(ROW_CONDITIONS, {
      oursS: ofOurs(pausesOf(ours)),
      fileS: isCompared ? ofFile(pausesOf(file)) : 0,
      leaderTimeouts: ofOurs(ours.map(({ leaderTimeouts }) => leaderTimeouts)),
    });
  const findings = [...certain, ...findingsBy(median, median, ours, file)];
  if (fails(certain)) return { verdict: 'failed', findings, trials: fewest };

  const trialsCalledFor = (ours, file) => {
    const done = pairsOf(ours, file);
    // An odd number, so that the median is a trial's.
    const trials = Math.max(fewest, done + 1 - (done % 2));
    if (trials > done || !fails(findingsBy(median, median, ours, file))) return trials;
    const failsAtBest = fails(findingsBy(least, most, ours, file));
    return done < TRIALS_IF_OVER || (!failsAtBest && done < MOST_TRIALS) ? trials + 2 : trials;
  };
  // A call for more trials stands, also if the first of them brings the medians together.
  const calls = beginningsOf(ours).flatMap((some) =>
    (isCompared ? beginningsOf(file) : [[]]).map((others) => trialsCalledFor(some, others)),
  );
  const trials = most(calls);
  if (pairs < trials) return { verdict: 'open', findings, trials };
  return { verdict: fails(findings) ? 'failed' : 'passed', findings, trials };
}
