import { EtcdError } from '../base/errors.ts';
import { clusterIdText } from '../base/ids.ts';
import type { CallOptions, ConnectionId, Header, LeaseId, Member } from './member.ts';

/** The remedy when the endpoints lead to more than one store. */
export const ONE_CLUSTER = 'list only members of one cluster in hosts';

/**
 * The error for an endpoint that spreads the calls of one connection over several members. An answer then says nothing
 * about the member that gets the next call.
 */
export function spreadCalls(endpoint: string): EtcdError {
  return proxy(
    endpoint,
    'several members answer on one connection, so a proxy or load balancer distributes its calls',
  );
}

/** The error for etcd's grpc-proxy, which answers a keepalive with one that it sent earlier. */
export function grpcProxy(endpoint: string): EtcdError {
  return proxy(endpoint, "etcd's grpc-proxy answers there, and it renews leases on its own schedule");
}

function proxy(endpoint: string, what: string): EtcdError {
  return new EtcdError('proxy', endpoint, what, 'list the addresses of the members in hosts');
}

/** What every answer shows of its sender. The header is null in an answer that etcd's grpc-proxy makes up. */
interface Answer {
  readonly header: Header | null;
  readonly connection?: ConnectionId;
}

/**
 * Refuses the answers of an endpoint that belongs to another cluster than the others, or behind which no member answers
 * by itself. The proof of a renewal relies on the second: a proxy can answer a keepalive with an earlier one.
 */
export class ClusterGuard {
  #clusterId: string | undefined;
  /** The key or option that set the expected cluster ID. Undefined when the first answer set it. */
  readonly #expectedBy: string | undefined;
  /** The endpoint whose answer set the expected cluster ID. */
  #firstEndpoint = '';

  /**
   * @param expectedClusterId decimal uint64; without it the first answer sets the expected ID
   * @param expectedBy the key or option that gives it, for messages
   */
  constructor(expectedClusterId: string | undefined, expectedBy = 'expected_cluster_id') {
    this.#clusterId = expectedClusterId;
    this.#expectedBy = expectedClusterId === undefined ? undefined : expectedBy;
  }

  /** The guard for the cluster ID in a configuration, which is `given` when it comes from the lock string. */
  static of(config: {
    expectedClusterId: string | undefined;
    given: { clusterId: string | undefined };
  }): ClusterGuard {
    return new ClusterGuard(config.expectedClusterId, config.given.clusterId && '--cluster-id');
  }

  /** That of the cluster whose answers are accepted, once it is known. */
  get id(): string | undefined {
    return this.#clusterId;
  }

  /**
   * Returns the same member with a check of each answer. A refused answer rejects with kind `proxy` or `otherStore`, or
   * with `wrongCluster` when the configuration gives the cluster ID.
   */
  guard(member: Member): Member {
    const { endpoint } = member;
    let last: { readonly connection: ConnectionId; readonly memberId: string } | undefined;
    let known: ConnectionId | undefined; // on which a member has answered by itself
    const check = <T extends Answer>(answer: T): T => {
      const { header, connection } = answer;
      if (header === null) throw grpcProxy(endpoint);
      this.checkCluster(endpoint, header);
      if (connection === undefined) return answer;
      const { memberId } = header;
      if (last?.connection === connection && last.memberId !== memberId) throw spreadCalls(endpoint);
      last = { connection, memberId };
      return answer;
    };
    return {
      endpoint,
      grant: async (...given) => check(await member.grant(...given)),
      revoke: async (...given) => check(await member.revoke(...given)),
      keepAlive: async (leaseId, call) => {
        const connection = last?.connection; // another call can meet a new one meanwhile
        const isKnown = connection !== undefined && connection === known;
        const [answer] = await Promise.all([
          member.keepAlive(leaseId, call),
          isKnown ? undefined : requireMember(member, leaseId, call),
        ]);
        known = connection;
        return check(answer);
      },
      timeToLive: async (...given) => check(await member.timeToLive(...given)),
      confirmKey: async (...given) => check(await member.confirmKey(...given)),
      readKey: async (...given) => check(await member.readKey(...given)),
      readOldest: async (...given) => check(await member.readOldest(...given)),
      putIfEmpty: async (...given) => check(await member.putIfEmpty(...given)),
      deleteKey: async (...given) => check(await member.deleteKey(...given)),
      listMembers: async (...given) => check(await member.listMembers(...given)),
      watch: (...given) => member.watch(...given),
      waitsFor: () => member.waitsFor?.(),
      connect: () => {
        member.connect();
      },
      close: () => {
        member.close();
      },
    };
  }

  /** @throws {EtcdError} for the header of another cluster */
  checkCluster(endpoint: string, { clusterId }: Header): void {
    if (this.#clusterId === undefined) {
      this.#clusterId = clusterId;
      this.#firstEndpoint = endpoint;
    }
    if (clusterId === this.#clusterId) return;
    const what = `belongs to etcd cluster ${clusterIdText(clusterId)}`;
    const other = clusterIdText(this.#clusterId);
    if (this.#expectedBy !== undefined) {
      const remedy = `correct hosts; change ${this.#expectedBy} only with CTDB stopped on all nodes`;
      throw new EtcdError('wrongCluster', endpoint, `${what}, and ${this.#expectedBy} is ${other}`, remedy);
    }
    const text = `${what}, and ${this.#firstEndpoint} to ${other}`;
    throw new EtcdError('otherStore', endpoint, text, ONE_CLUSTER);
  }
}

/**
 * Finds etcd's grpc-proxy by answers that etcd never gives: a member list without a header or IDs, and a TTL below 0 for a
 * lease that does not exist.
 * @throws {EtcdError} of kind `proxy`, or when the endpoint does not answer
 */
async function requireMember(member: Member, leaseId: LeaseId, call: CallOptions): Promise<void> {
  const unknownLease = (BigInt(leaseId) ^ (1n << 61n)).toString() as LeaseId;
  const [list, renewed] = await Promise.all([
    member.listMembers(call).catch(ifRefused),
    member.keepAlive(unknownLease, call).catch(ifRefused),
  ]);
  const isMadeUp = list !== undefined && (list.header === null || list.members.some(({ id }) => id === '0'));
  if (isMadeUp || (renewed !== undefined && renewed.ttlMs < 0)) throw grpcProxy(member.endpoint);
}

/** A refusal for lack of permission, or because there is no such lease, tells nothing of who answers. */
function ifRefused(error: unknown): undefined {
  const isRefusal =
    error instanceof EtcdError && ['auth', 'permission', 'leaseNotFound'].includes(error.kind);
  if (!isRefusal) throw error;
}
