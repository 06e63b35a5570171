/** What the dry run has shown. */
import { paste } from '../../../base/diagnostic.ts';
import { formatLatency } from '../../../cli/output.ts';
import { defaultRefreshMs, marginMsOf, timingOf } from '../../../config/timing.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, finding, ok, orRemedy, problem, warning } from '../finding.ts';

// From the start of a helper to its first call. From then on, acquiring the lock takes as long as three renewals.
const START_MS = 150;

// etcd's shortest lease is 1.5 election timeouts, rounded up to seconds. `times-short` covers the default timeout of 1 s.
const DEFAULT_SHORTEST_LEASE_MS = 2_000;
const LONGEST_TTL_MS = 300_000;
// After an election, an attempt that was sent before it may still have to time out.
const RETRY_MS = 1_500;

/** The longest outage of etcd that a holder survives, if it begins just before a renewal. */
const toleranceMsOf = (ttlMs: number, refreshMs = defaultRefreshMs(ttlMs)): number =>
  ttlMs - marginMsOf(ttlMs) - refreshMs;

function ttlMsToSurvive(outageMs: number): number {
  let ttlMs = 2_000;
  while (ttlMs < LONGEST_TTL_MS && toleranceMsOf(ttlMs) < outageMs) ttlMs += 1_000;
  return ttlMs;
}

export function* checkPermission({ dryRun, directory = '' }: Facts): Findings {
  if (dryRun?.isPermitted)
    yield ok('permission-ok', `may take a lease, and may read and write under ${directory}`);
}

export function* checkShortestLease({ config, dryRun }: Facts): Findings {
  const [longest, ...others] = dryRun?.shortestLeases?.toSorted((a, b) => b.ttlMs - a.ttlMs) ?? [];
  if (config === undefined || longest === undefined) return;
  const longestS = longest.ttlMs / 1_000;
  const differing = others.filter(({ ttlMs }) => ttlMs !== longest.ttlMs);
  for (const { endpoint, ttlMs } of differing)
    yield warning(
      'election-differs',
      `the shortest lease that it grants is ${ttlMs / 1_000} s, and that of ${longest.endpoint} is ${longestS} s: their --election-timeout differs`,
      "ask etcd's owner for the same timing on all members",
      endpoint,
    );
  // A follower starts an election after a random time of one to two election timeouts.
  const electionS = Math.ceil((2 * longestS) / 1.5);
  const outageMs = electionS * 1_000 + RETRY_MS;
  const toleranceMs = toleranceMsOf(config.ttlMs, config.refreshMs);
  const enoughMs = ttlMsToSurvive(outageMs);
  const refresh = toleranceMsOf(enoughMs, config.refreshMs) < outageMs ? 'remove refresh and ' : '';
  const remedy = [
    `ask etcd's owner for etcd's default timing, or ${refresh}set`,
    paste(`lock_ttl = ${Math.max(enoughMs, config.ttlMs) / 1_000}`),
  ];
  if (longest.ttlMs > DEFAULT_SHORTEST_LEASE_MS && toleranceMs < outageMs)
    yield warning(
      'election-slow',
      `the lock can be lost when the raft leader fails: etcd's --election-timeout allows an election of about ${electionS} s, and a holder has ${(toleranceMs / 1_000).toFixed(1)} s for that and a renewal`,
      remedy,
    );
  else if (differing.length === 0)
    yield ok('election-ok', `the shortest lease that etcd grants is ${longestS} s`);
  if (longest.ttlMs > config.ttlMs)
    yield warning(
      'lease-raised',
      `lock_ttl is ${config.ttlMs / 1_000} s, and etcd grants ${longestS} s because of its --election-timeout: a dead holder is replaced within ${longestS + 1} s plus CTDB's leader timeout`,
      remedy,
    );
}

export function* checkRenewals({ config, dryRun }: Facts): Findings {
  if (config === undefined || dryRun?.renewalsMs === undefined) return;
  const { longestAttemptMs, answerMs } = timingOf(config);
  const sorted = dryRun.renewalsMs.toSorted((a, b) => a - b);
  const [medianMs = 0, slowestMs = 0] = [sorted[Math.floor(sorted.length / 2)], sorted.at(-1)];
  const message = `a renewal takes ${formatLatency(medianMs)}, the slowest ${formatLatency(slowestMs)}, the timeout is ${formatLatency(longestAttemptMs)}`;
  const remedy = 'raise lock_ttl, or give etcd faster disks or a separate network';
  if (START_MS + 3 * medianMs > answerMs)
    yield problem('renewal-slow', `${message}: too slow to take the lock within 4 s`, remedy);
  else
    yield slowestMs < longestAttemptMs / 3
      ? ok('renewal-ok', message)
      : warning('renewal-slow', message, remedy);
}

/** A call that the helper needs has failed on every member. */
export function* checkFailure({ viewFailure, dryRun }: Facts): Findings {
  const failure = viewFailure ?? dryRun?.failure;
  if (failure === undefined) return;
  const area = failure.kind === 'permission' || failure.kind === 'auth' ? 'permission' : 'lease';
  yield orRemedy(finding('problem', failure, area), 'check the lines above, and the log of etcd');
}
