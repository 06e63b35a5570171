/** The `join` of release 1.2 kept no journal. What it set follows from the cluster, and what was there from its backups. */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { clusterIdText } from '../base/ids.ts';
import type { Cluster } from '../bundle/cluster.ts';
import { readCluster } from '../bundle/format.ts';
import { lockStringOf } from '../ctdb/lock-string.ts';
import { ctdbFile, type Environment } from '../ctdb/paths.ts';
import { PROFILES } from '../ctdb/profiles.ts';
import {
  ACCEPTED_WARNINGS,
  connectionOf,
  EDITED_FILES,
  type EditedFile,
  LEGACY_TUNABLES,
  nodesTextOf,
} from './ctdb-files.ts';
import { edit, emptyJournal, type Journal } from './journal.ts';
import { ADDRESS_DROP_IN, FILES, SYSTEMD_DIRECTORY } from './layout.ts';
import { backupsOf, readIfPresent } from './plan.ts';
import { linesSetting } from './settings.ts';

/** The newest backup that has none of the texts by which `join` shows. Without one, `join` has created the file. */
async function originalOf(path: string, marks: readonly string[]): Promise<Buffer | undefined> {
  for (const backup of await backupsOf(path)) {
    const content = await readIfPresent(backup);
    if (!marks.some((mark) => content?.includes(mark))) return content;
  }
  return undefined;
}

/** 0 for a file that is missing. */
const writtenAtMs = async (path: string): Promise<number> =>
  (await stat(path).catch(() => undefined))?.mtimeMs ?? 0;

export async function inferJournal(cluster: Cluster, env: Environment): Promise<Journal> {
  const journal = emptyJournal(cluster.id);
  // A machine without CTDB has no drop-in, and `join` has touched none of these files.
  if (!existsSync(`${SYSTEMD_DIRECTORY}/${ADDRESS_DROP_IN}`)) return journal;
  const { config, leaderTimeoutS, tunables } = PROFILES[cluster.profile];
  // A node that has started over has been in other clusters.
  const former = await Promise.allSettled((await backupsOf(FILES.installed)).map(readCluster));
  const ids = [cluster, ...former.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))];
  const marks: Record<EditedFile, string[]> = {
    'ctdb.conf': ids.map(({ id }) => `--cluster-id ${clusterIdText(id)}`),
    'ctdb.tunables': [`RecoveryDropAllIPs=${tunables.RecoveryDropAllIPs}`],
    etcd: [FILES.ca],
  };
  const replay = async (name: EditedFile, settings: Parameters<typeof edit>[3]): Promise<void> => {
    edit(journal, name, await originalOf(ctdbFile(env, name), marks[name]), settings);
  };

  const lock = lockStringOf(cluster);
  const conf = await readIfPresent(ctdbFile(env, 'ctdb.conf'));
  const isLegacy = linesSetting(conf, 'recovery lock', EDITED_FILES['ctdb.conf']).join().includes(lock);
  const current = { 'cluster lock': lock, 'recovery lock': undefined, 'leader timeout': leaderTimeoutS };
  await replay('ctdb.conf', isLegacy ? { 'recovery lock': lock } : current);
  await replay('ctdb.tunables', { ...tunables, ...(isLegacy && LEGACY_TUNABLES) });
  await replay('etcd', { ...connectionOf(cluster), ...config, ...ACCEPTED_WARNINGS });

  // The site's own list can have the same text, but is older than the first file that `join` writes.
  const nodes = ctdbFile(env, 'nodes');
  const isNewer = (await writtenAtMs(nodes)) >= (await writtenAtMs(FILES.ca));
  if (isNewer && (await backupsOf(nodes)).length === 0) journal.nodes = nodesTextOf(cluster);
  return journal;
}
