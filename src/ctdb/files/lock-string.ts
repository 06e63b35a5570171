/** The value of `cluster lock` in ctdb.conf: the path of a lock file, or `!` and the command line of a helper. */
import { resolve } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { clusterIdText } from '../../base/ids.ts';
import { parseCommandLine } from '../../cli/parse.ts';
import { PROGRAM } from '../../cli/table.ts';
import { KEYS } from '../../config/keys.ts';
import type { ConfigChoice } from '../../config/loader.ts';
import { lockDirectory } from '../../lock/lock-key.ts';
import { ctdbFile, type Environment } from './paths.ts';

export type LockString =
  /** A lock file, or no lock at all. */
  | { readonly kind: 'file' }
  | { readonly kind: 'otherHelper'; readonly program: string }
  /** This program, with arguments that take no lock. */
  | { readonly kind: 'invalid'; readonly program: string; readonly mistake: string }
  | { readonly kind: 'helper'; readonly program: string; readonly choice: ConfigChoice };

/** Splits the string as CTDB does, at spaces and tabs and without quoting, and reads the arguments as the helper does. */
export function parseLockString(text: string): LockString {
  const [program, ...words] = text.slice(1).match(/[^ \t]+/g) ?? [];
  if (!text.startsWith('!') || program === undefined) return { kind: 'file' };
  if (!program.endsWith(`/${PROGRAM}`)) return { kind: 'otherHelper', program };
  try {
    const choice = parseCommandLine(words);
    if (choice.command === 'helper') return { kind: 'helper', program, choice };
    return { kind: 'invalid', program, mistake: `${words.join(' ')} takes no lock` };
  } catch (error) {
    if (error instanceof UsageError) return { kind: 'invalid', program, mistake: error.message };
    throw error;
  }
}

/** @param program by default, where the packages install the helper */
export function formatLockString(
  { given, configFile, verbosity }: ConfigChoice,
  program = `/usr/libexec/ctdb/${PROGRAM}`,
): string {
  return [
    `!${program}`,
    ...(given.directory === undefined ? [] : ['--directory', given.directory.replace(/\/$/, '')]),
    ...(given.name === undefined || given.directory !== undefined ? [] : ['--name', given.name]),
    ...(given.clusterId === undefined ? [] : ['--cluster-id', clusterIdText(given.clusterId)]),
    ...(configFile === undefined ? [] : ['-c', configFile]),
    ...(verbosity === 0 ? [] : [`-${'v'.repeat(verbosity)}`]),
  ].join(' ');
}

/** The lock string that `join` sets: the lock of this name, in its default directory. */
export function lockStringOf({ name, id }: { readonly name: string; readonly id: string }): string {
  const directory = lockDirectory(KEYS.lock_prefix.standard, KEYS.locks_dir.standard, name);
  const given = { name: undefined, directory, clusterId: id };
  return formatLockString({ given, configFile: undefined, verbosity: 0 });
}

/** The configuration file that the helper reads. CTDB starts it in the root directory. */
export function helperConfigPath({ configFile }: ConfigChoice, env: Environment): string {
  return resolve('/', configFile ?? ctdbFile(env, 'etcd'));
}

/** Completes the options of a command with those of the lock string, so that it looks at the lock that CTDB takes. */
export function withLockString(own: ConfigChoice, text: string, env: Environment): ConfigChoice {
  const lock = parseLockString(text);
  if (lock.kind !== 'helper') return own;
  // The identity in the lock string belongs to the file that the lock string names. Another file can name another lock.
  if (own.configFile !== undefined && resolve(own.configFile) !== helperConfigPath(lock.choice, env))
    return own;
  const { configFile, given } = lock.choice;
  // `--name` selects another lock beside that of CTDB.
  const directory =
    own.given.directory ?? given.directory?.replace(/[^/]+$/, (name) => own.given.name ?? name);
  const name = own.given.name ?? (own.given.directory === undefined ? given.name : undefined);
  return {
    ...own,
    configFile,
    given: { directory, name, clusterId: own.given.clusterId ?? given.clusterId },
  };
}
