/**
 * A holder that is cut off from etcd does not learn that its key was deleted, and claims the lock until its deadline. Its
 * lease looks healthy for the first seconds, and again after each raft election. So `release` does not judge by the time
 * that is left: it waits until it has seen the holder renew.
 */
import { sleepUntil } from '../../base/clock.ts';
import { EtcdError, withEndpoint } from '../../base/errors.ts';
import { say } from '../../cli/layout.ts';
import type { Send } from '../../cluster/hedged-call.ts';
import type { AdminMember } from '../../etcd/admin.ts';
import { catchEtcdError } from '../../inspect/call.ts';
import { type Contender, leaseText } from '../../inspect/lock-view.ts';
import { COMMAND_TIMEOUT_MS, type Lock } from '../../inspect/lock.ts';
import { isDying, sinceRenewalMs } from '../../lock/contention.ts';
import type { CommandContext } from '../context.ts';

const POLL_MS = 100;

// etcd rounds the time left down, so a lease shows the same for 1 s after a renewal. The rest is for the drift of clocks.
const FRESH_MS = 1_100;

/** The rule by which a contender reclaims a lock (lock/contention.ts). A holder that stalls is not dead. */
export function isDead({ record, isNamedByLease }: Contender, { host }: CommandContext): boolean {
  return isNamedByLease && record?.host === host.hostName && host.isDead(record.process);
}

/** True for the same holder, also if its key was written again. */
export const isAmong = (
  holder: Contender,
  keys: readonly Pick<Contender, 'key' | 'createRevision'>[],
): boolean =>
  keys.some(({ key, createRevision }) => key === holder.key && createRevision === holder.createRevision);

/**
 * Waits until the holder's key may be deleted, or is gone, and says why.
 * @throws {EtcdError} when etcd has not answered for a whole TTL
 */
export async function waitToDelete(
  holder: Contender,
  { members, directory }: Lock,
  context: CommandContext,
): Promise<'deletable' | 'gone' | 'interrupted'> {
  const { clock, out, interrupted } = context;
  const { record, leaseId } = holder;
  // Another program leads no CTDB, and need not renew at all. A key without a lease never expires.
  if (record === null || leaseText(holder) === '') return 'deletable';
  const ask = <T>(send: Send<AdminMember, T>): Promise<T> =>
    members.call(send, clock.now() + COMMAND_TIMEOUT_MS, interrupted);
  const read = async () => {
    const lease = await ask((member, call) => member.timeToLive(leaseId, call));
    const answeredAtMs = clock.now();
    // After the lease, so that the term shows each election that can have restarted it.
    return { lease, answeredAtMs, ...(await ask((member, call) => member.readDirectory(directory, call))) };
  };

  let said: 'waiting' | 'overdue' | 'failing' | undefined;
  let raftTerm: bigint | undefined;
  /** The lease was last restarted before this instant, as far as is known in this raft term. */
  let restartedByMs: number | undefined;
  let [livedAtMs, heardAtMs] = [clock.now(), clock.now()];
  let [renewals, wanted] = [0, 1];
  while (!isDead(holder, context)) {
    const sentAtMs = clock.now();
    const reading = await read().catch(catchEtcdError);
    if (interrupted.aborted) return 'interrupted';
    if (reading instanceof EtcdError) {
      if (clock.now() - heardAtMs > record.ttlMs) throw reading;
      if (said !== 'failing')
        say(out, `Cannot read the lease, and trying again: ${withEndpoint(reading).message}`);
      said = 'failing';
      // The holder may have been without etcd too.
      [restartedByMs, renewals, wanted] = [undefined, 0, 2];
      await sleepUntil(clock, clock.now() + POLL_MS, interrupted);
      continue;
    }
    const { lease, answeredAtMs, header, keys } = reading;
    heardAtMs = answeredAtMs;
    if (!isAmong(holder, keys)) return 'gone';

    // If etcd keeps the key of an expired lease, only a deletion frees the lock. No claim outlasts a whole TTL.
    if (lease.remainingMs >= 0) livedAtMs = answeredAtMs;
    else if (sentAtMs - livedAtMs > record.ttlMs) break;

    const sinceMs = sinceRenewalMs(lease, record);
    // A holder that comes back can renew before it watches its key again (lock/loss-watch.ts).
    if (sinceMs >= record.refreshMs) wanted = 2;
    // A new raft leader restarts each lease, with more than its TTL. That is no renewal.
    if (header.raftTerm !== raftTerm || sinceMs < 0) restartedByMs = undefined;
    else if (restartedByMs === undefined) restartedByMs = answeredAtMs - sinceMs;
    else if (sinceMs === 0 && sentAtMs - restartedByMs > FRESH_MS) {
      renewals += 1;
      if (renewals >= wanted) break;
      restartedByMs = answeredAtMs;
    }
    raftTerm = header.raftTerm;

    if (said !== 'overdue' && isDying(lease, record)) {
      said = 'overdue';
      say(
        out,
        `The lease is overdue: the holder may be cut off from etcd, and still claim the lock. Waiting until the lease is renewed, or expires in about ${Math.max(0, lease.remainingMs) / 1_000 + 1} s`,
      );
    } else if (said === undefined || said === 'failing') {
      said = 'waiting';
      say(out, 'Waiting for a renewal of the lease, which shows that the holder reaches etcd');
    }
    await sleepUntil(clock, clock.now() + POLL_MS, interrupted);
  }
  return 'deletable';
}
