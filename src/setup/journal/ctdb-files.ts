/** The files in CTDB's directory in which `join` sets single lines, and what it sets there. */
import { clientUrl, type Cluster, membersOf, numberedNodesOf } from '../../bundle/cluster.ts';
import { PROGRAM } from '../../cli/table.ts';
import { mayHoldSecret } from '../../config/file.ts';
import type { KeyName } from '../../config/keys.ts';
import { type Assignment, parseLine } from '../../config/line.ts';
import { parseLockString } from '../../ctdb/files/lock-string.ts';
import { FILES } from '../node/layout.ts';
import type { Syntax } from './settings.ts';

export const HELPER = `/usr/libexec/ctdb/${PROGRAM}`;

/** In a file from before `join`, these describe another etcd or another lock. */
const OBSOLETE_KEYS: readonly KeyName[] = [
  'host',
  'port',
  'protocol',
  'srv_domain',
  'allow_reconnect',
  'expected_cluster_id',
  'lock_prefix',
  'locks_dir',
  'key',
  'key_password_file',
  'server_name',
  'insecure_skip_verify',
  'username',
  'password',
  'password_file',
];

function assignmentIn(line: string): Assignment | undefined {
  const parsed = parseLine(line.trimEnd());
  return parsed === undefined || 'id' in parsed ? undefined : parsed;
}

/** A line as it may be printed. */
function maskedLine(line: string): string {
  const assignment = assignmentIn(line);
  if (assignment === undefined) return '(not shown)';
  return `${assignment.name} = ${mayHoldSecret(assignment) ? '(not shown)' : assignment.value}`;
}

export type EditedFile = 'ctdb.tunables' | 'ctdb.conf' | 'etcd';

export const EDITED_FILES: Record<EditedFile, Syntax & { readonly show: (line: string) => string }> = {
  // The shell script that reads this file in older releases allows no spaces.
  'ctdb.tunables': { separator: '=', show: String },
  'ctdb.conf': { separator: ' = ', section: 'cluster', show: String },
  etcd: { separator: ' = ', keyOf: (line) => assignmentIn(line)?.name ?? '', show: maskedLine },
};

/** Up to 4.15, CTDB bans a node for 300 s when it does not get the lock at once. */
export const LEGACY_TUNABLES = { RecoveryBanPeriod: 5 };

// Distributions lag behind etcd. With this, `check` names its bugs in a note, and monitoring starts green.
export const ACCEPTED_WARNINGS = { accept_warnings: 'version-bug' };

export const hostsOf = (cluster: Cluster): string => membersOf(cluster).map(clientUrl).join(', ');

/** What leads the helper to the cluster's etcd. */
export const connectionOf = (cluster: Cluster): Record<string, string | undefined> => ({
  ...Object.fromEntries(OBSOLETE_KEYS.map((key) => [key, undefined])),
  hosts: hostsOf(cluster),
  ca_cert: FILES.ca,
  cert: FILES.client,
  netbios_name: cluster.name,
});

/** Whether a lock string names the etcd with this cluster ID. */
export function namesCluster(lock: string, id: string): boolean {
  const parsed = parseLockString(lock);
  return parsed.kind === 'helper' && parsed.choice.given.clusterId === id;
}

/** CTDB's nodes file. A commented line keeps its number. */
export const nodesTextOf = (cluster: Cluster): string =>
  numberedNodesOf(cluster)
    .map(({ address, isRetired }) => `${isRetired ? '#' : ''}${address}\n`)
    .join('');
