import type { KeyValue, LeaseId } from '../cluster/member.ts';
import { leaseHex } from '../cluster/member.ts';
import { isContenderKey, type AdminMember } from '../etcd/admin.ts';
import { EtcdError } from '../base/errors.ts';
import { parseHolder, type HolderRecord } from '../lock/holder-record.ts';
import type { RunCommand } from '../base/command.ts';
import { ownPnn, pnnOfHost } from '../ctdb/tool/leader.ts';
import { isDying } from '../lock/contention.ts';
import type { LocalHost } from '../lock/local-host.ts';
import type { Members } from '../cluster/members.ts';

/** The time left of a lease, as the raft leader counts it. */
export interface LeaseTime {
  /** Whole seconds in milliseconds, rounded down by the server. */
  readonly remainingMs: number;
  readonly grantedTtlMs: number;
}

/** A key in the lock's directory. The oldest key holds the lock. */
export interface Contender {
  readonly key: string;
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  /** '0' without a lease. Such a key stays until it is deleted. */
  readonly leaseId: LeaseId;
  /** The record that a helper wrote; null for a key that no helper wrote. */
  readonly record: HolderRecord | null;
  /** True for keys that are named after a lease, as helpers and etcd's own lock client name theirs. */
  readonly isNamedByLease: boolean;
  readonly value: string;
  /** Null when the lease has expired, when the key has none, or when this user may not read leases. */
  readonly lease: LeaseTime | null;
}

/** The lock in etcd at one revision. */
export interface LockView {
  readonly directory: string;
  readonly clusterId: string;
  readonly revision: bigint;
  /** Oldest first. */
  readonly contenders: readonly Contender[];
}

const NO_LEASE = '0';

// etcd grants no longer lease (maxLeaseTTL in `lease/lessor.go`). A raft leader that has just been elected answers with more,
// 9,223,372,036 s, until it has set the end of the lease.
const LONGEST_TTL_MS = 9_000_000_000_000;

async function leaseTimeOf(
  { leaseId }: KeyValue,
  members: Members<AdminMember>,
  deadlineMs: number,
): Promise<LeaseTime | null> {
  if (leaseId === NO_LEASE) return null;
  try {
    const time = await members.call((member, call) => member.timeToLive(leaseId, call), deadlineMs);
    return time.remainingMs < 0 || time.remainingMs > LONGEST_TTL_MS ? null : time;
  } catch (error) {
    // A user who may read the directory may still not be allowed to read leases. The rest is then shown without them.
    if (error instanceof EtcdError) return null;
    throw error;
  }
}

/**
 * Reads the lock's directory, with a quorum, and the lease of each key.
 * @throws {EtcdError} when the directory cannot be read
 */
export async function viewLock(
  directory: string,
  members: Members<AdminMember>,
  deadlineMs: number,
): Promise<LockView> {
  const { header, keys } = await members.call(
    (member, call) => member.readDirectory(directory, call),
    deadlineMs,
  );
  const contenders = await Promise.all(
    keys.map(async (found): Promise<Contender> => ({
      key: found.key,
      createRevision: found.createRevision,
      modRevision: found.modRevision,
      leaseId: found.leaseId,
      record: parseHolder(found.value),
      isNamedByLease: isContenderKey(directory, found.key),
      value: found.value,
      lease: await leaseTimeOf(found, members, deadlineMs),
    })),
  );
  return { directory, clusterId: header.clusterId, revision: header.revision, contenders };
}

/** Adds the holder's PNN, where CTDB on this node can tell it. Records of earlier helpers have it. */
export async function withPnn(view: LockView, ownHost: string, run: RunCommand): Promise<LockView> {
  const [holder, ...others] = view.contenders;
  if (holder?.record == null || holder.record.pnn !== undefined) return view;
  const { host, addresses } = holder.record;
  // Several nodes can share this host, and its name often resolves to a loopback address.
  const isHere = host === ownHost;
  const listed = isHere && addresses === undefined ? undefined : await pnnOfHost(host, run, addresses);
  const pnn = listed ?? (isHere ? await ownPnn(run) : undefined);
  return { ...view, contenders: [{ ...holder, record: { ...holder.record, pnn } }, ...others] };
}

/** True when a helper has missed its renewals, by the rule by which a contender waits for its lease to expire. */
export function isRenewalOverdue({ lease, record }: Contender): boolean {
  return lease !== null && record !== null && isDying(lease, record);
}

/** True when the holder is a helper on this host whose process has exited. */
export function isHolderDead({ contenders: [holder] }: LockView, host: LocalHost): boolean {
  return holder?.record != null && host.isDead(holder.record.process);
}

/** The lease ID in lower-case hex, as `etcdctl lease` takes it; '' without a lease. */
export function leaseText({ leaseId }: Pick<Contender, 'leaseId'>): string {
  return leaseId === NO_LEASE ? '' : leaseHex(leaseId);
}
