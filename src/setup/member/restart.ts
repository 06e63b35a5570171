/** The one answer to "may the member restart now?". Every advice that stops a running member passes through here. */
import type { RunCommand } from '../../base/command.ts';
import { type Advice, paste } from '../../base/diagnostic.ts';
import { asDiagnostic } from '../../base/errors.ts';
import type { Cluster } from '../../bundle/cluster.ts';
import { FILES, SERVICE } from '../node/layout.ts';
import { textOf } from '../node/read.ts';
import { findEtcd } from './program.ts';
import { checkVersions, readVersions } from './versions.ts';

export const RESTART = ['while all other members are healthy, run', paste(`systemctl restart ${SERVICE}`)];

/**
 * What to do instead of a restart; undefined if the member would come back.
 * @param hasFaults something else is wrong with the node, or could not be found out
 */
export async function findRestartObstacle(
  hasFaults: boolean,
  cluster: Cluster,
  run: RunCommand,
): Promise<Advice | undefined> {
  if (hasFaults)
    return 'the member needs a restart, but first fix the other warnings, and repeat the command';
  // The unit's etcd has to be one that `join` accepts. Finding that out takes a call to each member.
  try {
    const credentials = { ca: await textOf(FILES.ca), client: await textOf(FILES.client) };
    checkVersions(await findEtcd(undefined, run), await readVersions(cluster, credentials));
    return undefined;
  } catch (error) {
    const { message, remedy = [] } = asDiagnostic(error);
    return [`do not restart the member yet, because ${message};`, remedy];
  }
}
