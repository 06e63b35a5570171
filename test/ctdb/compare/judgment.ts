/** Whether a cluster with our lock was worse off in a row than one with a lock file. */
import { median } from '../support/pauses-table.ts';

/** How much longer than with a lock file a client may wait, in seconds. */
const LONGER_S = 5;

// The phase of CTDB's timers and of TCP's backoff moves a single pause by more than `LONGER_S`, with either lock.
const TRIALS_IF_OVER = 3;
const MOST_TRIALS = 7;

const pausesOf = (results) => results.map(({ pauseS }) => pauseS);

/** The longest of the trials' lists of that name. */
const worstOf = (results, list) =>
  results.reduce((worst, result) => (result[list].length > worst.length ? result[list] : worst), []);

/** A condition that a single trial breaks, with as many entries as it has in `list`. */
const never = (list) => (ours) => {
  const worst = worstOf(ours, list);
  return worst.length > 0 && { amount: worst.length, text: `${worst.length}, such as: ${worst[0]}` };
};

/** Each gets the results with our lock and with the lock file, and returns `{ amount, text }` if it is broken. */
const CONDITIONS = {
  // The amount is for how many seconds two nodes served one file.
  loss: (ours) => {
    const losing = ours.filter(({ losses }) => losses.length > 0);
    if (losing.length === 0) return false;
    const amount = Math.max(...losing.map(({ overlapS }) => overlapS));
    return {
      amount,
      text: `two nodes served for ${amount.toFixed(1)} s; ${worstOf(losing, 'losses').join('; ')}`,
    };
  },
  hang: never('hangs'),
  panic: never('panics'),
  stop: never('stops'),
  ban: never('longBans'),
  error: never('errors'),
  // A node that dies runs no event with either lock.
  events: (ours, file) => {
    const [missed, missedWithFile] = [ours, file].map((results) => worstOf(results, 'missedEvents'));
    const amount = missed.length - missedWithFile.length;
    return amount > 0 && { amount, text: `CTDB did not run ${missed.join(', ')}` };
  },
};

/** The conditions on a pause with our lock and one with the lock file, which chance can break. */
const PAUSE_CONDITIONS = {
  pause: (oursS, fileS) =>
    oursS - fileS > LONGER_S && {
      amount: oursS - fileS,
      text: `${oursS.toFixed(1)} s, against ${fileS.toFixed(1)} s with a lock file`,
    },
  ratio: (oursS, fileS, { ratio = Infinity }) =>
    oursS / fileS > ratio && {
      amount: oursS / fileS,
      text: `${(oursS / fileS).toFixed(2)} of the pause with a lock file, want ${ratio} or less`,
    },
};

/**
 * Returns the `findings` as `{ condition, text, exception?, isKnown? }`, how many `trials` the row needs with each lock, and the `verdict`:
 * `passed`, `failed`, `known` if only `knownFailures` excuse a finding, or `open` while trials are missing.
 * @param results those of measure.ts so far, each with its `lock`. One that could not be measured has only a `failure`
 */
export function judge(row, results, exceptions, knownFailures) {
  const findingsOf = (conditions, ...args) =>
    Object.entries(conditions).flatMap(([condition, look]) => {
      const found = look(...args, row);
      if (!found) return [];
      const covers = ({ says = () => true, ...one }) =>
        one.condition === condition && one.fits(row) && found.amount <= one.most && says(found.text);
      const excuse = exceptions.find(covers) ?? knownFailures.find(covers);
      return {
        condition,
        text: found.text,
        exception: excuse?.name,
        isKnown: knownFailures.includes(excuse),
      };
    });
  const fails = (findings) => findings.some(({ exception }) => exception === undefined);

  const unmeasured = results.flatMap(({ lock, failure }) =>
    failure === undefined ? [] : { condition: 'not measured', text: `${lock}: ${failure}` },
  );
  if (unmeasured.length > 0) return { verdict: 'failed', findings: unmeasured, trials: 0 };

  const { ours = [], fcntl: file = [] } = Object.groupBy(results, ({ lock }) => lock);
  const isCompared = row.locks.includes('fcntl');
  const pairs = isCompared ? Math.min(ours.length, file.length) : ours.length;
  const fewest = row.ratio === undefined ? 1 : TRIALS_IF_OVER;
  if (pairs === 0) return { verdict: 'open', findings: [], trials: fewest };

  const [oursS, fileS] = [pausesOf(ours), isCompared ? pausesOf(file) : [0]];
  const certain = findingsOf(CONDITIONS, ours, file);
  const ofMedians = findingsOf(PAUSE_CONDITIONS, median(oursS), median(fileS));
  const findings = [...certain, ...ofMedians];
  if (fails(certain)) return { verdict: 'failed', findings, trials: fewest };

  // An odd number, so that the median is a trial's.
  let trials = Math.max(fewest, pairs + 1 - (pairs % 2));
  if (fails(ofMedians) && trials === pairs) {
    const failsAtBest = fails(findingsOf(PAUSE_CONDITIONS, Math.min(...oursS), Math.max(...fileS)));
    if (pairs < TRIALS_IF_OVER || (!failsAtBest && pairs < MOST_TRIALS)) trials += 2;
  }
  if (pairs < trials) return { verdict: 'open', findings, trials };
  if (fails(findings)) return { verdict: 'failed', findings, trials };
  return { verdict: findings.some(({ isKnown }) => isKnown) ? 'known' : 'passed', findings, trials };
}
