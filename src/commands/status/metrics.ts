import type { CertificateExpiry } from '../../inspect/tls/expiry.ts';
import type { Probe } from '../../inspect/endpoint.ts';
import type { FenceProcess, FoundReport } from '../../inspect/fence.ts';
import type { CtdbLeader } from '../../ctdb/tool/leader.ts';
import { type LockView, leaseText } from '../../inspect/lock-view.ts';
import { printable } from '../../cli/output.ts';
import { agrees } from './text.ts';

/**
 * The metrics, without the prefix of their names. The names are an interface and do not change; docs/reference/metrics.md
 * lists them. A name ends in its unit; without one the value is a count, or 0 or 1.
 */
const HELP = {
  build_info: 'Program version and configured lock.',
  up: '1 when the lock could be read from etcd.',
  status_duration_seconds: 'Duration of the query.',
  held: '1 when the lock is held.',
  held_by_this_node: '1 when the holder runs on this node.',
  holder_info: 'The holder. The labels are empty for another program.',
  held_since_timestamp_seconds: 'When the holder requested the lock, Unix time.',
  lease_ttl_seconds: "TTL of the holder's lease.",
  lease_remaining_seconds: 'Whole seconds until the lease expires.',
  last_renewal_age_seconds: 'Time since the last renewal, up to 1 s too high.',
  waiting: 'Contenders queued behind the holder, such as etcdctl lock; helpers do not queue.',
  fencing_revision: "Fencing token: the create revision of the holder's key.",
  store_revision: 'Current etcd revision.',
  ctdb_leader_agrees: "1 when CTDB's leader holds the lock, 0 when another node does; absent when unknown.",
  ctdb_up: '1 when ctdbd on this node answers the program ctdb; absent on a machine without CTDB.',
  fence_running: '1 when the fence runs on this node; absent when unknown, and before the first recovery.',
  fence_enabled: '0 with fence = no; absent where CTDB does not run.',
  fence_blind: '1 when the fence would not find the sessions of smbd; absent when unknown.',
  fenced: '1 while the fence keeps this node from serving, also while ctdbd hangs; absent when unknown.',
  fenced_since_timestamp_seconds: 'When the fence stopped this node, Unix time; absent unless it is fenced.',
  member_reachable: '1 when the member answered, with the configured TLS settings and credentials.',
  member_round_trip_seconds: 'Response time of the member.',
  member_has_leader: '1 when the member knows a raft leader.',
  member_alarms: 'Alarms that the member knows of, NOSPACE or CORRUPT.',
  member_database_bytes: 'Database size on disk.',
  member_database_quota_bytes: 'Database size at which the member refuses leases; absent without a limit.',
  member_info: 'Version of the member.',
  certificate_expiry_timestamp_seconds: 'When the certificate expires, Unix time.',
};

/** The values to publish. Undefined means unknown. */
export interface Observation {
  readonly version: string;
  readonly lock?: string;
  readonly view?: LockView;
  readonly leader?: CtdbLeader;
  readonly fence?: FenceProcess | undefined;
  readonly report?: FoundReport | undefined;
  readonly isFenceEnabled?: boolean;
  /** By endpoint; undefined for an endpoint that does not answer. */
  readonly members?: readonly (readonly [endpoint: string, probe: Probe | undefined])[];
  readonly certificates?: readonly CertificateExpiry[];
  readonly isHeldHere?: boolean;
  readonly tookMs: number;
}

type Value = number | bigint | boolean | undefined;
type Sample = readonly [labels: Readonly<Record<string, string>>, value: Value];
type Metrics = Partial<Record<keyof typeof HELP, Value | readonly Sample[]>>;

const seconds = (ms: number): number => Math.round(ms) / 1_000;

/**
 * The metrics in the text format of OpenMetrics 1.0, limited to what the older format of Prometheus (0.0.4) also has,
 * because node_exporter reads that one. So all metrics are gauges. Unknown values are left out.
 */
export function metricsText(seen: Observation): string {
  const { version, lock = '', view, leader, fence, members = [], certificates = [], tookMs } = seen;
  const metrics: Metrics = {
    build_info: [[{ version, lock: printable(lock) }, 1]],
    up: view !== undefined,
    status_duration_seconds: seconds(tookMs),
    ...(view !== undefined && lockMetrics(view)),
    held_by_this_node: view && (seen.isHeldHere ?? false),
    ctdb_leader_agrees: leader && view && agrees(leader, view),
    ctdb_up:
      leader?.kind === 'silent' && leader.state === 'missing'
        ? undefined
        : leader && leader.kind !== 'silent',
    fence_running: fence?.state === 'running' || (fence?.state === 'absent' ? false : undefined),
    fence_enabled: fence && seen.isFenceEnabled,
    ...fencedMetrics(seen.report),
    ...memberMetrics(members),
    certificate_expiry_timestamp_seconds: certificates.map(({ kind, where, subject, expiresAtMs }) => [
      { kind, where, subject: printable(subject) },
      seconds(expiresAtMs),
    ]),
  };
  const lines = Object.entries(HELP).flatMap(([suffix, help]) => {
    const name = `ctdb_etcd_lock_${suffix}`;
    const value = metrics[suffix as keyof Metrics];
    const written = (
      Array.isArray(value) ? (value as readonly Sample[]) : [[{}, value as Value] as const]
    ).flatMap(([labels, one]) =>
      one === undefined ? [] : [`${name}${labelText(labels)} ${valueText(one)}`],
    );
    if (written.length === 0) return [];
    const unit = /_(?:seconds|bytes)$/.exec(name)?.[0].slice(1);
    return [
      `# HELP ${name} ${escape(help)}`,
      `# TYPE ${name} gauge`,
      ...(unit === undefined ? [] : [`# UNIT ${name} ${unit}`]),
      // A bundle may contain a certificate twice. Readers refuse a sample that is there twice.
      ...new Set(written),
    ];
  });
  return [...lines, '# EOF', ''].join('\n');
}

function fencedMetrics(report: FoundReport | undefined): Metrics {
  if (report === undefined || report.unread !== undefined) return {};
  const { fenced, sight } = report;
  return {
    fence_blind: sight && sight.blind !== undefined,
    fenced: fenced !== undefined,
    fenced_since_timestamp_seconds: fenced && [[{ cause: fenced.cause }, seconds(Date.parse(fenced.since))]],
  };
}

function lockMetrics({ contenders, revision }: LockView): Metrics {
  const [holder, ...waiting] = contenders;
  const record = holder?.record;
  const lease = holder?.lease ?? undefined;
  const sinceMs = Date.parse(record?.since ?? '');
  const labels = {
    host: printable(record?.host ?? ''),
    pnn: record?.pnn?.toString() ?? '',
    version: printable(record?.version ?? ''),
  };
  return {
    held: holder !== undefined,
    holder_info: holder && [[{ ...labels, lease: leaseText(holder) }, 1]],
    held_since_timestamp_seconds: Number.isNaN(sinceMs) ? undefined : seconds(sinceMs),
    lease_ttl_seconds: lease && seconds(lease.grantedTtlMs),
    lease_remaining_seconds: lease && seconds(lease.remainingMs),
    last_renewal_age_seconds: lease && seconds(Math.max(0, lease.grantedTtlMs - lease.remainingMs)),
    waiting: waiting.length,
    fencing_revision: holder?.createRevision,
    store_revision: revision,
  };
}

function memberMetrics(members: NonNullable<Observation['members']>): Metrics {
  const each = (value: (probe: Probe) => Value): Sample[] =>
    members.map(([endpoint, probe]) => [{ endpoint }, probe && value(probe)]);
  return {
    member_reachable: members.map(([endpoint, probe]) => [{ endpoint }, probe !== undefined]),
    member_round_trip_seconds: each(({ roundTripMs }) => Math.round(roundTripMs * 10) / 10_000),
    member_has_leader: each(({ status }) => status && status.leaderId !== '0'),
    member_alarms: each(({ alarms }) => alarms?.length),
    member_database_bytes: each(({ status }) => status?.dbSizeBytes),
    member_database_quota_bytes: each(({ status }) => {
      return status?.dbQuotaBytes === Infinity ? undefined : status?.dbQuotaBytes;
    }),
    member_info: members.flatMap(([endpoint, probe]) => {
      const version = probe?.version;
      return version === undefined ? [] : [[{ endpoint, version }, 1]];
    }),
  };
}

function valueText(value: NonNullable<Value>): string {
  return (typeof value === 'boolean' ? Number(value) : value).toString();
}

function labelText(labels: Sample[0]): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escape(value)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

function escape(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}
