import { FileError, readFileInTime } from '../../base/read-file.ts';
import type { CommandContext } from '../context.ts';
import { PROGRAM } from '../../cli/table.ts';
import { askCtdbConfig, type CtdbConf } from '../../ctdb/conf.ts';
import { ctdbLeader } from '../../ctdb/leader.ts';
import { describeContender } from '../contender.ts';
import { checkLockLine, identityLine, isThisLock, type KnownLock } from './lock-line.ts';
import type { CheckReport } from './report.ts';

const COMMAND_LIMIT_MS = 5_000;
// CTDB's wait for its own check of the lock (samba, ctdb/server/ctdb_recover.c). The helper answers within 4 s.
const LEAST_LEADER_TIMEOUT_S = 5;
// An election takes some seconds, in which the new holder is known to etcd before it is known to CTDB.
const ELECTION_MS = 30_000;

/** Checks what CTDB on this node does with the helper. */
export async function checkCtdb(
  conf: CtdbConf,
  known: KnownLock,
  context: CommandContext,
  report: CheckReport,
): Promise<void> {
  const { path, unread, refused, option, lock, leaderTimeoutS = Infinity } = conf;
  await checkRegistry(known, context, report);
  const line = identityLine(known, lock);
  if (unread !== undefined) {
    const setting = line === undefined ? '' : `; the line for it is cluster lock = ${line}`;
    if (unread.why === 'absent')
      report.note('ctdb-none', `there is no "${path}": CTDB is not set up on this node${setting}`);
    else report.note('ctdb-unseen', `cannot read "${path}": ${unread.message}; run check as root`);
    return;
  }
  if (refused !== undefined) {
    report.problem('ctdb-refused', `"${path}": ${refused}, and CTDB does not start`, 'correct that option');
    return;
  }
  // Pacemaker's resource agent writes the file anew at each start.
  const remedy =
    line === undefined
      ? `mend the problems above, and check prints the line for ${option}`
      : /^# CTDB-RA:/m.test(conf.text)
        ? `set the parameter ctdb_recovery_lock of Pacemaker's CTDB resource to ${line}`
        : lock === ''
          ? `add to section [cluster], on every node: ${option} = ${line}`
          : `set ${option} = ${line} on every node`;
  if (lock === '') await reportUnset(conf, remedy, context, report);
  else if (await checkLockLine(conf, remedy, known, context, report)) {
    const text = `"${path}": leader timeout is ${leaderTimeoutS} s, and an answer may take 4 s`;
    const longer = `set leader timeout = ${LEAST_LEADER_TIMEOUT_S} or remove it`;
    if (leaderTimeoutS < LEAST_LEADER_TIMEOUT_S) report.warning('ctdb-timeout', text, longer);
  }
  if (lock !== '') await compareWithRunning(conf, known, context, report);
}

/** Reports that CTDB reads no lock from ctdb.conf. This is a warning, unless the file seems to set one. */
async function reportUnset(
  { path, text, option }: CtdbConf,
  remedy: string,
  context: CommandContext,
  report: CheckReport,
): Promise<void> {
  const without = 'and runs without a cluster lock';
  if (!/^[^#;\n]*(?:(?:cluster|recovery)[\s_]*lock|ctdb_etcd_lock)/im.test(text)) {
    const unset = `"${path}" is not migrated yet: it sets no ${option}, and CTDB would run without one`;
    report.warning('ctdb-unset', unset, remedy);
  } else if (text.startsWith('\ufeff')) {
    const mark = `"${path}" begins with a byte order mark (U+FEFF): CTDB ignores its first section, ${without}`;
    report.problem('ctdb-mark', mark, `run sed -i '1s/^\\xef\\xbb\\xbf//' ${path}`);
  } else if (/^\s*(?:\[[^\]\n]*|=.*)$/m.test(text)) {
    const half = `"${path}" has a section without its "]", or a line that begins with "=": CTDB stops reading there, ${without}`;
    report.problem('ctdb-dropped', half, 'correct that line');
  } else {
    const complaints = (await askCtdbConfig(context.run, 'validate'))?.complaints ?? [];
    const release = option === 'recovery lock' ? '; up to CTDB 4.15 its name is recovery lock' : '';
    const why = complaints.find((one) => /lock/i.test(one)) ?? 'no option of that name';
    report.problem(
      'ctdb-ignored',
      `"${path}": CTDB ignores the line for the lock, ${without}: ${why}${release}`,
      remedy,
    );
  }
}

/** CTDB reads the string only when it starts, and compares it between the nodes. */
async function compareWithRunning(
  { path, option, lock }: CtdbConf,
  known: KnownLock,
  context: CommandContext,
  report: CheckReport,
): Promise<void> {
  const { clock, host, run } = context;
  const outcome = await run('ctdb', ['-T', '3', 'getreclock'], COMMAND_LIMIT_MS);
  if (outcome.kind === 'exited' && outcome.stderr.startsWith('Maximum runtime exceeded')) {
    report.warning('ctdb-hung', 'ctdbd on this node does not answer within 3 s', "see CTDB's log");
    return;
  }
  if (outcome.kind !== 'exited' || outcome.code !== 0) {
    report.note('ctdb-stopped', 'CTDB is not running on this node');
    return;
  }
  const running = outcome.stdout.trim();
  if (running !== lock) {
    const text = `CTDB is running with ${running === '' ? 'no cluster lock' : running}, which is not the ${option} in "${path}"`;
    const remedy = 'set the same cluster lock on all nodes, and restart CTDB on all of them';
    report.warning('ctdb-restart', text, remedy);
    return;
  }
  report.ok('ctdb-running', 'CTDB is running with this cluster lock');
  if (known.view === undefined || !isThisLock(lock, known, context)) return;
  const { leader, contenders } = known.view;
  const [holder] = contenders;
  if (leader?.kind === 'leader') {
    const text = `CTDB's leader is node ${leader.pnn}, and nobody holds the lock of this node: that one uses another lock`;
    report.problem('ctdb-rival', text, 'set hosts, lock_prefix and locks_dir to the same on all nodes');
  } else if (leader?.kind === 'none')
    report.warning(
      'ctdb-leaderless',
      'CTDB has no leader, and nobody holds the lock',
      'run ctdb nodestatus all',
    );
  if (holder?.record == null || holder.record.host === host.hostName) return;
  if (clock.wallNow() - Date.parse(holder.record.since) < ELECTION_MS) return;
  if ((await ctdbLeader(run)).kind !== 'none') return;
  report.problem(
    'ctdb-rival',
    `CTDB here has no leader, and the lock is held by ${describeContender(holder)}: ctdbd hangs there, the nodes do not reach each other, or another cluster uses the same name`,
    'check CTDB there and the network between the nodes; give only another cluster a lock of its own with --name',
  );
}

/** testparm reads a registry through CTDB, which has no leader before the helper knows the lock's name. */
async function checkRegistry(
  { checked }: KnownLock,
  { env }: CommandContext,
  report: CheckReport,
): Promise<void> {
  const isNamed =
    checked === undefined
      ? !report.findings.some(({ id }) => id === 'name-missing')
      : (checked.config.given.name ?? checked.config.netbiosName) !== undefined;
  if (isNamed) return;
  const path = env['SMB_CONF_PATH'] ?? '/etc/samba/smb.conf';
  const file = await readFileInTime(path, 1_048_576).catch((error: unknown) => {
    if (error instanceof FileError) return undefined;
    throw error;
  });
  if (!/^[ \t]*(?:include|config[ \t]*backend)[ \t]*=[ \t]*registry/im.test(file?.bytes.toString() ?? ''))
    return;
  report.warning(
    'name-registry',
    `"${path}" includes the registry, which testparm reads through CTDB, and CTDB waits for this lock`,
    `set netbios_name, or --name in the lock string of ${PROGRAM}`,
  );
}
