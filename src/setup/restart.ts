/** The one answer to "may the member restart now?". Every advice that stops a running member passes through here. */
import type { RunCommand } from '../base/command.ts';
import { type Advice, paste } from '../base/diagnostic.ts';
import { asDiagnostic } from '../base/errors.ts';
import type { Cluster } from '../bundle/cluster.ts';
import { findEtcd } from './etcd-program.ts';
import { FILES, SERVICE } from './layout.ts';
import { readIfPresent } from './plan.ts';
import { checkVersions, readVersions } from './versions.ts';

export const RESTART = ['while all other members are healthy, run', paste(`systemctl restart ${SERVICE}`)];

const textOf = async (path: string): Promise<string> => (await readIfPresent(path))?.toString() ?? '';

/**
 * `advice` if the member would come back, and otherwise what has to be done first.
 * @param hasFaults something else is wrong with the node, or could not be found out
 */
export async function ifRestartIsSafe(
  advice: Advice,
  hasFaults: boolean,
  cluster: Cluster,
  run: RunCommand,
): Promise<Advice> {
  if (hasFaults) return 'before you restart the member, fix the other warnings, and run check';
  // As `join` judges the unit's etcd. That asks all members, so no other check does it.
  try {
    const credentials = { ca: await textOf(FILES.ca), client: await textOf(FILES.client) };
    checkVersions(await findEtcd(undefined, run), await readVersions(cluster, credentials));
    return advice;
  } catch (error) {
    const { message, remedy = [] } = asDiagnostic(error);
    return [`do not restart the member yet, because ${message};`, remedy];
  }
}
