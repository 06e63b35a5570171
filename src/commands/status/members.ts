/** The etcd members, one row for each endpoint. */
import type { Clock } from '../../base/clock.ts';
import { EtcdError } from '../../base/errors.ts';
import { clusterIdText, hexId } from '../../base/ids.ts';
import {
  formatColumns,
  formatLatency,
  formatMebibytes,
  type Output,
  paint,
  printable,
  widthOf,
} from '../../cli/output.ts';
import { makeAdminMembers } from '../../etcd/admin-client.ts';
import type { ListedMember } from '../../etcd/admin.ts';
import { tryCall } from '../../inspect/call.ts';
import { explainConnection, WAITS_FOR_PEERS } from '../../inspect/connection.ts';
import { type Probe, probeEndpoint, roleOf } from '../../inspect/endpoint.ts';
import type { Lock } from '../../inspect/lock.ts';
import { otherClusterIn } from '../../inspect/one-cluster.ts';

/** With the field names of `status --json`. Null is unknown. */
export type MemberRow = ReturnType<typeof memberRow>;

/**
 * Uses connections of its own: a call that times out closes its connection, and with it the other calls there.
 * @returns with the rows, the endpoints of the members that seem to wait for their peers, and the error for
 *   members of several clusters
 */
export async function readMembers(
  lock: Lock,
  clock: Clock,
): Promise<{ members: MemberRow[]; waiting: string[]; otherCluster: EtcdError | undefined }> {
  const found = await Promise.all(
    makeAdminMembers(lock.config, lock.config.endpoints).map(async (member) => {
      // The best of three round trips: meanwhile this process starts ctdb, which delays its own reading.
      const probe = await probeEndpoint(member, lock, clock, 3);
      const list =
        probe instanceof EtcdError ? undefined : await tryCall(clock, (call) => member.listMembers(call));
      member.close();
      const isSilent = probe instanceof EtcdError && ['timeout', 'unavailable'].includes(probe.kind);
      const isWaiting =
        isSilent && (await explainConnection(member.address, lock.config.tls)) === WAITS_FOR_PEERS;
      return { probe, listed: list?.members ?? [], isWaiting };
    }),
  );
  const all = found.flatMap(({ listed }) => listed);
  return {
    members: found.map(({ probe }) => memberRow(probe, all)),
    waiting: found.filter(({ isWaiting }) => isWaiting).map(({ probe }) => probe.endpoint),
    otherCluster: otherClusterIn(found.map(({ probe }) => probe)),
  };
}

export function memberRow(result: Probe | EtcdError, listed: readonly ListedMember[]) {
  const { endpoint } = result;
  const { header, status, version, roundTripMs }: Partial<Probe> = result;
  const member = listed.find(({ id, clientUrls }) =>
    header ? id === header.memberId : clientUrls.some((url) => url.endsWith(`//${endpoint}`)),
  );
  const id = header?.memberId ?? member?.id;
  return {
    endpoint,
    name: member?.name ?? null,
    id: id === undefined ? null : hexId(id),
    cluster_id_hex: header ? clusterIdText(header.clusterId) : null,
    role: status && status.leaderId !== '0' ? roleOf(status) : null,
    state: stateOf(result),
    error: result instanceof EtcdError ? result.id : null,
    version: version ?? null,
    database_bytes: status?.dbSizeBytes ?? null,
    round_trip_ms: roundTripMs === undefined ? null : Math.round(roundTripMs * 10) / 10,
  };
}

function stateOf(result: Probe | EtcdError): 'running' | 'no leader' | 'alarm' | 'failed' {
  if (result instanceof EtcdError) return result.kind === 'noLeader' ? 'no leader' : 'failed';
  if (result.status?.leaderId === '0') return 'no leader';
  return result.alarms?.length ? 'alarm' : 'running';
}

/** On a narrow terminal, the columns after the state are left out as far as needed. */
export function memberTable(members: readonly MemberRow[], out: Output): string {
  const header = ['Member', 'Endpoint', 'Role', 'State', 'Version', 'Database', 'Round trip'];
  const rows = members.map((row) => [
    printable(row.name ?? row.id ?? '-'),
    row.endpoint,
    row.role ?? '-',
    paint(
      out,
      row.state === 'running' ? 'green' : 'red',
      row.error ? `${row.state} [${row.error}]` : row.state,
    ),
    printable(row.version ?? '-'),
    row.database_bytes === null ? '-' : formatMebibytes(row.database_bytes),
    row.round_trip_ms === null ? '-' : formatLatency(row.round_trip_ms),
  ]);
  const table = [header.map((cell) => paint(out, 'bold', cell)), ...rows];
  for (let shown = header.length; ; shown -= 1) {
    const lines = formatColumns(table.map((row) => row.slice(0, shown)));
    const fits = lines.every((line) => widthOf(line) <= (out.columns ?? Infinity));
    if (fits || header[shown - 1] === 'State') return `${lines.join('\n')}\n`;
  }
}
