import { stat } from 'node:fs/promises';
import type { Diagnostic } from '../base/diagnostic.ts';
import { asDiagnostic, DiagnosticError } from '../base/errors.ts';
import { readFileInTime } from '../base/read-file.ts';
import type { Config } from '../config/config.ts';
import { type ConfigChoice, loadConfig, type LoadedConfig, makeConfig } from '../config/loader.ts';
import { findLockName, nameInSmbConf } from '../config/lock-name.ts';
import { ctdbFile } from '../ctdb/files/paths.ts';
import { lockDirectory } from '../lock/lock-key.ts';
import type { System } from './system.ts';

/** The configuration and the lock that it names, or why the helper would get neither. */
export interface ConfigFacts {
  readonly configPath?: string;
  readonly config?: Config;
  readonly configFailure?: Diagnostic;
  readonly configWarnings?: readonly Diagnostic[];
  readonly configNotes?: readonly Diagnostic[];
  /** The files of the configuration that users other than the owner and the group root can write. */
  readonly writableFiles?: readonly string[];
  readonly name?: string;
  /** The lock's directory in etcd, with its final `/`. */
  readonly directory?: string;
  readonly nameFailure?: Diagnostic;
  /** The name that smb.conf sets, where the lock takes its name from elsewhere. */
  readonly sambaName?: string | undefined;
  /** The path of smb.conf, where it names the lock and uses the registry. */
  readonly smbConfWithRegistry?: string | undefined;
}

const LARGEST_SMB_CONF_BYTES = 1_048_576;

/** @throws {ConfigError} */
export async function readConfig(choice: ConfigChoice, { env, memberOnly }: System): Promise<LoadedConfig> {
  if (memberOnly === undefined) return loadConfig(choice, ctdbFile(env, 'etcd'));
  return { config: makeConfig(memberOnly.configFile, choice), warnings: [], notes: [] };
}

export async function inspectConfig(choice: ConfigChoice, system: System): Promise<ConfigFacts> {
  const { env, run } = system;
  const loaded = await readConfig(choice, system).catch(asDiagnostic);
  if (loaded instanceof DiagnosticError) return { configFailure: loaded };
  const { config, warnings, notes } = loaded;
  const name = await findLockName(config, run).catch(asDiagnostic);
  const isNamed = (config.netbiosName ?? config.given.name) !== undefined;
  return {
    configPath: config.file ?? ctdbFile(env, 'etcd'),
    config,
    configWarnings: warnings,
    configNotes: notes,
    writableFiles: await writableFiles(config),
    ...(name instanceof DiagnosticError
      ? { nameFailure: name }
      : { name, directory: lockDirectory(config.lockPrefix, config.locksDir, name) }),
    ...(isNamed
      ? { sambaName: await nameInSmbConf(run).catch(() => undefined) }
      : { smbConfWithRegistry: await ifUsesRegistry(env['SMB_CONF_PATH'] ?? '/etc/samba/smb.conf') }),
  };
}

async function writableFiles({ file, tls, login }: Config): Promise<string[]> {
  const paths = [file, tls.caFile, tls.certFile, tls.keyFile, tls.keyPasswordFile, login?.passwordFile];
  const writable = [];
  for (const path of new Set(paths.filter((one) => one !== undefined))) {
    // A file that is missing is reported where it is read.
    const { mode = 0, gid } = (await stat(path).catch(() => undefined)) ?? {};
    if ((mode & 0o002) !== 0 || ((mode & 0o020) !== 0 && gid !== 0)) writable.push(path);
  }
  return writable;
}

async function ifUsesRegistry(path: string): Promise<string | undefined> {
  const file = await readFileInTime(path, LARGEST_SMB_CONF_BYTES).catch(() => undefined);
  const text = file?.bytes.toString().replace(/[ \t]/g, '') ?? '';
  return /^((include|configbackend)=registry|registryshares=(yes|true|on|1))/im.test(text) ? path : undefined;
}
