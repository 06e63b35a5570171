/** What the dry run has shown. */
import { formatLatency } from '../../../cli/output.ts';
import { timingOf } from '../../../config/timing.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, finding, ok, orRemedy, problem, warning } from '../finding.ts';

// From the start of a helper to its first call. From then on, acquiring the lock takes as long as three renewals.
const START_MS = 150;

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
      'set the same --election-timeout on all members',
      endpoint,
    );
  if (differing.length === 0) yield ok('election-ok', `the shortest lease that etcd grants is ${longestS} s`);
  if (longest.ttlMs > config.ttlMs)
    yield warning(
      'lease-raised',
      `lock_ttl is ${config.ttlMs / 1_000} s, and etcd grants ${longestS} s because of its --election-timeout: a dead holder is replaced within ${longestS + 1} s plus CTDB's leader timeout`,
      `lower --election-timeout of all members to ${Math.floor((config.ttlMs * 2) / 3)} or less, or set lock_ttl = ${longestS}`,
    );
}

export function* checkRenewals({ config, dryRun }: Facts): Findings {
  if (config === undefined || dryRun?.renewalsMs === undefined) return;
  const { attemptMs, answerMs } = timingOf(config);
  const sorted = dryRun.renewalsMs.toSorted((a, b) => a - b);
  const [medianMs = 0, slowestMs = 0] = [sorted[Math.floor(sorted.length / 2)], sorted.at(-1)];
  const message = `a renewal takes ${formatLatency(medianMs)}, the slowest ${formatLatency(slowestMs)}, the limit is ${formatLatency(attemptMs)}`;
  const remedy = 'give etcd faster disks or a separate network, or raise lock_ttl';
  if (START_MS + 3 * medianMs > answerMs)
    yield problem('renewal-slow', `${message}: too slow to take the lock within 4 s`, remedy);
  else yield slowestMs < attemptMs / 3 ? ok('renewal-ok', message) : warning('renewal-slow', message, remedy);
}

/** A call that the helper needs has failed on every member. */
export function* checkFailure({ viewFailure, dryRun }: Facts): Findings {
  const failure = viewFailure ?? dryRun?.failure;
  if (failure === undefined) return;
  const area = failure.kind === 'permission' || failure.kind === 'auth' ? 'permission' : 'lease';
  yield orRemedy(finding('problem', failure, area), 'check the lines above, and the log of etcd');
}
