import type { CommandContext } from './context.ts';
import type { Config, Endpoint } from '../config/config.ts';
import { type ConfigChoice, loadConfig } from '../config/loader.ts';
import { ConfigError, EtcdError, etcdErrorText, SetupError } from '../base/errors.ts';
import { diagnosticLine } from '../base/diagnostic.ts';
import type { Notice } from '../base/log.ts';
import type { AdminMember } from '../etcd/admin.ts';
import { makeAdminMembers } from '../etcd/admin-client.ts';
import { findLockName } from '../config/lock-name.ts';
import { choiceOf, readCtdbConf } from './ctdb-conf.ts';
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
export const ASK_LIMIT_MS = 5_000;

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
  choice: Omit<ConfigChoice, 'verbosity'>,
  context: CommandContext,
): Promise<Pick<Lock, 'config' | 'name' | 'directory'> & { readonly warnings: readonly Notice[] }> {
  const args = { ...choice, verbosity: 0 } as const;
  const { config, warnings } = await loadConfig(args, context.env);
  const name = await findLockName(config, context.run);
  return { config, name, directory: lockDirectory(config.lockPrefix, config.locksDir, name), warnings };
}

/**
 * Finds the lock that CTDB's helper would take, unless the command line names another. Warnings about the configuration
 * go to standard error.
 * @throws {ConfigError} {SetupError}
 */
export async function findLock(
  choice: Omit<ConfigChoice, 'verbosity'>,
  context: CommandContext,
): Promise<Lock> {
  const { warnings, ...lock } = await nameLock(
    choiceOf(choice, await readCtdbConf(context), context),
    context,
  );
  for (const { id, text } of warnings) context.err.write(`Warning: ${text} [${id}]\n`);
  const config = { ...lock.config, endpoints: await findEndpoints(lock.config) };
  const each = makeAdminMembers(config, config.endpoints);
  return { ...lock, config, members: new Members(each, context.clock, timingOf(lock.config)), each };
}

/** The line for an expected failure, with its identifier; undefined for a fault of the program. */
export function expectedFailure(error: unknown): string | undefined {
  if (error instanceof ConfigError || error instanceof SetupError) return diagnosticLine(error);
  return error instanceof EtcdError ? `${etcdErrorText(error)} [${error.id}]` : undefined;
}
