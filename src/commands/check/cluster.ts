import type { SeenEndpoint } from '../../inspect/endpoint.ts';
import { checkMembership, firstOf, hex, unread } from './members.ts';
import type { CheckReport } from './report.ts';
import { limited } from '../../inspect/call.ts';
import type { CommandContext } from '../context.ts';
import type { Config } from '../../config/config.ts';
import { EtcdError } from '../../base/errors.ts';
import { clusterIdText } from '../../base/ids.ts';
import type { Alarm, MemberStatus } from '../../etcd/admin.ts';
import { bugsOf, isAtLeast, isKnownLine, lastOfEndedLine } from './releases.ts';

// At the quota etcd raises NOSPACE and refuses leases. The warning comes at four fifths, which leaves time to act.
const LARGE_SHARE = 0.8;

/**
 * Checks the cluster behind the endpoints: that it is one cluster, that no member is missing, that it has a raft leader
 * and free space, and that its release has no known bug.
 * @param onlyReads sends no request that writes an entry into the raft log
 */
export async function checkCluster(
  config: Config,
  seen: readonly SeenEndpoint[],
  context: CommandContext,
  report: CheckReport,
  onlyReads: boolean,
): Promise<void> {
  const answered = seen.filter(({ answers }) => answers);
  checkIdentity(config, answered, report);
  checkLeader(answered, report);
  await checkMembership(config, seen, answered, context, report);
  await checkAlarms(seen, answered, context, report, onlyReads);
  checkSize(
    answered.flatMap(({ status }) => status ?? []),
    report,
  );
  checkVersions(answered, report);
}

// cdf818194e3a8c32, made of the defaults of --initial-cluster and --initial-cluster-token.
const ID_OF_DEFAULTS = '14841639068965178418';

function checkIdentity(config: Config, answered: readonly SeenEndpoint[], report: CheckReport): void {
  const ids = new Set(answered.flatMap(({ header }) => (header === undefined ? [] : [header.clusterId])));
  if (ids.size === 0) return; // nothing may be read, which the permissions show
  const text = [...ids].map(clusterIdText).join(' and ');
  const several = `hosts lead to ${ids.size} clusters, ${text}`;
  if (ids.size > 1) report.problem('cluster-several', several, 'list only members of one cluster in hosts');
  else if (config.expectedClusterId === undefined) {
    const use = ids.has(ID_OF_DEFAULTS)
      ? 'every etcd that was started alone has this ID, so --cluster-id does not tell them apart'
      : `--cluster-id ${text} in the lock string would refuse any other cluster`;
    report.ok('cluster-ok', `ID ${text}; ${use}`);
  } else {
    const by = config.given.clusterId === undefined ? 'expected_cluster_id' : 'the lock string';
    report.ok('cluster-expected', `ID ${text}, as in ${by}`);
  }
}

function checkLeader(answered: readonly SeenEndpoint[], report: CheckReport): void {
  const leaderless = answered.filter(({ status }) => status?.leaderId === '0');
  const remedy = 'check that most members run and reach each other';
  const verdict = leaderless.length === answered.length ? 'problem' : 'warning';
  for (const {
    member: { endpoint },
  } of leaderless) {
    const text = 'the member has no raft leader';
    report.add({ verdict, area: 'leader', id: 'leader-none', endpoint, text, remedy });
  }
  const leaders = new Set(answered.flatMap(({ status }) => status?.leaderId ?? []));
  leaders.delete('0');
  const [leader] = leaders;
  if (leaders.size > 1) {
    const text = `members follow different raft leaders, ${[...leaders].map(hex).join(' and ')}`;
    const remedy = 'run check again, and if this repeats, check the network between the members';
    report.warning('leader-several', text, remedy);
  } else if (leader !== undefined && leaderless.length === 0) {
    const endpoint = answered.find(({ header }) => header?.memberId === leader)?.member.endpoint;
    report.ok('leader-ok', `all follow ${endpoint ?? `member ${hex(leader)}`}`);
  }
  for (const { member, status } of answered) {
    if (status?.isLearner !== true) continue;
    const remedy = 'promote it with etcdctl member promote, or remove it from hosts';
    report.warning(
      'leader-learner',
      'the member is a learner and cannot serve the lock',
      remedy,
      member.endpoint,
    );
  }
}

/**
 * @param revision the newest revision; history can be compacted up to it. 0 when no member shows it
 * @param defrag the command for all members that answer
 */
function alarmRemedy({ memberId, alarm }: Alarm, revision: bigint, defrag: string): string {
  if (alarm === 'NOSPACE' && revision === 0n)
    return 'compact and defragment it, then run etcdctl alarm disarm';
  // The first command fails when the history is compacted already.
  if (alarm === 'NOSPACE')
    return `run etcdctl compact ${revision.toString()} --physical --command-timeout=10m; ${defrag} --command-timeout=10m && etcdctl alarm disarm`;
  if (alarm !== 'CORRUPT') return 'see etcdctl alarm list';
  const which = memberId === '0' ? 'whose hash differs in etcdctl endpoint hashkv --cluster' : hex(memberId);
  return `replace the member ${which}: etcdctl member remove, delete its data directory, etcdctl member add, start it with the settings that this prints; then run etcdctl alarm disarm`;
}

async function checkAlarms(
  seen: readonly SeenEndpoint[],
  answered: readonly SeenEndpoint[],
  { clock }: CommandContext,
  report: CheckReport,
  onlyReads: boolean,
): Promise<void> {
  // The health names no member. The call that does writes an entry into the raft log.
  const told = answered.flatMap(({ status, alarms }) => {
    return alarms === undefined || (status === undefined && !onlyReads) ? [] : [alarms];
  });
  if (told.length === 0 && onlyReads) {
    report.note('alarms-unseen', 'etcd shows its alarms only to its administrators');
    return;
  }
  const alarms =
    told.length > 0
      ? told.flat()
      : await firstOf(answered, (one) => limited(clock, (call) => one.member.alarms(call)));
  if (alarms instanceof EtcdError) {
    report.note('alarms-unseen', unread('its alarms', alarms));
    return;
  }
  if (alarms.length === 0) report.ok('alarms-ok', 'no alarm is raised');
  const revisions = answered.map(({ header }) => header?.revision ?? 0n);
  const newest = revisions.reduce((a, b) => (b > a ? b : a), 0n);
  // With --cluster, etcdctl would wait for a dead member, and not get to the others.
  const living = answered.map(({ member }) => member.endpoint).join();
  const defrag =
    answered.length < seen.length ? `ETCDCTL_ENDPOINTS=${living} etcdctl defrag` : 'etcdctl defrag --cluster';
  // Each member shows the alarms of all.
  const texts = alarms.map((alarm) => {
    const which =
      alarm.memberId === '0' ? 'a member that etcd does not name' : `member ${hex(alarm.memberId)}`;
    return [`${alarm.alarm} on ${which}`, alarmRemedy(alarm, newest, defrag)] as const;
  });
  for (const [text, remedy] of new Map(texts)) report.problem('alarms-raised', text, remedy);
}

/** Looks at the database that fills the largest share of its quota. */
export function checkSize(
  statuses: readonly Pick<MemberStatus, 'dbSizeBytes' | 'dbQuotaBytes'>[],
  report: Pick<CheckReport, 'ok' | 'warning'>,
): void {
  const [fullest] = statuses
    .map(({ dbSizeBytes: size, dbQuotaBytes: quota = Infinity }) => ({ size, quota, share: size / quota }))
    .toSorted((a, b) => b.share - a.share || b.size - a.size);
  if (fullest === undefined) return;
  const { size, quota, share } = fullest;
  const inMiB = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
  const text = `${inMiB(size)} on disk`;
  if (share < LARGE_SHARE) report.ok('database-ok', text);
  else {
    const remedy = 'compact and defragment it, or raise --quota-backend-bytes';
    report.warning(
      'database-large',
      `${text}, and etcd refuses leases at its quota of ${inMiB(quota)}`,
      remedy,
    );
  }
}

function checkVersions(answered: readonly SeenEndpoint[], report: CheckReport): void {
  const versions = [...new Set(answered.flatMap(({ version }) => version ?? []))].sort();
  if (versions.length > 1)
    report.note('version-mixed', `members run ${versions.join(' and ')}: an upgrade is under way`);
  for (const version of versions) {
    if (!isAtLeast(version, '3.3.0')) {
      report.problem('version-old', `etcd ${version} is too old for the lock`, 'use etcd 3.3 or newer');
      continue;
    }
    if (!isKnownLine(version)) {
      report.note('version-unknown', `the bugs of etcd ${version} are unknown to this program`);
      continue;
    }
    const last = lastOfEndedLine(version);
    const ended = `the line of etcd ${version} has ended with ${last ?? ''} and gets no more fixes`;
    if (last !== undefined) report.note('version-ended', ended);
    const bugs = bugsOf(version);
    for (const { what, endangersLock, fixedIn } of bugs) {
      const text = `etcd ${version} has ${what}`;
      if (endangersLock) report.warning('version-bug', text, `upgrade to ${fixedIn} or later`);
      else report.note('version-proof', text);
    }
    if (bugs.length === 0)
      report.ok('version-ok', `etcd ${version} has fixes for all bugs that this program knows`);
  }
}
