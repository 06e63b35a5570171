import { diagnosticLine } from '../../base/diagnostic.ts';
import { printable } from '../../cli/output.ts';
import type { Facts } from '../../inspect/facts.ts';
import { describeContender } from '../contender.ts';
import type { CommandStatus } from '../context.ts';
import { daysLeft, EXPIRY_WARNING_DAYS } from './checks/certificates.ts';
import { type Finding, needsAction, statusOf } from './finding.ts';

interface PluginRun {
  /** False when the timeout came first. */
  readonly isComplete: boolean;
  readonly timeoutMs: number;
  readonly tookMs: number;
}

const STATE = ['OK', 'WARNING', 'CRITICAL', 'UNKNOWN'] as const;

// In characters. Icinga and Nagios keep 4 kB of a plugin's output, CTDB 1,000 bytes of a line. Further findings are
// only counted.
const LONGEST_TEXT = 700;

/** One line in the format of the Monitoring Plugins Development Guidelines. `|` separates the text from the numbers. */
export function pluginLine(status: CommandStatus, text: string, numbers: readonly string[] = []): string {
  const line = `CTDB LOCK ${STATE[status]} - ${printable(text).replaceAll('|', '/')}`;
  return `${line}${numbers.length === 0 ? '' : ` | ${numbers.join(' ')}`}\n`;
}

const UNKNOWNS = ['ctdb-unknown', 'fence-unknown', 'python-unknown', 'samba-unknown', 'setup-file'];

/**
 * The state is unknown after a timeout, for a user who may not read the configuration or a file that it names, and when
 * all that needs action is something that could not be found out.
 */
export function pluginResult(
  facts: Facts,
  findings: readonly Finding[],
  run: PluginRun,
): { status: CommandStatus; line: string } {
  const urgent = findings.filter(needsAction);
  const isUnknown =
    urgent.some(({ id }) => id === 'conf-permission') ||
    (urgent.length > 0 && urgent.every(({ id }) => UNKNOWNS.includes(id)));
  const known = isUnknown ? 3 : statusOf(findings);
  // A problem that was found before the timeout is still reported as a problem.
  const status = run.isComplete || known === 2 ? known : 3;
  const late = run.isComplete ? '' : `no result within ${run.timeoutMs / 1_000} s`;
  const text = [late, ...textsOf(findings, facts)].filter((part) => part !== '').join('; ');
  return { status, line: pluginLine(status, text, performanceData(facts, run)) };
}

// The event script has to see these, however much else is wrong.
const FIRST = ['ctdb-fenced', 'ctdb-recovery-fails'];
// These stay until CTDB is stopped on all nodes, or etcd is upgraded, and must not take the room of what is new.
const LAST = ['ctdb-identity', 'version-bug'];
// The event script only logs these, so they must not take the room of a warning on which it acts.
const YIELDING = ['joined-outdated', 'joined-at-risk'];

/**
 * Those of `FIRST`, then the texts of problems, then of warnings with `YIELDING` and `UNKNOWNS` at their end,
 * then those of `LAST`. Without any, the text names the holder of the lock, and the fence.
 */
function textsOf(findings: readonly Finding[], facts: Facts): string[] {
  const rank = ({ verdict, id }: Finding): number =>
    FIRST.includes(id) ? -1 : ['problem', 'warning'].indexOf(verdict) + LAST.indexOf(id) + 1;
  const doubt = ({ id }: Finding): number => (UNKNOWNS.includes(id) ? 2 : Number(YIELDING.includes(id)));
  const urgent = findings.filter(needsAction).toSorted((a, b) => rank(a) - rank(b) || doubt(a) - doubt(b));
  if (urgent.length === 0)
    return [
      holderText(facts),
      facts.endpoints === undefined
        ? 'etcd was not asked yet, so check testparm, DNS and the load'
        : `${facts.probes?.length ?? 0} of ${facts.endpoints.length} members answer`,
      ...findings.filter(({ area }) => area === 'fence').map(({ message }) => message),
    ];
  const texts: string[] = [];
  let length = 0;
  for (const finding of urgent) {
    const line = (finding.endpoint && `${finding.endpoint}: `) + diagnosticLine(finding);
    length += line.length;
    if (length > LONGEST_TEXT && texts.length > 0)
      return [...texts, `and ${urgent.length - texts.length} more, see ctdb_etcd_lock check`];
    texts.push(line);
  }
  return texts;
}

function holderText({ view, knownNodes }: Facts): string {
  if (view === undefined) return '';
  const [holder] = view.contenders;
  return holder === undefined ? 'nobody holds the lock' : `held by ${describeContender(holder, knownNodes)}`;
}

/** `label=value[unit];warning;critical;lowest;highest`. The range `3:` raises an alert for values below 3. */
function performanceData(facts: Facts, { tookMs, timeoutMs }: PluginRun): string[] {
  const { probes = [], view, certificates = [], wallNowMs } = facts;
  const endpoints = facts.endpoints?.length ?? 0;
  const seconds = (ms: number): string => `${Math.round(ms) / 1_000}`;
  const numbers = [`time=${seconds(tookMs)}s;;${seconds(timeoutMs)};0`];
  if (endpoints > 0) {
    const quorum = Math.floor(endpoints / 2) + 1;
    numbers.push(`members=${probes.length};${endpoints}:;${quorum}:;0;${endpoints}`);
  }
  if (probes.length > 0)
    numbers.push(`round_trip=${seconds(Math.max(...probes.map(({ roundTripMs }) => roundTripMs)))}s;;;0`);
  const days = certificates.map(({ expiresAtMs }) => daysLeft(expiresAtMs, wallNowMs));
  if (days.length > 0) numbers.push(`tls_days=${Math.min(...days)};${EXPIRY_WARNING_DAYS}:;0:`);
  const statuses = probes.flatMap(({ status }) => status ?? []);
  if (statuses.length > 0) {
    const quota = Math.min(...statuses.map(({ dbQuotaBytes = Infinity }) => dbQuotaBytes));
    const largest = Math.max(...statuses.map(({ dbSizeBytes }) => dbSizeBytes));
    numbers.push(`database=${largest}B;;;0${quota === Infinity ? '' : `;${quota}`}`);
  }
  const lease = view?.contenders[0]?.lease ?? null;
  if (lease !== null)
    numbers.push(`lease_left=${seconds(lease.remainingMs)}s;;;0;${seconds(lease.grantedTtlMs)}`);
  if (view !== undefined) numbers.push(`revision=${view.revision.toString()}`);
  return numbers;
}
