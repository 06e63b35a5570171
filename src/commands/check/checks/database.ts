import { paste } from '../../../base/diagnostic.ts';
import { EtcdError } from '../../../base/errors.ts';
import { hexId } from '../../../base/ids.ts';
import { formatMebibytes } from '../../../cli/output.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, note, ok, problem, warning } from '../finding.ts';
import { notShown } from './cluster.ts';

// At the quota etcd raises NOSPACE and refuses leases. The warning comes at four fifths, which leaves time to act.
const LARGE_SHARE = 0.8;

// No one command is safe: a defrag of the raft leader can cost the lock, and while a node is down it stops the others.
const MANUAL = '/usr/share/doc/ctdb-etcd-lock/docs/reference/etcd.md';
const IF_FULL = `follow "When the database is full" in ${MANUAL}`;
const REMEDIES: Partial<Record<string, string>> = {
  NOSPACE: IF_FULL,
  CORRUPT: `follow "When data is corrupt" in ${MANUAL}`,
};

export function* checkAlarms({ alarms }: Facts): Findings {
  if (alarms === undefined) return;
  if (alarms instanceof EtcdError) yield note('alarms-unseen', notShown('its alarms', alarms));
  else if (alarms.length === 0) yield ok('alarms-ok', 'no alarm is raised');
  else {
    // Each member shows the alarms of all.
    for (const one of new Map(alarms.map((one) => [one.alarm + one.memberId, one])).values()) {
      const where =
        one.memberId === '0' ? 'a member that etcd does not name' : `member ${hexId(one.memberId)}`;
      yield problem(
        'alarms-raised',
        `${one.alarm} on ${where}`,
        REMEDIES[one.alarm] ?? ['see', paste('etcdctl alarm list')],
      );
    }
  }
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
        `ask etcd's owner for a larger quota, or to ${IF_FULL}`,
      );
}
