import type { System } from './system.ts';
import type { Config, Endpoint } from '../config/config.ts';
import { type ConfigChoice, loadConfig } from '../config/loader.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { ctdbFile } from '../ctdb/paths.ts';
import type { AdminMember } from '../etcd/admin.ts';
import { makeAdminMembers } from '../etcd/admin-client.ts';
import { findLockName } from '../config/lock-name.ts';
import { withLockString } from '../ctdb/lock-string.ts';
import { readCtdbConf } from '../ctdb/conf.ts';
import { Members } from '../cluster/members.ts';
import { lockDirectory } from '../lock/lock-key.ts';
import { withEndpoints } from '../etcd/srv.ts';
import { timingOf } from '../config/timing.ts';

/** The lock of a command, and the members that store it. */
export interface Lock {
  readonly config: Config;
  readonly name: string;
  readonly directory: string;
  readonly members: Members<AdminMember>;
  /** The same members, for questions to each of them. */
  readonly each: readonly AdminMember[];
}

// A time limit that a person at a terminal can wait for. Nothing else waits for the command.
export const COMMAND_TIMEOUT_MS = 5_000;

/**
 * The endpoints of the configuration, or those that DNS names.
 * @throws {SetupError} when DNS does not answer
 */
export async function findEndpoints(config: Config): Promise<readonly Endpoint[]> {
  const { endpoints } = await withEndpoints(config);
  return config.useOtherMembers ? endpoints : endpoints.slice(0, 1);
}

/**
 * Reads a configuration and names its lock.
 * @throws {ConfigError} {SetupError} with the line that the helper would log
 */
export async function nameLock(
  choice: ConfigChoice,
  system: System,
): Promise<Pick<Lock, 'config' | 'name' | 'directory'> & { readonly warnings: readonly Diagnostic[] }> {
  const { config, warnings } = await loadConfig(choice, ctdbFile(system.env, 'etcd'));
  const name = await findLockName(config, system.run);
  return { config, name, directory: lockDirectory(config.lockPrefix, config.locksDir, name), warnings };
}

/**
 * Finds the lock that CTDB's helper would take, unless the command line names another. The caller closes `members`.
 * @throws {ConfigError} {SetupError}
 */
export async function findLock(
  choice: ConfigChoice,
  system: System,
  onWarning: (warning: Diagnostic) => void,
): Promise<Lock> {
  const conf = await readCtdbConf(system.run, system.env);
  const { warnings, ...lock } = await nameLock(withLockString(choice, conf.lock, system.env), system);
  for (const warning of warnings) onWarning(warning);
  const config = { ...lock.config, endpoints: await findEndpoints(lock.config) };
  const each = makeAdminMembers(config, config.endpoints);
  return { ...lock, config, members: new Members(each, system.clock, timingOf(lock.config)), each };
}
