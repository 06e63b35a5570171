import { EtcdError } from '../../../base/errors.ts';
import { hexId } from '../../../base/ids.ts';
import { formatMebibytes } from '../../../cli/output.ts';
import type { Alarm } from '../../../etcd/admin.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, note, ok, problem, warning } from '../finding.ts';
import { notShown } from './cluster.ts';

// At the quota etcd raises NOSPACE and refuses leases. The warning comes at four fifths, which leaves time to act.
const LARGE_SHARE = 0.8;

export function* checkAlarms(facts: Facts): Findings {
  const { alarms } = facts;
  if (alarms === undefined) return;
  if (alarms instanceof EtcdError) yield note('alarms-unseen', notShown('its alarms', alarms));
  else if (alarms.length === 0) yield ok('alarms-ok', 'no alarm is raised');
  else {
    // Each member shows the alarms of all.
    for (const one of new Map(alarms.map((one) => [one.alarm + one.memberId, one])).values()) {
      const where =
        one.memberId === '0' ? 'a member that etcd does not name' : `member ${hexId(one.memberId)}`;
      yield problem('alarms-raised', `${one.alarm} on ${where}`, alarmRemedy(one, facts));
    }
  }
}

function alarmRemedy({ memberId, alarm }: Alarm, { probes = [], unreachable = [] }: Facts): string {
  if (alarm === 'CORRUPT') {
    const which =
      memberId === '0' ? 'whose hash differs in etcdctl endpoint hashkv --cluster' : hexId(memberId);
    return `replace the member ${which}: etcdctl member remove, delete its data directory, etcdctl member add, start it with the settings that this prints; then run etcdctl alarm disarm`;
  }
  if (alarm !== 'NOSPACE') return 'see etcdctl alarm list';
  const newest = probes.map(({ header }) => header?.revision ?? 0n).reduce((a, b) => (b > a ? b : a), 0n);
  if (newest === 0n) return 'compact and defragment it, then run etcdctl alarm disarm';
  // With --cluster, etcdctl would wait for a dead member, and not get to the others.
  const defrag =
    unreachable.length > 0
      ? `ETCDCTL_ENDPOINTS=${probes.map(({ endpoint }) => endpoint).join()} etcdctl defrag`
      : 'etcdctl defrag --cluster';
  // The first command fails when the history is compacted already.
  return `run etcdctl compact ${newest.toString()} --physical --command-timeout=10m; ${defrag} --command-timeout=10m && etcdctl alarm disarm`;
}

/** Judges the database that fills the largest share of its quota. */
export function* checkSize({ probes = [] }: Facts): Findings {
  const [fullest] = probes
    .flatMap(({ status }) => status ?? [])
    .map(({ dbSizeBytes: size, dbQuotaBytes: quota = Infinity }) => ({ size, quota, share: size / quota }))
    .sort((a, b) => b.share - a.share || b.size - a.size);
  if (fullest === undefined) return;
  const message = `${formatMebibytes(fullest.size)} on disk`;
  yield fullest.share < LARGE_SHARE
    ? ok('database-ok', message)
    : warning(
        'database-large',
        `${message}, and etcd refuses leases at its quota of ${formatMebibytes(fullest.quota)}`,
        'compact and defragment it, or raise --quota-backend-bytes',
      );
}
