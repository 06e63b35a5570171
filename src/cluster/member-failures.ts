import { EtcdError, type EtcdErrorKind } from '../base/errors.ts';
import type { Obstacle } from './member.ts';

/**
 * What the failure of one member means for a hedged call. `retry`: it is likely to pass. `refusal`: it is likely to last,
 * but says nothing about the other members. `final`: it is the response of the whole cluster.
 */
export function meaningOf(kind: EtcdErrorKind): 'retry' | 'refusal' | 'final' {
  switch (kind) {
    case 'unavailable':
    case 'timeout':
    case 'noLeader':
    case 'unproven':
    case 'unknown':
      return 'retry';
    case 'tls':
    case 'wrongCluster':
    case 'notEtcd':
    case 'proxy':
    case 'auth':
    case 'permission':
      return 'refusal';
    case 'otherStore':
    case 'noSpace':
    case 'rejected':
    case 'leaseNotFound':
    case 'leaseExists':
      return 'final';
  }
}

/** True for a failure of the connection or of the member behind it. False for a working member's response. */
export function needsNewConnection(kind: EtcdErrorKind): boolean {
  return ['unavailable', 'timeout', 'noLeader', 'tls', 'notEtcd', 'unknown'].includes(kind);
}

export function asEtcdError(error: unknown, endpoint: string): EtcdError {
  if (error instanceof EtcdError) return error;
  const text = error instanceof Error ? error.message : String(error);
  return new EtcdError('unknown', endpoint, text);
}

// An attempt that the deadline ends so soon says nothing of its member.
const NO_TIME_MS = 50;

/**
 * The error for an attempt without an answer.
 * @param silentMs how long the attempt lasted
 * @param obstacle what the attempt still waited for
 */
export function silence(endpoint: string, silentMs: number, obstacle?: Obstacle): EtcdError {
  const within = `within ${(silentMs / 1000).toFixed(1)} s`;
  switch (obstacle) {
    case 'name':
      return new EtcdError(
        'timeout',
        endpoint,
        'no answer from DNS about this host',
        'check the name servers in /etc/resolv.conf, or put the host into /etc/hosts',
        'net-dns',
      );
    case 'login':
      return new EtcdError(
        'timeout',
        endpoint,
        `no answer to the authentication request ${within}`,
        "check the load of the member, and ask etcd's owner about its --bcrypt-cost",
        'auth-slow',
      );
    case undefined:
      return new EtcdError(
        'timeout',
        endpoint,
        `no answer ${within}`,
        silentMs < NO_TIME_MS
          ? 'the time was used up before this request, so check the load of this host and of etcd'
          : 'check the member, its disk, the network and the firewalls',
      );
  }
}

// From the kind that tells an administrator most. The error for all members takes its kind and remedy from the first of
// these.
const TELLING: readonly EtcdErrorKind[] = [
  'wrongCluster',
  'proxy',
  'auth',
  'permission',
  'tls',
  'notEtcd',
  'noLeader',
  'unproven',
];

/** One error for all members: `a:2379: connection refused; b:2379: no answer within 1.5 s`. */
export function summary(failures: readonly EtcdError[]): EtcdError {
  const [only] = failures;
  if (only !== undefined && failures.length === 1) return only;
  const rank = (error: EtcdError): number => {
    const index = TELLING.indexOf(error.kind);
    return index === -1 ? TELLING.length : index;
  };
  const telling = failures.reduce((best, error) => (rank(error) < rank(best) ? error : best));
  const text = failures.map((error) => `${error.endpoint}: ${error.message}`).join('; ');
  return new EtcdError(telling.kind, '', text, telling.remedy, telling.id);
}
