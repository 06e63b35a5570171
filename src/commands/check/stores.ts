import { sleepUntil } from '../../base/clock.ts';
import { EtcdError } from '../../base/errors.ts';
import type { LeaseId, Member } from '../../cluster/member.ts';
import type { AdminMember, ListedMember } from '../../etcd/admin.ts';
import { nodeAddresses } from '../../ctdb/nodes.ts';
import { isShared } from '../../etcd/is-shared.ts';
import { newLeaseId } from '../../lock/lease-id.ts';
import type { CommandContext } from '../context.ts';
import type { SeenEndpoint } from '../../inspect/endpoint.ts';
import { hex } from './members.ts';
import type { CheckReport } from './report.ts';
import { limited } from '../../inspect/call.ts';

// The raft leader answers questions about a lease. A follower that granted it can apply the grant some milliseconds
// before the leader does.
const LOOK_AGAIN_MS = 300;

// Below the minimum of every member, so that each raises it to its own minimum (etcd, `server/lease/lessor.go`).
const SHORTEST_TTL_MS = 1_000;

/** Resolves to undefined when the endpoint does not answer or refuses. */
async function orUndefined<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked;
  } catch (error) {
    if (error instanceof EtcdError) return undefined;
    throw error;
  }
}

/**
 * Asks every endpoint for a lease that was granted through one of them. Only an endpoint of the same store knows the
 * lease. The IDs cannot show this: members that were never joined to one cluster can have the same cluster ID and
 * member ID. Keys cannot either: `make-mirror` copies keys, but not leases.
 */
export async function checkOneStore(
  leaseId: LeaseId,
  members: readonly AdminMember[],
  { clock }: CommandContext,
  report: CheckReport,
): Promise<void> {
  const knows = (member: AdminMember): Promise<boolean | undefined> =>
    orUndefined(limited(clock, async (call) => (await member.timeToLive(leaseId, call)).grantedTtlMs > 0));
  const answers = await Promise.all(
    members.map(async (member) => {
      const first = await knows(member);
      if (first !== false) return { member, isKnown: first };
      await sleepUntil(clock, clock.now() + LOOK_AGAIN_MS, new AbortController().signal);
      return { member, isKnown: await knows(member) };
    }),
  );
  const known = answers.flatMap(({ member, isKnown }) => (isKnown === true ? [member.endpoint] : []));
  const strangers = answers.filter(({ isKnown }) => isKnown === false);
  for (const { member } of strangers) {
    report.problem(
      'store-another',
      `does not know a lease that ${known.join(' and ')} has just granted: it is another store, so two nodes could both take the lock`,
      'list in hosts only the members that one etcdctl member list shows',
      member.endpoint,
    );
  }
  if (known.length > 1 && strangers.length === 0)
    report.ok(
      'store-ok',
      `${known.length} endpoints lead to one store: a lease that one grants is known to all`,
    );
}

/**
 * Reports an etcd that only this node can reach, which the helper refuses (`lock/others.ts`), or that perhaps only this
 * node uses.
 * @returns true for such an etcd
 */
export async function checkReach(
  members: readonly AdminMember[],
  { clock, env, run }: CommandContext,
  report: CheckReport,
): Promise<boolean> {
  const [first] = members;
  if (first === undefined) return false;
  const shared = await isShared(
    members.map(({ address }) => address),
    () => nodeAddresses(run, env),
  );
  if (shared === 'yes') return false;
  if ((await orUndefined(limited(clock, (call) => first.listMembers(call))))?.members.length !== 1)
    return false;
  const text =
    shared === 'no'
      ? 'no other node of CTDB can reach this etcd, so each node would take a lock of its own'
      : 'hosts has only loopback addresses, so each node that has an etcd of its own takes a lock of its own';
  const remedy = 'set hosts to addresses that all nodes reach, the same on each';
  report[shared === 'no' ? 'problem' : 'warning']('etcd-local', text, remedy);
  return true;
}

/** Compares the member lists of the endpoints, and their revisions, which only grow. Only reads. */
export async function checkSameCluster(
  directory: string,
  seen: readonly SeenEndpoint[],
  { clock }: CommandContext,
  report: CheckReport,
): Promise<void> {
  const answered = seen.flatMap(({ answers, member }) => (answers ? [member] : []));
  const lists = await Promise.all(
    answered.map(async (member) => {
      const found = await orUndefined(limited(clock, (call) => member.listMembers(call)));
      return found === undefined ? [] : [{ endpoint: member.endpoint, text: membersText(found.members) }];
    }),
  );
  const [first, ...others] = lists.flat();
  for (const { endpoint, text } of others) {
    if (text === first?.text) continue;
    report.problem(
      'store-members',
      `its members are ${text}, and those of ${first?.endpoint ?? ''} are ${first?.text ?? ''}: it is another cluster`,
      'list only members of one cluster in hosts',
      endpoint,
    );
  }
  let highest = { endpoint: '', revision: 0n };
  for (const member of answered) {
    const found = await orUndefined(limited(clock, (call) => member.readDirectory(directory, call)));
    const revision = found?.header.revision ?? highest.revision;
    if (revision >= highest.revision) highest = { endpoint: member.endpoint, revision };
    else {
      report.problem(
        'store-behind',
        `its revision is ${revision.toString()}, and ${highest.endpoint} has shown ${highest.revision.toString()}: it is another store, or was restored from a backup`,
        'list only members of one cluster in hosts',
        member.endpoint,
      );
    }
  }
}

/** The sorted IDs of the members. A member keeps its ID when its name or its addresses change. */
function membersText(members: readonly ListedMember[]): string {
  return members
    .map(({ id }) => hex(id))
    .sort()
    .join(', ');
}

/**
 * Asks each member for the shortest lease that it grants, which is one and a half times its --election-timeout. A
 * member shows that setting in no other way.
 */
export async function checkShortestLeases(
  members: readonly Member[],
  ttlMs: number,
  { clock }: CommandContext,
  report: CheckReport,
): Promise<void> {
  const asked = members.map(async (member) => {
    const leaseId = newLeaseId();
    const lease = await orUndefined(limited(clock, (call) => member.grant(leaseId, SHORTEST_TTL_MS, call)));
    await orUndefined(limited(clock, (call) => member.revoke(leaseId, call)));
    return lease === undefined ? [] : [{ endpoint: member.endpoint, shortestMs: lease.ttlMs }];
  });
  const told = (await Promise.all(asked)).flat().toSorted((a, b) => b.shortestMs - a.shortestMs);
  const [longest, ...others] = told;
  if (longest === undefined) return;
  const longestS = longest.shortestMs / 1_000;
  const differing = others.filter(({ shortestMs }) => shortestMs !== longest.shortestMs);
  for (const { endpoint, shortestMs } of differing) {
    report.warning(
      'election-differs',
      `the shortest lease that it grants is ${shortestMs / 1_000} s, and that of ${longest.endpoint} is ${longestS} s: their --election-timeout differs`,
      'set the same --election-timeout on all members',
      endpoint,
    );
  }
  if (differing.length === 0)
    report.ok('election-ok', `the shortest lease that etcd grants is ${longestS} s`);
  if (longest.shortestMs <= ttlMs) return;
  report.warning(
    'lease-raised',
    `lock_ttl is ${ttlMs / 1_000} s, and etcd grants ${longestS} s because of its --election-timeout: a dead holder is replaced within ${longestS + 1} s plus CTDB's leader timeout`,
    `lower --election-timeout of all members to ${Math.floor((ttlMs * 2) / 3)} or less, or set lock_ttl = ${longestS}`,
  );
}
