/**
 * Set-up format 1 has no journal, and a stored journal can lack the whole files, or the site's backups.
 * What `join` wrote then follows from the cluster and from the texts, and what was there from its backups and the files' times.
 */
import { existsSync, lstatSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { clusterIdText } from '../../base/ids.ts';
import type { Cluster } from '../../bundle/cluster.ts';
import { readCluster } from '../../bundle/format.ts';
import { DROP_IN_FILES } from '../../ctdb/files/drop-in.ts';
import { lockStringOf } from '../../ctdb/files/lock-string.ts';
import { ctdbFile, type Environment } from '../../ctdb/files/paths.ts';
import { PROFILES } from '../../ctdb/profiles.ts';
import { backupsOf } from '../node/backups.ts';
import { ADDRESS_DROP_IN, FILES, HANDOVER_UNIT, HEADER, SYSTEMD_DIRECTORY } from '../node/layout.ts';
import { readIfPresent } from '../node/read.ts';
import {
  ACCEPTED_WARNINGS,
  connectionOf,
  EDITED_FILES,
  type EditedFile,
  LEGACY_TUNABLES,
  nodesTextOf,
} from './ctdb-files.ts';
import { edit, emptyJournal, type Journal, laterBackupsOf } from './journal.ts';
import { linesSetting } from './settings.ts';
import { digestOf, isCredential, isFromRemoval, isMasked, noteWholeFile } from './whole-files.ts';

/** SHA-256 of the two files without a header, as set-ups without a record of whole files have them. */
const HANDOVER_FILES = new Map([
  [
    `${SYSTEMD_DIRECTORY}/ctdb.service.d/handover.conf`,
    'd2a306187e97404f2c4b2e4c8cadcff9a47ff9bfe402ba28403340ab2815c1ab',
  ],
  [
    `${SYSTEMD_DIRECTORY}/${HANDOVER_UNIT}.service`,
    '88d7835ef4a425e070bf90fe9054652275559ab4137f4158f7abdf02245c5754',
  ],
]);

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

export async function inferLines(cluster: Cluster, env: Environment): Promise<Journal> {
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
  const { KeepaliveInterval, KeepaliveLimit, RecoveryDropAllIPs } = tunables;
  await replay('ctdb.tunables', {
    KeepaliveInterval,
    KeepaliveLimit,
    RecoveryDropAllIPs,
    ...(isLegacy && LEGACY_TUNABLES),
  });
  await replay('etcd', { ...connectionOf(cluster), ...config, ...ACCEPTED_WARNINGS });

  // The site's own list can have the same text, but is older than the first file that `join` writes.
  const nodes = ctdbFile(env, 'nodes');
  const isNewer = (await writtenAtMs(nodes)) >= (await writtenAtMs(FILES.ca));
  if (isNewer && (await backupsOf(nodes)).length === 0) journal.nodes = nodesTextOf(cluster);
  return journal;
}

interface Version {
  readonly content: Buffer;
  readonly atMs: number;
}

/** These backups of a file and the file itself, the oldest first. */
async function versionsOf(path: string, backups: readonly string[]): Promise<Version[]> {
  const versions = [];
  for (const one of isMasked(path) ? [] : [path, ...backups].reverse()) {
    const content = await readIfPresent(one);
    if (content !== undefined) versions.push({ content, atMs: await writtenAtMs(one) });
  }
  return versions;
}

/** When the first `join` has written the first of its files. Infinity on a node that has not joined. */
async function findJoinedAtMs(): Promise<number> {
  const read = async (path: string): Promise<Version[]> => versionsOf(path, await backupsOf(path));
  const scripts = (await read(FILES.etcdctl)).filter(({ content }) => content.includes(HEADER));
  if (scripts.length === 0) return Infinity;
  const keys = [...(await read(FILES.ca)), ...(await read(FILES.client))];
  const ours = [...keys.filter(({ content }) => isCredential(content)), ...scripts];
  return Math.min(...ours.map(({ atMs }) => atMs));
}

/** A backup has the mtime of the file that it was. Its ctime tells when it became a backup. */
export async function findEarlierBackups(env: Environment): Promise<string[]> {
  const joinedAtMs = await findJoinedAtMs();
  const paths = [
    ...['nodes', ...Object.keys(EDITED_FILES)].map((name) => ctdbFile(env, name)),
    ...Object.values(FILES),
    ...[ADDRESS_DROP_IN, ...Object.keys(DROP_IN_FILES)].map((name) => `${SYSTEMD_DIRECTORY}/${name}`),
  ];
  const backups = (await Promise.all(paths.map(backupsOf))).flat();
  return backups.filter((backup) => lstatSync(backup).ctimeMs < joinedAtMs);
}

export async function inferWholeFiles(journal: Journal): Promise<void> {
  const infer = async (path: string, isOurs: (version: Version) => boolean): Promise<void> => {
    const versions = await versionsOf(path, await laterBackupsOf(journal, path));
    const before = versions[versions.findIndex(isOurs) - 1]?.content;
    for (const { content } of versions.filter(isOurs)) noteWholeFile(journal, path, before, content);
  };
  const addressDropIn = `${SYSTEMD_DIRECTORY}/${ADDRESS_DROP_IN}`;
  for (const path of [FILES.etcdctl, FILES.settings, FILES.bootstrap, FILES.unit, addressDropIn])
    await infer(path, ({ content }) => content.includes(HEADER));
  // Every `join` writes this file, so without it the keys were put there by hand.
  if (journal.wholeFiles[FILES.etcdctl] === undefined) return;
  for (const path of [FILES.ca, FILES.client, FILES.member])
    await infer(path, ({ content }) => isCredential(content));
  if (journal.files.etcd === undefined) return;
  // A site can have copied the same texts from the package, but before the first file that `join` writes.
  const joinedAtMs = await findJoinedAtMs();
  const current: string[] = Object.values(DROP_IN_FILES).map(digestOf);
  for (const [path, digest] of HANDOVER_FILES)
    await infer(
      path,
      ({ content, atMs }) =>
        isFromRemoval(content) || ([digest, ...current].includes(digestOf(content)) && atMs >= joinedAtMs),
    );
}
