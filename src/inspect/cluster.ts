import type { Clock } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import type { AdminMember, Alarm, ListedMember } from '../etcd/admin.ts';
import { catchEtcdError, tryCall, withTimeout } from './call.ts';
import type { Probe } from './endpoint.ts';

/** The cluster as one endpoint shows it. */
export interface ClusterView {
  readonly endpoint: string;
  readonly members: readonly ListedMember[] | EtcdError;
}

export function readMemberLists(members: readonly AdminMember[], clock: Clock): Promise<ClusterView[]> {
  return Promise.all(
    members.map(async (member) => ({
      endpoint: member.endpoint,
      members: await withTimeout(clock, (call) => member.listMembers(call)).then(
        (list) => list.members,
        catchEtcdError,
      ),
    })),
  );
}

export interface StoreRevision {
  readonly endpoint: string;
  readonly revision: bigint;
}

/** Reads from one member after the other, each time with a quorum. In one store the revisions can then only grow. */
export async function readRevisions(
  members: readonly AdminMember[],
  directory: string,
  clock: Clock,
): Promise<StoreRevision[]> {
  const revisions = [];
  for (const member of members) {
    const found = await tryCall(clock, (call) => member.readDirectory(directory, call));
    if (found !== undefined) revisions.push({ endpoint: member.endpoint, revision: found.header.revision });
  }
  return revisions;
}

/**
 * The alarms of the cluster. The status of a member has them. Its health page has them without the member that they are
 * about. The call for alarms has everything, but writes an entry into the raft log.
 */
export async function readAlarms(
  members: readonly AdminMember[],
  probes: readonly Probe[],
  clock: Clock,
  isReadOnly: boolean,
): Promise<readonly Alarm[] | EtcdError> {
  const known = probes.flatMap(({ status, alarms }) => (alarms && (status || isReadOnly) ? [alarms] : []));
  if (known.length > 0) return known.flat();
  let response: readonly Alarm[] | EtcdError = new EtcdError('permission', '', 'permission denied');
  for (const member of isReadOnly ? [] : members) {
    response = await withTimeout(clock, (call) => member.alarms(call)).catch(catchEtcdError);
    if (!(response instanceof EtcdError)) break;
  }
  return response;
}
