/** etcd runs only beside the next minor release. A learner with 3.6 makes a member with 3.4 panic, also after each restart. */
import { SetupError } from '../../base/errors.ts';
import { clientUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import type { EtcdProgram } from '../../setup/member-files.ts';
import { readVersions, type Version } from './live-cluster.ts';

/** NaN for `not_decided`, which a cluster says before it has a quorum. */
const minorOf = (version = ''): number => Number(/^3\.(\d+)/.exec(version)?.[1]);

/** @throws {SetupError} when a new member with this program does not fit the members that answer */
export function checkVersions({ path, minor }: EtcdProgram, versions: readonly Version[]): void {
  const misfit = versions.find(
    // The cluster's version is that of its oldest member, and never goes back.
    ({ etcdserver, etcdcluster }) =>
      Math.abs(minorOf(etcdserver) - minor) > 1 || minorOf(etcdcluster) > minor,
  );
  if (misfit === undefined) return;
  throw new SetupError(
    'join-version',
    `${path} is etcd 3.${minor}, which cannot join the member at ${misfit.host} with etcd ${misfit.etcdserver ?? ''}`,
    `install etcd 3.${minorOf(misfit.etcdserver)} here, or name its binary with --etcd; upgrade all members afterwards, one minor release at a time`,
  );
}

/**
 * With the unit, the path of the member's etcd is lost. The one in PATH must not upgrade or downgrade it unasked.
 * @throws {SetupError}
 */
export async function checkGuessedEtcd(program: EtcdProgram, bundle: Bundle): Promise<void> {
  const versions = await readVersions(bundle);
  const running = versions.find(({ host }) => host === new URL(clientUrl(bundle.node)).host)?.etcdserver;
  if (running !== undefined && minorOf(running) !== program.minor)
    throw new SetupError(
      'join-version',
      `the member has lost its unit and runs etcd ${running}, but ${program.path} is etcd 3.${program.minor}`,
      "name the member's binary with --etcd",
    );
  checkVersions(program, versions);
}
