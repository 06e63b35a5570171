/** What `join` has recorded on this machine, for the commands that do not change it. */
import { existsSync } from 'node:fs';
import type { Cluster } from '../bundle/cluster.ts';
import { readCluster } from '../bundle/format.ts';
import { FILES } from '../setup/layout.ts';

/**
 * Undefined where `join` has not run.
 * @throws {SetupError} when its record cannot be read
 */
export async function joinedCluster(): Promise<Cluster | undefined> {
  return existsSync(FILES.installed) ? readCluster(FILES.installed) : undefined;
}
