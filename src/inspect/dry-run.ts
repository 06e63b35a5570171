/** Does what the helper does, with leases of its own. It never writes a key: any key in the directory would be a holder. */
import { type Clock, sleepUntil } from '../base/clock.ts';
import { EtcdError, type EtcdErrorKind } from '../base/errors.ts';
import { ClusterGuard } from '../cluster/cluster-guard.ts';
import { type LeaseId, leaseHex, type Member } from '../cluster/member.ts';
import { Members } from '../cluster/members.ts';
import { timingOf } from '../config/timing.ts';
import type { AdminMember } from '../etcd/admin.ts';
import { makeMembers } from '../etcd/make-members.ts';
import { newLeaseId } from '../lock/lease-id.ts';
import { catchEtcdError, tryCall, withTimeout } from './call.ts';
import { type CallFailure, explain } from './explain.ts';
import { COMMAND_TIMEOUT_MS, type Lock } from './lock.ts';

/** In the order of the steps. Those after a failure are missing. */
export interface DryRun {
  /** What the helper says of each endpoint behind which a proxy responds. */
  proxies?: readonly CallFailure[];
  isPermitted?: boolean;
  /** Whether each endpoint knows the lease that one of them granted; undefined when it did not say. */
  leaseLookups?: readonly { readonly endpoint: string; readonly isKnown: boolean | undefined }[];
  /** The shortest lease of a member is 1.5 times its --election-timeout, which it shows in no other way. */
  shortestLeases?: readonly { readonly endpoint: string; readonly ttlMs: number }[];
  renewalsMs?: readonly number[];
  failure?: CallFailure;
}

// Long enough for all steps. Short enough that the lease expires soon after this process is killed.
const TEST_TTL_MS = 10_000;
// Below the minimum of every member, so that each raises it to its own minimum (etcd, `server/lease/lessor.go`).
const SHORTEST_TTL_MS = 1_000;
// Enough to notice a member that is slow now and then, and still under a second in a healthy cluster.
const RENEWALS = 8;
// A round-robin balancer shows its second member at the second call. The others are for one that chooses at random.
const PROXY_CALLS = 5;
// The raft leader responds to calls about a lease. A follower that granted it can apply the grant some milliseconds before.
const APPLY_LAG_MS = 300;

/** @param reachable those of the lock's members that respond */
export async function dryRun(lock: Lock, reachable: readonly AdminMember[], clock: Clock): Promise<DryRun> {
  const { config, directory } = lock;
  const all = makeMembers(config);
  const each = all.filter((member) => reachable.some(({ endpoint }) => endpoint === member.endpoint));
  const members = new Members(all, clock, timingOf(config));
  const deadlineMs = (): number => clock.now() + COMMAND_TIMEOUT_MS;
  const leaseId = newLeaseId();
  const key = directory + leaseHex(leaseId);
  const result: DryRun = {};
  try {
    const proxies = await Promise.all(each.map((member) => findProxy(member, clock)));
    result.proxies = proxies.filter((error) => error !== undefined);
    if (proxies[0] !== undefined) return result; // the calls below would go through it
    await members.call(
      (member, call) => member.grant(leaseId, TEST_TTL_MS, call).catch(ignore('leaseExists')),
      deadlineMs(),
    );
    try {
      await lock.members.call((member, call) => member.rehearse(directory, key, leaseId, call), deadlineMs());
      result.isPermitted = true;
      result.leaseLookups = await Promise.all(
        reachable.map(async (member) => ({
          endpoint: member.endpoint,
          isKnown: await knowsLease(member, leaseId, clock),
        })),
      );
      result.shortestLeases = (await Promise.all(each.map((member) => shortestLease(member, clock)))).flat();
      result.renewalsMs = await timeRenewals(members, key, leaseId, clock);
    } finally {
      await members.call(
        (member, call) => member.revoke(leaseId, call).catch(ignore('leaseNotFound')),
        deadlineMs(),
      );
    }
  } catch (error) {
    result.failure = await explain(catchEtcdError(error), lock);
  } finally {
    members.close();
  }
  return result;
}

/** A hedged call can be carried out by two members. The second then fails with `kind`, although the call has succeeded. */
function ignore(kind: EtcdErrorKind): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof EtcdError && error.kind === kind)) throw error;
  };
}

/** The error of the helper's own guard, when something other than one member responds at this endpoint. */
async function findProxy(member: Member, clock: Clock): Promise<EtcdError | undefined> {
  const guarded = new ClusterGuard(undefined).guard(member);
  const unknownLease = newLeaseId();
  for (let count = 0; count < PROXY_CALLS; count += 1) {
    const response = await withTimeout(clock, (call) => guarded.keepAlive(unknownLease, call)).catch(
      catchEtcdError,
    );
    if (response instanceof EtcdError) return response.kind === 'proxy' ? response : undefined;
  }
  return undefined;
}

async function knowsLease(member: AdminMember, leaseId: LeaseId, clock: Clock): Promise<boolean | undefined> {
  const lookUp = (): Promise<boolean | undefined> =>
    tryCall(clock, async (call) => (await member.timeToLive(leaseId, call)).grantedTtlMs > 0);
  const isKnown = await lookUp();
  if (isKnown !== false) return isKnown;
  await sleepUntil(clock, clock.now() + APPLY_LAG_MS, new AbortController().signal);
  return lookUp();
}

async function shortestLease(member: Member, clock: Clock): Promise<{ endpoint: string; ttlMs: number }[]> {
  const leaseId = newLeaseId();
  const lease = await tryCall(clock, (call) => member.grant(leaseId, SHORTEST_TTL_MS, call));
  await tryCall(clock, (call) => member.revoke(leaseId, call));
  return lease === undefined ? [] : [{ endpoint: member.endpoint, ttlMs: lease.ttlMs }];
}

/**
 * As in `lock/renewal.ts`: a transaction through the raft log, which waits for the disks of a quorum, and a keepalive. The
 * transaction is about a key that does not exist, so it writes none.
 */
async function timeRenewals(
  members: Members,
  key: string,
  leaseId: LeaseId,
  clock: Clock,
): Promise<number[]> {
  const durationsMs = [];
  while (durationsMs.length < RENEWALS) {
    const sentAtMs = clock.now();
    await members.call(async (member, call) => {
      await member.confirmKey(key, 0n, call);
      await member.keepAlive(leaseId, call);
    }, sentAtMs + COMMAND_TIMEOUT_MS);
    durationsMs.push(clock.now() - sentAtMs);
  }
  return durationsMs;
}
