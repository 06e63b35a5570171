/**
 * Makes the `Config` of a file. It is complete, and its values do not contradict each other. Nothing is tried: a certificate
 * or a password can still be wrong. The command `check` tries them.
 */
import { type Diagnostic, paste } from '../base/diagnostic.ts';
import { ConfigError } from '../base/errors.ts';
import { quote } from '../base/quote.ts';
import { type FileContent, FileError, readFileInTime } from '../base/read-file.ts';
import { shellWord } from '../base/shell-word.ts';
import type { Config, Endpoint } from './config.ts';
import { endpointsOf } from './endpoints.ts';
import { ConfigFile } from './file.ts';
import { identityIn } from './identity.ts';
import { type KeyName, KEYS } from './keys.ts';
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
  readonly warnings: readonly Diagnostic[];
  /** For `check`: lines that have no effect, or another one than a reader may think. */
  readonly notes: readonly Diagnostic[];
}

// In bytes. A file with every key and a comment for each has 8 KiB.
const LARGEST_CONFIG_BYTES = 65_536;

// `join` creates it for root alone, so a group is there because a site has chosen it, as for its monitoring.
const CERT_OF_JOIN = '/etc/ctdb-etcd/client.pem';

// An administrator who sets one of these keys expects encryption.
const TLS_KEYS = ['cert', 'ca_cert', 'server_name'] as const;
const FILE_KEYS = ['ca_cert', 'cert', 'key', 'key_password_file', 'password_file'] as const;

/**
 * Reads and checks the configuration, and looks at the files that it names.
 * @param defaultPath is read unless the command line names a file
 * @param onParsed hears what the file itself says, before a file that it names can hang
 * @throws {ConfigError} with one line: the file, the line number, the key, the value and what was expected
 */
export async function loadConfig(
  choice: ConfigChoice,
  defaultPath: string,
  onParsed?: (config: Config) => void,
): Promise<LoadedConfig> {
  const path = choice.configFile ?? defaultPath;
  const source = await readSource(path, choice.configFile !== undefined);
  const file = new ConfigFile(path, source?.bytes ?? Buffer.alloc(0));
  const config = makeConfig(file, choice);
  onParsed?.(config);
  await checkNamedFiles(file, source);
  return {
    config: source === undefined ? { ...config, file: undefined } : config,
    warnings: file.warnings,
    notes: notesAbout(file, config),
  };
}

const UNREADABLE = {
  absent: { id: 'conf-missing', remedy: 'create it, or correct the path' },
  forbidden: {
    id: 'conf-permission',
    remedy: 'run as root, and if that fails too, look for SELinux denials',
  },
  hung: { id: 'conf-hung', remedy: 'mount it again, or use a local disk' },
  kind: { id: 'conf-kind', remedy: 'replace it, or correct the path' },
};

/** Undefined when there is no file. One that the command line names must exist. */
async function readSource(path: string, isNamed: boolean): Promise<FileContent | undefined> {
  try {
    return await readFileInTime(path, LARGEST_CONFIG_BYTES);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    if (error.why === 'absent' && !isNamed) return undefined;
    const { id, remedy } = UNREADABLE[error.why];
    throw new ConfigError(id, `Cannot read config ${quote(path)}: ${error.message}`, remedy);
  }
}

/** Checks the values against each other. Reads no file. */
export function makeConfig(file: ConfigFile, choice: Omit<ConfigChoice, 'configFile'>): Config {
  const { verbosity, given } = choice;
  const endpoints = endpointsIn(file);
  const tlsKey = TLS_KEYS.find((key) => file.has(key));
  const isPlain = endpoints.length > 0 && endpoints.every(({ secure }) => !secure);
  const useTls = [
    'if etcd offers TLS there, put no http:// before the hosts, and write',
    paste('protocol = https'),
    'otherwise remove the refused line',
  ];
  if (tlsKey !== undefined && isPlain) throw file.refuse(tlsKey, 'a host that uses TLS', 'conf-tls', useTls);
  const username = file.get('username');
  const config: Config = {
    ...file.fields(),
    ...identityIn(file, given),
    file: file.path,
    verbosity,
    endpoints,
    tlsWantedBy: file.get('protocol') === 'https' ? 'protocol = https' : tlsKey,
    refreshMs: refreshMsIn(file),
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
    grpcOptions: file.channelOptions(),
  };
  // The default is the local host, which is another etcd on each node.
  if (!(['hosts', 'host', 'port', 'srv_domain'] as const).some((key) => file.has(key)))
    file.warn(
      'warn-no-etcd',
      'no hosts, so the helper uses 127.0.0.1:2379 on this node',
      'set hosts, the same on all nodes; if that is another etcd cluster, first stop CTDB on all nodes',
    );
  if (config.tls.insecureSkipVerify && isPlain)
    file.warn(
      'warn-verify',
      'insecure_skip_verify has no effect, because no host uses TLS',
      'remove it; to encrypt, follow "Turn TLS on while CTDB runs" in the manual',
    );
  else if (config.tls.insecureSkipVerify)
    file.warn(
      'warn-verify',
      'insecure_skip_verify is on, so anyone on the network can impersonate etcd',
      'name the CA in ca_cert instead, and go on to the next node only when check passes',
    );
  return config;
}

function notesAbout(file: ConfigFile, { endpoints }: Config): Diagnostic[] {
  const notes = (Object.keys(KEYS) as KeyName[])
    .filter((name) => KEYS[name].want === 'anything' && file.has(name))
    .map((name) => `${name} has no effect with etcd v3`);
  if (file.has('port') && file.has('srv_domain'))
    notes.push('port has no effect: the SRV records name the ports');
  const plain = endpoints.filter(({ secure }) => !secure).map(({ host, port }) => `${host}:${port}`);
  if (plain.length > 0 && plain.length < endpoints.length)
    notes.push(`not encrypted, unlike the other hosts: ${plain.join(', ')}`);
  return notes.map((note) => ({ id: 'info-key', message: `Config ${quote(file.path)}: ${note}` }));
}

/** The members that the file names; none when SRV records name them. */
function endpointsIn(file: ConfigFile): Endpoint[] {
  if (file.has('srv_domain')) return [];
  return endpointsOf(
    file.get('hosts') ?? file.get('host'),
    file.get('protocol') === 'https',
    file.get('port'),
  );
}

/** Samba's helper takes any refresh. Renewing more often than the file asks is always safe. */
function refreshMsIn(file: ConfigFile): number {
  const ttlMs = file.get('lock_ttl');
  const refreshMs = file.get('refresh') ?? defaultRefreshMs(ttlMs);
  const longestMs = longestRefreshMs(ttlMs);
  if (refreshMs <= longestMs) return refreshMs;
  const loweredMs = Math.floor(longestMs / 10) * 10;
  file.warn(
    'conf-refresh',
    `a refresh of ${refreshMs / 1_000} s is too slow for a lock_ttl of ${ttlMs / 1_000} s, so ${loweredMs / 1_000} s is used`,
    'remove the line, or raise lock_ttl',
  );
  return loweredMs;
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
      const { id, remedy } = UNREADABLE[error.why];
      const isWrongPath = error.why === 'absent' || error.why === 'kind';
      throw file.refuse(
        key,
        `a file that can be read, but ${error.message}`,
        isWrongPath ? 'conf-file' : id,
        remedy,
      );
    });
    // A certificate file holds a secret only when it also holds the private key.
    const isSecret = key !== 'ca_cert' && (key !== 'cert' || !file.has('key'));
    return isSecret && isOpen(path === CERT_OF_JOIN ? { ...content, groupId: 0 } : content) ? [path] : [];
  };
  const open = source !== undefined && file.has('password') && isOpen(source) ? [file.path] : [];
  const named = await Promise.all(FILE_KEYS.map(check));
  for (const path of new Set([...open, ...named.flat()])) {
    // A copy of the key alone would not fit the next certificate.
    const copy =
      path === file.get('key') && path !== file.get('cert')
        ? 'copies of key and certificate with mode 600, renew them together'
        : 'a copy with mode 600, renew it with the original';
    file.warn('warn-secret', `other users can read the secret in ${quote(path)}`, [
      `if another program reads that file too, give the helper ${copy}, and show that program's owner this warning; otherwise run`,
      paste(`chmod 600 ${shellWord(path)}`),
    ]);
  }
}

/** True when users other than the owner and the group root may read the file. */
function isOpen({ mode, groupId }: FileContent): boolean {
  return (mode & 0o004) !== 0 || ((mode & 0o040) !== 0 && groupId !== 0);
}
