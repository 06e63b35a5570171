/** Whether a cluster with our lock was worse off in a row than one with a lock file. */
import { median } from '../support/pauses-table.ts';

/** How much longer than with a lock file a client may wait, in seconds. */
const LONGER_S = 5;

// The phase of CTDB's timers and of TCP's backoff moves a single pause by more than `LONGER_S`, with either lock.
const TRIALS_IF_OVER = 3;
const MOST_TRIALS = 7;

const pausesOf = (results) => results.map(({ pauseS }) => pauseS);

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

/**
 * Returns the `findings` as `{ condition, text, exception? }`, how many `trials` the row needs with each lock, and the `verdict`:
 * `passed`, `failed`, or `open` while trials are missing.
 * @param results those of measure.ts so far, each with its `lock`. One that could not be measured has only a `failure`
 */
export function judge(row, results, exceptions) {
  const findingsOf = (conditions, ...args) =>
    Object.entries(conditions).flatMap(([condition, look]) => {
      const found = look(...args, row);
      if (!found) return [];
      const covers = (one) => one.condition === condition && one.fits(row) && found.amount <= one.most;
      return { condition, text: found.text, exception: exceptions.find(covers)?.name };
    });
  const fails = (findings) => findings.some(({ exception }) => exception === undefined);

  const unmeasured = results.flatMap(({ lock, failure }) =>
    failure === undefined ? [] : { condition: 'not measured', text: `${lock}: ${failure}` },
  );
  if (unmeasured.length > 0) return { verdict: 'failed', findings: unmeasured, trials: 0 };

  const { ours = [], fcntl: file = [] } = Object.groupBy(results, ({ lock }) => lock);
  const isCompared = row.locks.includes('fcntl');
  const pairs = isCompared ? Math.min(ours.length, file.length) : ours.length;
  const fewest = row.electsAtOnce ? TRIALS_IF_OVER : 1;
  const certain = ours
    .flatMap((result) => findingsOf(TRIAL_CONDITIONS, result, file))
    // Only a trial with the lock file shows which events are missed anyway.
    .filter(({ condition }) => pairs > 0 || !['releaseip', 'takeip'].includes(condition));
  if (pairs === 0) return { verdict: fails(certain) ? 'failed' : 'open', findings: certain, trials: fewest };

  const [oursS, fileS] = [pausesOf(ours), isCompared ? pausesOf(file) : [0]];
  const timeouts = ours.map(({ leaderTimeouts }) => leaderTimeouts);
  const medians = { oursS: median(oursS), fileS: median(fileS), leaderTimeouts: median(timeouts) };
  const ofMedians = findingsOf(ROW_CONDITIONS, medians);
  const findings = [...certain, ...ofMedians];
  if (fails(certain)) return { verdict: 'failed', findings, trials: fewest };

  // An odd number, so that the median is a trial's.
  let trials = Math.max(fewest, pairs + 1 - (pairs % 2));
  if (fails(ofMedians) && trials === pairs) {
    const best = {
      oursS: Math.min(...oursS),
      fileS: Math.max(...fileS),
      leaderTimeouts: Math.min(...timeouts),
    };
    const failsAtBest = fails(findingsOf(ROW_CONDITIONS, best));
    if (pairs < TRIALS_IF_OVER || (!failsAtBest && pairs < MOST_TRIALS)) trials += 2;
  }
  if (pairs < trials) return { verdict: 'open', findings, trials };
  return { verdict: fails(findings) ? 'failed' : 'passed', findings, trials };
}
