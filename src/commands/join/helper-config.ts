/** The helper's file, /etc/ctdb/etcd. */
import { clientUrl, type Cluster, membersOf } from '../../bundle/cluster.ts';
import { ConfigFile, mayHoldSecret } from '../../config/file.ts';
import type { KeyName } from '../../config/keys.ts';
import { type Assignment, parseLine } from '../../config/line.ts';
import { PROFILES } from '../../ctdb/profiles.ts';
import { FILES } from '../../setup/layout.ts';
import { withSettings } from '../../setup/settings.ts';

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

const SYNTAX = { separator: ' = ', keyOf: (line: string) => assignmentIn(line)?.name ?? '' };

const hostsOf = (cluster: Cluster): string => membersOf(cluster).map(clientUrl).join(', ');

/** A line as it may be printed. */
export function maskedLine(line: string): string {
  const assignment = assignmentIn(line);
  if (assignment === undefined) return '(not shown)';
  return `${assignment.name} = ${mayHoldSecret(assignment) ? '(not shown)' : assignment.value}`;
}

/**
 * @param installed the cluster as the last `join` knew it
 * @throws {ConfigError} when the helper would refuse a line that stays
 */
export function helperConfigOf(
  path: string,
  present: Buffer | undefined,
  cluster: Cluster,
  installed: Cluster | undefined,
): Buffer {
  const hosts = hostsOf(cluster);
  const timing = PROFILES[cluster.profile].config;
  if (present !== undefined && installed !== undefined) {
    const changes = {
      ...(hosts !== hostsOf(installed) && { hosts }),
      ...(cluster.profile !== installed.profile && timing),
    };
    return withSettings(present, changes, SYNTAX);
  }
  const obsolete = Object.fromEntries(OBSOLETE_KEYS.map((key) => [key, undefined]));
  const own = { hosts, ca_cert: FILES.ca, cert: FILES.client, netbios_name: cluster.name };
  const content = withSettings(present, { ...obsolete, ...own, ...timing }, SYNTAX);
  if (new ConfigFile(path, content).has('accept_warnings')) return content;
  // Distributions lag behind etcd. With this, `check` names its bugs in a note, and monitoring starts green.
  return withSettings(content, { accept_warnings: 'version-bug' }, SYNTAX);
}
