/**
 * Makes the `Config` of a file. It is complete, and its values do not contradict each other. Nothing is tried: a certificate
 * or a password can still be wrong. The command `check` tries them.
 */
import { ConfigError } from '../base/errors.ts';
import type { Notice } from '../base/log.ts';
import { quote } from '../base/quote.ts';
import { type FileContent, FileError, readFileInTime } from '../base/read-file.ts';
import type { Config, Endpoint, Identity } from './config.ts';
import { endpointsOf } from './endpoints.ts';
import { ConfigFile } from './file.ts';
import { LARGEST_NAMED_FILE } from './text-file.ts';
import { defaultRefreshMs, longestRefreshMs } from './timing.ts';

/** Which configuration the command line selects. */
export interface ConfigChoice extends Pick<Config, 'verbosity' | 'given'> {
  /** The path after `-c`; undefined: the default path. */
  readonly configFile: string | undefined;
}

/** A checked configuration, and the warnings about it, one line each. */
export interface LoadedConfig {
  readonly config: Config;
  readonly warnings: readonly Notice[];
}

// In bytes. A file with every key and a comment for each has 8 KiB.
const LARGEST_CONFIG_BYTES = 65_536;

// An administrator who sets one of these keys expects encryption.
const TLS_KEYS = ['cert', 'ca_cert', 'server_name'] as const;
const FILE_KEYS = ['ca_cert', 'cert', 'key', 'key_password_file', 'password_file'] as const;

type Environment = Readonly<Record<string, string | undefined>>;

/** The path to read: the one after `-c`, or `etcd` in CTDB's directory. */
export function configPathOf({ configFile }: Pick<ConfigChoice, 'configFile'>, env: Environment): string {
  return configFile ?? `${(env['CTDB_BASE'] || '/etc/ctdb').replace(/\/$/, '')}/etcd`;
}

/**
 * Reads and checks the configuration, and looks at the files that it names.
 * @throws {ConfigError} with one line: the file, the line number, the key, the value and what was expected
 */
export async function loadConfig(choice: ConfigChoice, env: Environment): Promise<LoadedConfig> {
  const path = configPathOf(choice, env);
  const source = await readSource(path, choice.configFile !== undefined);
  const file = new ConfigFile(path, source?.bytes ?? Buffer.alloc(0));
  const config = makeConfig(file, choice);
  await checkNamedFiles(file, source);
  return { config: source === undefined ? { ...config, file: undefined } : config, warnings: file.warnings };
}

const IDS = { absent: 'conf-missing', forbidden: 'conf-permission', hung: 'conf-hung', kind: 'conf-kind' };

/** Undefined when there is no file. One that the command line names must exist. */
async function readSource(path: string, isNamed: boolean): Promise<FileContent | undefined> {
  try {
    return await readFileInTime(path, LARGEST_CONFIG_BYTES);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    if (error.why === 'absent' && !isNamed) return undefined;
    throw new ConfigError(IDS[error.why], `Cannot read config ${quote(path)}: ${error.message}`);
  }
}

/** Checks the values against each other. Reads no file. */
export function makeConfig(file: ConfigFile, choice: Omit<ConfigChoice, 'configFile'>): Config {
  const { verbosity, given } = choice;
  checkIdentity(file, given);
  const endpoints = endpointsIn(file);
  const tlsKey = TLS_KEYS.find((key) => file.has(key));
  if (tlsKey !== undefined && endpoints.length > 0 && endpoints.every(({ secure }) => !secure))
    throw file.refuse(tlsKey, 'protocol = https as well, because no host uses TLS', 'conf-tls');
  const ttlMs = file.get('lock_ttl');
  const username = file.get('username');
  const config: Config = {
    file: file.path,
    verbosity,
    endpoints,
    srvDomain: file.get('srv_domain'),
    tlsWantedBy: file.get('protocol') === 'https' ? 'protocol = https' : tlsKey,
    useOtherMembers: file.get('allow_reconnect'),
    ttlMs,
    refreshMs: refreshMsIn(file, ttlMs),
    lockPrefix: file.get('lock_prefix'),
    locksDir: file.get('locks_dir'),
    netbiosName: file.get('netbios_name'),
    watchdog: file.get('watchdog'),
    fence: file.get('fence'),
    tls: {
      caFile: file.get('ca_cert'),
      certFile: file.get('cert'),
      keyFile: file.get('key'),
      keyPasswordFile: file.get('key_password_file'),
      serverName: file.get('server_name'),
      insecureSkipVerify: file.get('insecure_skip_verify'),
    },
    login:
      username === undefined
        ? undefined
        : { username, password: file.get('password'), passwordFile: file.get('password_file') },
    readTimeoutMs: file.get('read_timeout'),
    dialTimeoutMs: file.get('dial_timeout'),
    expectedClusterId: file.get('expected_cluster_id') ?? given.clusterId,
    given,
    grpcOptions: file.channelOptions(),
  };
  // The default is the local host, which is another etcd on each node.
  if (!(['hosts', 'host', 'port', 'srv_domain'] as const).some((key) => file.has(key)))
    file.warn(
      'warn-no-etcd',
      'no hosts, so the helper asks 127.0.0.1:2379 on this node; set hosts, the same on all nodes',
    );
  if (config.tls.insecureSkipVerify)
    file.warn(
      'warn-verify',
      'insecure_skip_verify is on, so anyone on the network can pose as etcd; set ca_cert instead',
    );
  return config;
}

/** @throws {ConfigError} when the lock string and the file name different locks, because neither can be preferred */
function checkIdentity(file: ConfigFile, { name, clusterId }: Identity): void {
  for (const [key, given, option] of [
    ['netbios_name', name, '--name'],
    ['expected_cluster_id', clusterId, '--cluster-id'],
  ] as const)
    if (given !== undefined && given !== (file.get(key) ?? given))
      throw file.refuse(key, `what ${option} in the lock string says`, 'conf-identity');
}

/** The members that the file names; none when SRV records name them. */
function endpointsIn(file: ConfigFile): Endpoint[] {
  if (file.has('srv_domain')) return [];
  return endpointsOf(
    file.get('hosts') ?? [file.get('host')],
    file.get('protocol') === 'https',
    file.get('port'),
  );
}

function refreshMsIn(file: ConfigFile, ttlMs: number): number {
  const refreshMs = file.get('refresh') ?? defaultRefreshMs(ttlMs);
  const longestMs = longestRefreshMs(ttlMs);
  if (refreshMs <= longestMs) return refreshMs;
  const longest = Math.floor(longestMs / 10) / 100;
  throw file.refuse('refresh', `at most ${longest} s with a lock_ttl of ${ttlMs / 1_000} s`, 'conf-refresh');
}

/**
 * Reads the files that the configuration names, and warns about secrets that others can read.
 * @throws {ConfigError} for a file that cannot be read
 */
async function checkNamedFiles(file: ConfigFile, source: FileContent | undefined): Promise<void> {
  const check = async (key: (typeof FILE_KEYS)[number]): Promise<string[]> => {
    const path = file.get(key);
    if (path === undefined) return [];
    const content = await readFileInTime(path, LARGEST_NAMED_FILE).catch((error: unknown) => {
      if (!(error instanceof FileError)) throw error;
      const id = error.why === 'hung' || error.why === 'forbidden' ? IDS[error.why] : 'conf-file';
      throw file.refuse(key, `a file that can be read, but ${error.message}`, id);
    });
    // A certificate file holds a secret only when it also holds the private key.
    const isSecret = key !== 'ca_cert' && (key !== 'cert' || !file.has('key'));
    return isSecret && isOpen(content) ? [path] : [];
  };
  const open = source !== undefined && file.has('password') && isOpen(source) ? [file.path] : [];
  const named = await Promise.all(FILE_KEYS.map(check));
  for (const path of new Set([...open, ...named.flat()]))
    file.warn('warn-secret', `other users can read a secret; run chmod 600 ${quote(path)}`);
}

/** True when users other than the owner and the group root may read the file. */
function isOpen({ mode, groupId }: FileContent): boolean {
  return (mode & 0o004) !== 0 || ((mode & 0o040) !== 0 && groupId !== 0);
}
