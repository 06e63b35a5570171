/** etcd runs only beside the next minor release. A learner with 3.6 makes a member with 3.4 panic, also after each restart. */
import { SetupError } from '../../base/errors.ts';
import { clientUrl, type Cluster, membersOf } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { callGateway, type Gateway, gatewayAt } from '../../etcd/gateway.ts';
import type { Journal } from '../journal/journal.ts';
import { digestOf } from '../journal/whole-files.ts';
import { FILES } from '../node/layout.ts';
import { type EtcdProgram, unitText } from './files.ts';
import { type Credentials, type Failure, failureAt } from './reach.ts';

export interface Version {
  readonly host: string;
  readonly etcdserver?: string;
  readonly etcdcluster?: string;
}

export const versionAt = (gateway: Gateway): Promise<Version | Failure> =>
  callGateway(gateway, '/version').then(
    (version) => ({ ...version, host: new URL(gateway.url).host }),
    (error: unknown) => failureAt(gateway.url, error),
  );

/** Those of all members that answer, this node's included. */
export async function readVersions(cluster: Cluster, { ca, client }: Credentials): Promise<Version[]> {
  const calls = membersOf(cluster).map((one) => versionAt(gatewayAt(clientUrl(one), ca, client)));
  return (await Promise.all(calls)).filter((answer) => 'host' in answer);
}

/** NaN for `not_decided`, which a cluster says before it has a quorum. */
const minorOf = (version = ''): number => Number(/^3\.(\d+)/.exec(version)?.[1]);

/** @throws {SetupError} when a member with this program does not fit the members that answer */
export function checkVersions({ path, minor }: EtcdProgram, versions: readonly Version[]): void {
  const misfit = versions.find(({ etcdserver, etcdcluster }) => {
    // The cluster's version is that of its oldest member, also of one that is down, and never goes back. It is 3.0 until
    // all first members have started.
    const oldest = minorOf(etcdcluster);
    return Math.abs(minorOf(etcdserver) - minor) > 1 || oldest > minor || (oldest > 0 && minor > oldest + 1);
  });
  if (misfit === undefined) return;
  const { host, etcdserver = '', etcdcluster = '' } = misfit;
  const oldest = minorOf(etcdcluster);
  const cluster = oldest > 0 ? ` in a cluster of version 3.${oldest}` : '';
  const fitting = Math.min(minorOf(etcdserver), oldest > 0 ? oldest + 1 : Infinity);
  throw new SetupError(
    'join-version',
    `${path} is etcd 3.${minor}, which cannot join the member at ${host} with etcd ${etcdserver}${cluster}`,
    `install etcd 3.${fitting} here, or name its binary with --etcd; upgrade all members afterwards, one minor release at a time`,
  );
}

/**
 * With the unit, the path of the member's etcd is lost. The one in PATH must not upgrade or downgrade it unasked.
 * @throws {SetupError}
 */
export function checkGuessedEtcd(
  program: EtcdProgram,
  versions: readonly Version[],
  { node }: Bundle,
  { wholeFiles }: Journal,
): void {
  const unsure = (why: string): SetupError =>
    new SetupError(
      'join-version',
      `the member has lost its unit${why}`,
      'name the etcd that it is to run with --etcd, also if it is that one',
    );
  const running = versions.find(({ host }) => host === new URL(clientUrl(node)).host)?.etcdserver;
  if (running !== undefined && minorOf(running) !== program.minor)
    throw unsure(` and runs etcd ${running}, but ${program.path} is etcd 3.${program.minor}`);
  // Of a member that does not answer, only the journal knows.
  const lost = running === undefined ? wholeFiles[FILES.unit]?.written.at(-1) : undefined;
  // The unit of 1.12.0 has no settings for the log.
  const fitting = [unitText(program), unitText(program, '')].map(digestOf);
  if (lost !== undefined && !fitting.includes(lost))
    throw unsure(`, which may have named another etcd than ${program.path}`);
}
