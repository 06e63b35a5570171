import { explain } from './explain.ts';
import type { CheckReport } from './report.ts';
import { checkProxies } from './proxies.ts';
import { checkOneStore, checkShortestLeases } from './stores.ts';
import { formatLatency } from '../../inspect/call.ts';
import type { CheckedConfig } from './config.ts';
import { describeContender } from '../contender.ts';
import type { CommandContext } from '../context.ts';
import { type CtdbLeader, ctdbLeader } from '../../ctdb/leader.ts';
import { type Clock, sleepUntil } from '../../base/clock.ts';
import { EtcdError, type EtcdErrorKind } from '../../base/errors.ts';
import { leaseHex } from '../../cluster/member.ts';
import { newLeaseId } from '../../lock/lease-id.ts';
import type { AdminMember } from '../../etcd/admin.ts';
import { makeMembers } from '../../etcd/make-members.ts';
import { type LockView, viewLock } from '../../inspect/lock-view.ts';
import { SILENT_LOG, type Log } from '../../base/log.ts';
import { Members } from '../../cluster/members.ts';
import { shellWord } from '../../base/shell-word.ts';
import { type Timing, timingOf } from '../../config/timing.ts';
import { lookForV2Lock } from '../../etcd/v2-lock.ts';

// Long enough for the whole check. Short enough that the leases end soon after this process is killed.
const SCRATCH_TTL_MS = 10_000;
const STEP_LIMIT_MS = 5_000;
// How often a free lock is looked at again, once a second, where CTDB has a leader.
const ELECTION_S = 5;
// Enough to notice a member that is slow now and then, and still under a second in a healthy cluster.
const RENEWALS = 8;
// In milliseconds, from its start until a helper has asked etcd. From then on, a take lasts as long as three renewals.
const START_MS = 150;

type Ask = Parameters<Members['call']>[0];

/** The lock, and CTDB's leader while it was free; undefined when it is held. */
export interface SettledView extends LockView {
  readonly leader: CtdbLeader | undefined;
}

/**
 * The lock as it is. Where CTDB runs, the leader holds the lock, but for some seconds after the death of a holder. So a
 * lock that is free there is looked at again.
 */
async function settledView(
  { directory }: CheckedConfig,
  admin: Members<AdminMember>,
  { clock, run }: CommandContext,
): Promise<SettledView> {
  let leader: CtdbLeader | undefined;
  for (let looks = 1; ; looks += 1) {
    const view = await viewLock(directory, admin, clock.now() + STEP_LIMIT_MS);
    if (view.contenders.length > 0) return { ...view, leader: undefined };
    // CTDB takes 3 s to say that it has none.
    if (looks > ELECTION_S || leader?.kind === 'none') return { ...view, leader };
    leader = await ctdbLeader(run);
    if (leader.kind === 'silent') return { ...view, leader };
    await sleepUntil(clock, clock.now() + 1_000, new AbortController().signal);
  }
}

/** Reads the holder of the lock. When etcd refuses the read, this reports the failure and returns undefined. */
export async function checkHolder(
  checked: CheckedConfig,
  admin: Members<AdminMember>,
  context: CommandContext,
  report: CheckReport,
): Promise<SettledView | undefined> {
  let view: SettledView;
  try {
    view = await settledView(checked, admin, context);
  } catch (error) {
    await reportFailure(error, checked, report);
    return undefined;
  }
  const [holder] = view.contenders;
  if (holder === undefined) report.ok('holder-none', 'nobody holds the lock');
  else if (holder.leaseId !== '0' && holder.record !== null)
    report.ok('holder-ok', `held by ${describeContender(holder)}`);
  const { ttlMs } = checked.config;
  const theirMs = holder?.record?.ttlMs ?? ttlMs;
  if (theirMs !== ttlMs) {
    const text = `the holder has lock_ttl ${theirMs / 1_000}, and this node ${ttlMs / 1_000}: after its death, the lock is blocked for the time of the holder`;
    report.warning('holder-ttl', text, 'set the same lock_ttl on all nodes');
  }
  for (const contender of view.contenders) {
    const { key, leaseId, record } = contender;
    const isFirst = contender === holder;
    if (leaseId === '0') {
      const text = `${key} has no lease, so ${isFirst ? 'the lock is never released' : 'no node gets the lock after this holder'}`;
      report.problem('holder-forever', text, `run etcdctl del ${shellWord(key)}`);
    } else if (record === null) {
      const text = `the lock is ${isFirst ? 'held' : 'wanted'} by ${describeContender(contender)}: while that has it, no node can lead`;
      const remedy = `end that program${isFirst ? ', or run ctdb_etcd_lock release' : ''}`;
      report.problem('holder-foreign', text, remedy);
    }
  }
  return view;
}

/**
 * Does what the helper does, with leases of its own. It never writes a key: any key in the lock's directory would count
 * as a holder.
 * @param answering the endpoints that answer; each of them must know the lease
 */
export async function checkLock(
  checked: CheckedConfig,
  admin: Members<AdminMember>,
  answering: readonly AdminMember[],
  context: CommandContext,
  report: CheckReport,
): Promise<void> {
  const { config, directory } = checked;
  const { clock } = context;
  report.progress('taking, renewing and revoking a test lease');
  const timing = timingOf(config);
  const each = makeMembers(config);
  const lock = new Members(each, clock, timing);
  const step = (ask: Ask): Promise<unknown> => lock.call(ask, clock.now() + STEP_LIMIT_MS);
  const leaseId = newLeaseId();
  const key = directory + leaseHex(leaseId);
  const answers = new Set(answering.map(({ endpoint }) => endpoint));
  const asked = each.filter(({ endpoint }) => answers.has(endpoint));
  try {
    if (await checkProxies(asked, context, report)) return;
    await step((member, call) => unless('leaseExists', member.grant(leaseId, SCRATCH_TTL_MS, call)));
    try {
      await admin.call(
        (member, call) => member.rehearse(directory, key, leaseId, call),
        clock.now() + STEP_LIMIT_MS,
      );
      report.ok('permission-ok', `may take a lease, and may read and write under ${directory}`);
      await checkOneStore(leaseId, answering, context, report);
      await checkShortestLeases(asked, timing.ttlMs, context, report);
      // As a renewal does (`lock/renewal.ts`): a transaction through the raft log, which waits for the disks of a quorum,
      // and a keepalive. The transaction is about a key that does not exist, so it writes none.
      const renew: Ask = async (member, call) => {
        await member.confirmKey(key, 0n, call);
        await member.keepAlive(leaseId, call);
      };
      await measureRenewals(() => step(renew), timing, clock, report);
    } finally {
      await step((member, call) => unless('leaseNotFound', member.revoke(leaseId, call)));
    }
  } catch (error) {
    await reportFailure(error, checked, report);
  } finally {
    lock.close();
  }
}

async function reportFailure(error: unknown, checked: CheckedConfig, report: CheckReport): Promise<void> {
  if (!(error instanceof EtcdError)) throw error;
  const area = error.kind === 'permission' || error.kind === 'auth' ? 'permission' : 'lease';
  const {
    id,
    message,
    remedy = 'check the lines above, and the log of etcd',
  } = await explain(error, checked);
  report.add({ verdict: 'problem', area, id, endpoint: error.endpoint, text: message, remedy });
}

/**
 * Ignores a failure of `kind`. When a member is slow, another one is asked as well, and both carry out the call. The
 * second answer is then an error of `kind`, which means that the call has been carried out.
 */
async function unless(kind: EtcdErrorKind, answer: Promise<unknown>): Promise<void> {
  try {
    await answer;
  } catch (error) {
    if (!(error instanceof EtcdError && error.kind === kind)) throw error;
  }
}

/** Reports how long renewals take, and when they are so slow that no helper can take the lock in time. */
export async function measureRenewals(
  renew: () => Promise<unknown>,
  { attemptMs, answerMs }: Pick<Timing, 'attemptMs' | 'answerMs'>,
  clock: Pick<Clock, 'now'>,
  report: Pick<CheckReport, 'ok' | 'warning' | 'problem'>,
): Promise<void> {
  const tookMs: number[] = [];
  for (let count = 0; count < RENEWALS; count += 1) {
    const sentAtMs = clock.now();
    await renew();
    tookMs.push(clock.now() - sentAtMs);
  }
  tookMs.sort((a, b) => a - b);
  const [median, worst] = [tookMs[RENEWALS / 2] ?? 0, tookMs.at(-1) ?? 0];
  const text = `a renewal takes ${formatLatency(median)}, the slowest ${formatLatency(worst)}, the limit is ${formatLatency(attemptMs)}`;
  const remedy = 'give etcd faster disks or a separate network, or raise lock_ttl';
  if (START_MS + 3 * median > answerMs)
    report.problem('renewal-slow', `${text}: too slow to take the lock within 4 s`, remedy);
  else if (worst < attemptMs / 3) report.ok('renewal-ok', text);
  else report.warning('renewal-slow', text, remedy);
}

/** Looks for a lock of Samba's Python helper, which uses etcd's API v2. It is found as the helper itself finds it. */
export async function checkPredecessor(
  { config, name }: CheckedConfig,
  { clock }: CommandContext,
  report: CheckReport,
): Promise<void> {
  const log: Log = {
    ...SILENT_LOG,
    warning: (_, message) => {
      const [text = '', must = ''] = message.split('; ');
      report.warning('python-lock', text, `${must}, and stop CTDB where the Python helper runs`);
    },
  };
  await lookForV2Lock(config, name, { clock, log }, clock.now() + STEP_LIMIT_MS);
}
