/** Which lock it is. The lock string supplies what the file leaves out, and the file must not contradict it. */
import { ConfigError } from '../base/errors.ts';
import { clusterIdText } from '../base/ids.ts';
import { quote } from '../base/quote.ts';
import type { Config, Identity } from './config.ts';
import type { ConfigFile } from './file.ts';
import { type KeyName, KEYS } from './keys.ts';

/** Reads the value of `--directory`: `/PREFIX/DIR/NAME`. The result has the name in capitals, and no slash at its end. */
export function readLockDirectory(text: string): string | undefined {
  const [, parent, last = ''] = /^((?:\/[!-.0-~]+){2,})\/([^/]+)\/?$/.exec(text) ?? [];
  const name = KEYS.netbios_name.read(last);
  return parent === undefined || name === undefined ? undefined : `${parent}/${name}`;
}

/** Part of each remedy that can change the lock string: a node that restarts with another one than the leader's shuts down. */
export const LOCK_STRING_CHANGE = 'a change of the lock string needs CTDB stopped on all nodes';

/** @throws {ConfigError} when the lock string and the file name different locks, because neither can be preferred */
export function identityIn(
  file: ConfigFile,
  given: Identity,
): Pick<Config, 'lockPrefix' | 'locksDir' | 'expectedClusterId' | 'given'> {
  const { directory, clusterId } = given;
  const name = directory?.slice(directory.lastIndexOf('/') + 1) ?? given.name;
  if (given.name !== undefined && given.name !== name) {
    const message = `--name ${quote(given.name)} and --directory ${quote(directory ?? '')} name different locks`;
    throw new ConfigError('conf-identity', message, `remove one of the options; ${LOCK_STRING_CHANGE}`);
  }
  if (name !== undefined && name !== (file.get('netbios_name') ?? name))
    throw mismatch(
      file,
      'netbios_name',
      directory === undefined ? '--name' : '--directory',
      directory ?? name,
    );
  const expectedClusterId = file.get('expected_cluster_id') ?? clusterId;
  if (clusterId !== undefined && clusterId !== expectedClusterId)
    throw mismatch(file, 'expected_cluster_id', '--cluster-id', clusterIdText(clusterId));
  return { ...parentIn(file, directory), expectedClusterId, given: { ...given, name } };
}

/** The two parts of the directory above the lock's name. */
function parentIn(file: ConfigFile, directory: string | undefined): Pick<Config, 'lockPrefix' | 'locksDir'> {
  const own = { lockPrefix: file.get('lock_prefix'), locksDir: file.get('locks_dir') };
  if (directory === undefined) return own;
  // Both parts can have several segments, so each inner slash may be the one between them.
  const parent = directory.slice(0, directory.lastIndexOf('/'));
  const splits = [...parent.matchAll(/(?!^)\//g)]
    .map(({ index }) => ({ lockPrefix: parent.slice(0, index), locksDir: parent.slice(index + 1) }))
    .filter(({ lockPrefix }) => !file.has('lock_prefix') || lockPrefix === own.lockPrefix);
  const split = splits.find(({ locksDir }) => !file.has('locks_dir') || locksDir === own.locksDir);
  if (split !== undefined) return split;
  throw mismatch(file, splits.length === 0 ? 'lock_prefix' : 'locks_dir', '--directory', directory);
}

function mismatch(file: ConfigFile, key: KeyName, option: string, value: string): ConfigError {
  const remedy = `make the file agree with the lock string; ${LOCK_STRING_CHANGE}`;
  return file.refuse(key, `what ${option} ${quote(value)} in the lock string says`, 'conf-identity', remedy);
}
