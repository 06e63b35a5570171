/** What `join` has recorded on this node. */
import type { Cluster } from '../../bundle/cluster.ts';
import { readCluster } from '../../bundle/format.ts';
import type { Environment } from '../../ctdb/files/paths.ts';
import { FILES } from '../node/layout.ts';
import { readIfPresent } from '../node/read.ts';
import { emptyJournal, type Journal, readJournal } from './journal.ts';
import { findEarlierBackups, inferLines, inferWholeFiles } from './old-journal.ts';

/** The cluster as of the last complete `join`. */
export const readInstalled = async (): Promise<Cluster | undefined> =>
  (await readIfPresent(FILES.installed)) && readCluster(FILES.installed);

/** The journal of this node, whichever release has joined it. Its cluster ID is empty if no `join` has recorded one. */
export async function findJournal(env: Environment): Promise<Journal> {
  const stored = await readJournal();
  const earlierBackups = stored?.earlierBackups ?? (await findEarlierBackups(env));
  if (stored?.wholeFiles !== undefined) return { ...stored, wholeFiles: stored.wholeFiles, earlierBackups };
  const installed = stored === undefined ? await readInstalled() : undefined;
  const lines = stored ?? (installed === undefined ? emptyJournal('') : await inferLines(installed, env));
  const journal = { ...lines, wholeFiles: {}, earlierBackups };
  await inferWholeFiles(journal);
  return journal;
}
