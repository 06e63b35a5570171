/** By nearest rank; undefined of nothing. */
export function statisticOf(values) {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (share) => Math.round(sorted[Math.ceil(sorted.length * share) - 1] ?? NaN);
  if (sorted.length === 0) return undefined;
  return { count: sorted.length, medianMs: at(0.5), p99Ms: at(0.99), largestMs: at(1) };
}

// CTDB's `leader timeout`: what one attempt that came too early costs.
const LEADER_TIMEOUT_MS = 5_000;

/** While etcd was fine: after a holder's death from its end, after SIGTERM from the start of the next attempt. */
export function takeOverTimes(takeOvers, ttlMs) {
  const fine = takeOvers.filter(({ excused }) => !excused);
  const deaths = fine.filter(
    ({ after }) => after === 'killed' || after === 'parent killed' || after === 'stopped',
  );
  const releases = fine.filter(({ after }) => after === 'terminated');
  return [
    {
      what: 'after a death, from the end of the claim',
      times: statisticOf(deaths.map(({ ms }) => ms)),
      timesNet: statisticOf(deaths.map(({ ms, waitedMs }) => ms - waitedMs)),
      goalMs: ttlMs + 1_500,
      limitMs: ttlMs + 1_500 + LEADER_TIMEOUT_MS,
    },
    {
      what: 'after SIGTERM, from the next attempt',
      times: statisticOf(releases.map(({ fromNextAttemptMs }) => fromNextAttemptMs)),
      timesNet: statisticOf(releases.map(({ fromNextAttemptMs, waitedMs }) => fromNextAttemptMs - waitedMs)),
      goalMs: 500,
      // The start of a process takes a multiple of its time on a machine that runs tests side by side.
      limitMs: 4_000,
    },
  ];
}

/** One line for people. */
export function describeTimes({ what, times, timesNet, goalMs, limitMs }) {
  if (times === undefined || timesNet === undefined) return `Take-over ${what}: none seen`;
  const { count, medianMs, p99Ms, largestMs } = times;
  const state =
    p99Ms <= goalMs
      ? 'met'
      : timesNet.p99Ms <= limitMs
        ? 'MISSED, within the limit'
        : 'MISSED, and the limit';
  const net = `less the wait for a processor ${timesNet.medianMs}, ${timesNet.p99Ms}, ${timesNet.largestMs} ms`;
  return `Take-over ${what}: ${count} times, median ${medianMs} ms, p99 ${p99Ms} ms, largest ${largestMs} ms (${net}); goal ${goalMs} ms ${state}`;
}

const COLUMNS = [
  'scenario',
  'etcd',
  'held',
  'claims',
  'overlaps',
  'needless losses',
  'etcd silent',
  'revoked by etcd',
  'starved',
  'leftovers',
  'slowest answer, ms',
  'figures',
];

/** A Markdown table with one row per outcome. */
export function tableOf(outcomes) {
  const rows = outcomes.map((outcome) => [
    outcome.name,
    outcome.release,
    outcome.held ? 'yes' : '**NO**',
    String(outcome.verdict?.claims ?? '-'),
    String(outcome.verdict?.overlaps.length ?? '-'),
    String(outcome.verdict?.needlessLosses.length ?? '-'),
    String(outcome.verdict?.outageLosses.length ?? '-'),
    String(outcome.verdict?.earlyRevokes.length ?? '-'),
    String(outcome.verdict?.starved.length ?? '-'),
    String(outcome.leftovers.length),
    String(outcome.verdict?.slowestAnswerMs ?? '-'),
    Object.entries(outcome.figures)
      .map(([name, value]) => `${name} ${Math.round(value)}`)
      .join(', '),
  ]);
  const widths = COLUMNS.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)),
  );
  const line = (cells) => `| ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`;
  return [line(COLUMNS), line(widths.map((width) => '-'.repeat(width))), ...rows.map(line)].join('\n');
}

/** Everything about one outcome that did not hold, one fact per line. */
export function complaintsOf(outcome) {
  const { verdict } = outcome;
  return [
    ...(verdict?.overlaps ?? []).map(
      ({ first, second, forMs }) => `OVERLAP of ${first} and ${second} for ${forMs.toFixed(1)} ms`,
    ),
    ...(verdict?.needlessLosses ?? []).map((loss) => `needless loss: ${loss}`),
    ...(verdict?.problems ?? []),
    ...outcome.problems,
    ...outcome.leftovers.map((left) => `left over: ${left}`),
  ];
}

/** One for each scenario and release, in the order in which they first came. */
export function ratesOf(outcomes) {
  const groups = Map.groupBy(outcomes, ({ name, release }) => `${name} ${release}`);
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const count = (isSo) => group.filter(isSo).length;
    return {
      name: first.name,
      release: first.release,
      runs: group.length,
      notHeld: count(({ held }) => !held),
      overlaps: count(({ verdict }) => (verdict?.overlaps.length ?? 0) > 0),
      needlessLosses: count(({ verdict }) => (verdict?.needlessLosses.length ?? 0) > 0),
      endedByEtcd: count(({ verdict }) => (verdict?.earlyRevokes.length ?? 0) > 0),
    };
  });
}

/** One line for people. */
export function describeRate(rate) {
  const { name, release, runs, notHeld, overlaps, needlessLosses, endedByEtcd } = rate;
  return (
    `${name} on etcd ${release}, ${runs} runs: etcd itself ended the lease in ${endedByEtcd}, an overlap in ${overlaps}, ` +
    `a needless loss in ${needlessLosses}, not held ${notHeld}`
  );
}
