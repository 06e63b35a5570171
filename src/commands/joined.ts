/** What `join` has recorded on this machine, for the commands that do not change it. */
import { existsSync } from 'node:fs';
import { clusterIdText } from '../base/ids.ts';
import { clientUrl, type Cluster, membersOf, type Node } from '../bundle/cluster.ts';
import { readCluster } from '../bundle/format.ts';
import { ConfigFile } from '../config/file.ts';
import { parseLine } from '../config/line.ts';
import { ctdbFile } from '../ctdb/files/paths.ts';
import { PROFILES } from '../ctdb/profiles.ts';
import { readSetting } from '../setup/member/data.ts';
import { ownerOf } from '../setup/member/reach.ts';
import { FILES } from '../setup/node/layout.ts';
import { readIfPresent } from '../setup/node/read.ts';
import type { CommandContext } from './context.ts';

/**
 * Undefined where `join` has not run.
 * @throws {SetupError} when its record cannot be read
 */
export async function joinedCluster(): Promise<Cluster | undefined> {
  return existsSync(FILES.installed) ? readCluster(FILES.installed) : undefined;
}

/**
 * The node that this machine is. The address decides, as it does for `join`, because files can be lost or copied.
 * Without that address, the member's settings do.
 * @returns `unknown` if nothing shows it, and this process may not list the addresses
 * @throws {SetupError} when those settings cannot be read
 */
export async function ownNodeOf(cluster: Cluster): Promise<Node | 'none' | 'unknown'> {
  const nodes = cluster.nodes.filter(({ isRetired }) => !isRetired);
  const owners = nodes.map(({ address }) => ownerOf(address));
  const node = nodes[owners.indexOf('own')];
  if (node !== undefined) return node;
  const own = await readSetting('ETCD_NAME');
  return (
    membersOf(cluster).find(({ name }) => name === own) ?? (owners.includes('unknown') ? 'unknown' : 'none')
  );
}

/** `accept_warnings` says nothing of an etcd: `join` can ask for it before it writes the rest. */
function isSetting(text: string): boolean {
  const line = parseLine(text);
  return line !== undefined && ('id' in line || line.name !== 'accept_warnings');
}

/** The package installs a sample that has only comments. A file that cannot be read is left to the loader, which says why. */
export const isConfigured = (path: string): Promise<boolean> =>
  readIfPresent(path).then(
    (bytes) => (bytes?.toString().split(/[\r\n]/) ?? []).some(isSetting),
    () => true,
  );

/**
 * On a machine that has joined as `etcd-only`, lets a command look at the lock as a CTDB node of that cluster would.
 * @param configFile the one that the command line names
 * @throws {SetupError} when the files of `join` cannot be read
 */
export async function withMemberOnly(
  context: CommandContext,
  configFile: string | undefined,
): Promise<CommandContext> {
  if (configFile !== undefined || !existsSync(FILES.installed)) return context;
  if (await isConfigured(ctdbFile(context.env, 'etcd'))) return context;
  const cluster = await joinedCluster();
  const node = cluster && (await ownNodeOf(cluster));
  if (cluster === undefined || typeof node !== 'object' || node.runsCtdb) return context;
  const keys = {
    hosts: membersOf(cluster).map(clientUrl).join(', '),
    ca_cert: FILES.ca,
    cert: FILES.client,
    netbios_name: cluster.name,
    expected_cluster_id: clusterIdText(cluster.id),
    accept_warnings: 'version-bug',
    ...PROFILES[cluster.profile].config,
  };
  const text = Object.entries(keys).map(([key, value]) => `${key} = ${value}\n`);
  const memberOnly = {
    endpoint: new URL(clientUrl(node)).host,
    configFile: new ConfigFile(FILES.installed, Buffer.from(text.join(''))),
  };
  return { ...context, memberOnly };
}
