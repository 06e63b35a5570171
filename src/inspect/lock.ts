import type { Clock } from '../base/clock.ts';
import type { System } from './system.ts';
import type { Config } from '../config/config.ts';
import type { ConfigChoice } from '../config/loader.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { readConfig } from './config.ts';
import type { AdminMember } from '../etcd/admin.ts';
import { makeAdminMembers } from '../etcd/admin-client.ts';
import { findLockName } from '../config/lock-name.ts';
import { withLockString } from '../ctdb/files/lock-string.ts';
import { readCtdbConf } from '../ctdb/files/conf.ts';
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
  /** The same members, for calls to each of them. */
  readonly each: readonly AdminMember[];
}

// A time limit that a person at a terminal can wait for. Nothing else waits for the command.
export const COMMAND_TIMEOUT_MS = 5_000;

/**
 * Makes the clients for the endpoints of the configuration, or for those that DNS names. The caller closes `members`.
 * @throws {SetupError} when DNS names none
 */
export async function openLock(
  named: Pick<Lock, 'config' | 'name' | 'directory'>,
  clock: Clock,
): Promise<Lock> {
  const { endpoints } = await withEndpoints(named.config);
  const config = {
    ...named.config,
    endpoints: named.config.useOtherMembers ? endpoints : endpoints.slice(0, 1),
  };
  const each = makeAdminMembers(config, config.endpoints);
  return { ...named, config, members: new Members(each, clock, timingOf(config)), each };
}

/**
 * Reads a configuration and names its lock.
 * @throws {ConfigError} {SetupError} with the line that the helper would log
 */
export async function nameLock(
  choice: ConfigChoice,
  system: System,
): Promise<Pick<Lock, 'config' | 'name' | 'directory'> & { readonly warnings: readonly Diagnostic[] }> {
  const { config, warnings } = await readConfig(choice, system);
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
  for (const warning of warnings) if (!lock.config.acceptWarnings.includes(warning.id)) onWarning(warning);
  return openLock(lock, system.clock);
}
