/**
 * The keys of the configuration file: how the text of each is read, what it takes, and its default. What each key does is
 * said where the documents are made (packaging/release/key-texts.ts). A new key needs an entry in each of the two.
 */
import { addressesOf, hostOf } from './endpoints.ts';

export interface Key<T> {
  /** Returns undefined for a text that is refused. Pure, never throws. */
  readonly read: (text: string) => T | undefined;
  /** The values that the key takes, as a noun phrase that follows "want". */
  readonly want: string;
  /** The default as it would be written. Without one, leaving the key out has a meaning of its own. */
  readonly standard?: string;
  /** The field of `Config` that gets the value. Without one, loader.ts combines the value with those of other keys. */
  readonly field?: string;
  /** Texts that mean the same as leaving the key out. */
  readonly none?: RegExp;
  /** The value can be any text, so a `=` in it is no sign of a mistake. */
  readonly isFreeText?: boolean;
  /** What the key says about the identity of the lock: which etcd stores it, or which lock of that etcd it is. */
  readonly tells?: 'etcd' | 'lock';
  /** Keys that say the same in another way. Two nodes could understand a file with both in two ways. */
  readonly excludes?: readonly string[];
  /** The key has a meaning only beside one of these. */
  readonly needs?: readonly string[];
  /** The entry in docs/reference/messages.md for a text that is refused; `conf-refused` without it. */
  readonly refusal?: (text: string) => string;
}

const TEXT = { isFreeText: true, read: (text: string) => text };

// A relative path would name two files: CTDB starts the helper in `/`, and an administrator elsewhere.
const FILE = {
  want: 'an absolute path',
  none: /^None$/i, // Python's word for no value
  isFreeText: true,
  read: (text: string) => (text.startsWith('/') ? text : undefined),
};

/** Yes or no, in the spellings of smb.conf and of Python. */
const flag = (standard: 'yes' | 'no') => ({
  want: 'yes or no',
  standard,
  read: (text: string) =>
    /^(yes|true|on|1)$/i.test(text) ? true : /^(no|false|off|0)$/i.test(text) ? false : undefined,
});

const whole = (smallest: number, largest: number) => ({
  want: `a whole number from ${smallest} to ${largest}`,
  read: (text: string) => {
    const value = /^\+?[0-9]{1,15}$/.test(text) ? Number(text) : NaN;
    return value >= smallest && value <= largest ? value : undefined;
  },
});

const DURATION = /^\+?([0-9]{1,15}(?:\.[0-9]{0,9})?|\.[0-9]{1,9})\s?(?:s|secs?|seconds?|(ms)|(m|min))?$/i;

/** A time in seconds, or with a unit as etcd and systemd write it. The result is in milliseconds. */
const seconds = (smallest: number, largest: number, kind: 'seconds' | 'whole seconds' = 'seconds') => ({
  want: `${kind} from ${smallest} to ${largest}`,
  read: (text: string) => {
    const [, digits, milliseconds, minutes] = DURATION.exec(text) ?? [];
    const value =
      (Number(digits) * (minutes === undefined ? 1 : 60)) / (milliseconds === undefined ? 1 : 1_000);
    if (kind === 'whole seconds' && !Number.isInteger(value)) return undefined;
    return value >= smallest && value <= largest ? Math.round(value * 1_000) : undefined;
  },
});

// For python-etcd, 0 means no timeout. The one that follows from `lock_ttl` always applies.
const TIMEOUT = { ...seconds(0.1, 3_600), none: /^0(\.0*)?\s?(m?s)?$/i };

const HOSTS = {
  want: 'a list of host, host:port, [IPv6]:port or [fe80::1%eth0]:port',
  tells: 'etcd',
  refusal: () => 'conf-host',
  read: addressesOf,
} as const;

// etcd allows any bytes in a key. A character that is invisible, or that looks like another, could make two nodes use two
// locks. So the names are printable ASCII.
const nameRefusal = (stranger: RegExp) => (text: string) =>
  stranger.test(text) ? 'conf-name' : 'conf-refused';

/** A directory of keys in etcd. The result does not end with a slash, and starts with one if `standard` does. */
const directory = (standard: string) => ({
  want: `a directory such as ${standard}, in printable ASCII without space`,
  standard,
  tells: 'lock' as const,
  refusal: nameRefusal(/[^!-~]/),
  read: (text: string) => {
    if (!/^[!-~]{1,1024}$/.test(text)) return undefined;
    const names = text.replace(/^\/+|(?<!\/)\/+$/g, '');
    const isRooted = standard.startsWith('/');
    if (names === '' || names.includes('//') || (isRooted && !text.startsWith('/'))) return undefined;
    return isRooted ? `/${names}` : names;
  },
});

/** A cluster ID as etcd shows it: decimal, or hex when it has a letter or starts with `0x`. The result is decimal. */
function readClusterId(text: string): string | undefined {
  const [, prefix, digits = '0'] = /^(0x)?([0-9a-f]{1,20})$/i.exec(text) ?? [];
  const id = BigInt(prefix !== undefined || /[a-f]/i.test(digits) ? `0x${digits}` : digits);
  return id > 0n && id < 2n ** 64n ? id.toString() : undefined;
}

// The names of etcd's SRV records. The helper puts them in front of the domain.
const SERVICE = /^_etcd[a-z0-9-]*\._(tcp|udp)\../i;

// Keys of python-etcd that have no effect with etcd v3.
const MEANINGLESS = { want: 'anything', read: (text: string) => text };

export const KEYS = {
  hosts: { ...HOSTS, excludes: ['host', 'srv_domain'] },
  host: { ...HOSTS, standard: '127.0.0.1', excludes: ['hosts', 'srv_domain'] },
  port: { ...whole(1, 65_535), standard: '2379', tells: 'etcd' },
  protocol: {
    want: 'http or https',
    standard: 'http',
    read: (text: string) => ['http', 'https'].find((word) => word === text.toLowerCase()),
  },
  srv_domain: {
    want: 'a domain name, without _etcd-client._tcp in front',
    tells: 'etcd',
    field: 'srvDomain',
    excludes: ['hosts', 'host'],
    refusal: (text: string) => (SERVICE.test(text) ? 'conf-srv' : 'conf-refused'),
    read: (text: string) => (SERVICE.test(text) ? undefined : hostOf(text)),
  },
  allow_reconnect: { ...flag('yes'), field: 'useOtherMembers' },
  // With the feature `LeaseCheckpoint`, etcd stores every 5 minutes how much of each longer lease is left. A new raft leader
  // counts from that value, so a lease of more than 300 s could end before the deadline of its holder.
  lock_ttl: { ...seconds(2, 300, 'whole seconds'), standard: '9', field: 'ttlMs' },
  refresh: seconds(0.1, 3_600),
  locks_dir: directory('_ctdb'),
  lock_prefix: directory('/_locks'),
  netbios_name: {
    want: 'at most 255 printable ASCII characters without space and /',
    tells: 'lock',
    field: 'netbiosName',
    refusal: nameRefusal(/[^!-.0-~]/),
    read: (text: string) => (/^[!-.0-~]{1,255}$/.test(text) ? text.toUpperCase() : undefined),
  },
  watchdog: { ...flag('yes'), field: 'watchdog' },
  fence: { ...flag('yes'), field: 'fence' },
  ca_cert: FILE,
  cert: FILE,
  key: { ...FILE, needs: ['cert'] },
  key_password_file: { ...FILE, needs: ['key', 'cert'] },
  server_name: { want: 'a host name or an address', read: hostOf },
  insecure_skip_verify: flag('no'),
  username: { ...TEXT, want: 'a user name', needs: ['password', 'password_file'] },
  password: { ...TEXT, want: 'a password', needs: ['username'] },
  password_file: { ...FILE, needs: ['username'], excludes: ['password'] },
  read_timeout: { ...TIMEOUT, field: 'readTimeoutMs' },
  dial_timeout: { ...TIMEOUT, field: 'dialTimeoutMs' },
  expected_cluster_id: {
    want: 'a cluster ID from 1 to 2^64-1, in hex with 0x or a letter in it, or decimal',
    tells: 'etcd',
    none: /^$/,
    read: readClusterId,
  },
  // Only `check` uses the list, so a mistake in it must not keep the helper from the lock.
  accept_warnings: {
    want: 'a list of message identifiers',
    standard: '',
    field: 'acceptWarnings',
    read: (text: string): readonly string[] => text.toLowerCase().match(/[\w-]+/g) ?? [],
  },
  version_prefix: MEANINGLESS,
  allow_redirect: MEANINGLESS,
  use_proxies: MEANINGLESS,
  per_host_pool_size: MEANINGLESS,
} as const satisfies Readonly<Record<string, Key<unknown>>>;

export type KeyName = keyof typeof KEYS;

/** The value of a key. One without a default can be undefined. */
export type ValueOf<Name extends KeyName> =
  | NonNullable<ReturnType<(typeof KEYS)[Name]['read']>>
  | ((typeof KEYS)[Name] extends { readonly standard: string } ? never : undefined);

type FieldOf<Entry> = Entry extends { readonly field: infer Field extends string } ? Field : never;

/** The part of `Config` that comes straight from the table. */
export type Fields = { readonly [Name in KeyName as FieldOf<(typeof KEYS)[Name]>]: ValueOf<Name> };

// The characters that a header value of HTTP/2 may have. Any other makes each call fail.
const HEADER = {
  want: 'printable ASCII characters, at most 200',
  read: (text: string) => (/^[ -~]{1,200}$/.test(text) ? text : undefined),
};

// Options that the helper sets itself. Retries, for example, would repeat transactions whose outcome is unknown.
const OURS =
  'grpc.ssl_target_name_override grpc.enable_retries grpc.service_config grpc.service_config_disable_resolution ' +
  'grpc.retry_buffer_size grpc.per_rpc_retry_buffer_size grpc-node.retry_max_attempts_limit grpc.enable_http_proxy ' +
  'grpc.http_connect_target grpc.http_connect_creds grpc.use_local_subchannel_pool grpc-node.tls_enable_trace';
const REFUSED = { want: 'no such line, because the lock needs its own value', read: () => undefined };

/** The channel options of grpc-js for a client. The limits are those within which the lock stays safe. */
export const CHANNEL_OPTIONS: Readonly<Record<string, Key<string | number>>> = {
  // In milliseconds. etcd ends connections that ping more often than every 5 s (--grpc-keepalive-min-time).
  'grpc.keepalive_time_ms': whole(5_000, 3_600_000),
  'grpc.keepalive_timeout_ms': whole(100, 600_000),
  'grpc.keepalive_permit_without_calls': whole(0, 1),
  'grpc.initial_reconnect_backoff_ms': whole(10, 10_000),
  'grpc.max_reconnect_backoff_ms': whole(100, 10_000),
  'grpc.client_idle_timeout_ms': whole(1_000, 2_147_483_647),
  // In bytes. Answers have a few hundred bytes. The upper limit bounds the memory that a hostile server can fill.
  'grpc.max_receive_message_length': whole(65_536, 16_777_216),
  'grpc.max_send_message_length': whole(65_536, 16_777_216),
  'grpc-node.max_session_memory': whole(1, 1_024),
  'grpc-node.flow_control_window': whole(65_535, 16_777_216),
  'grpc.primary_user_agent': HEADER,
  'grpc.secondary_user_agent': HEADER,
  'grpc.default_authority': HEADER,
  ...Object.fromEntries(OURS.split(' ').map((name) => [name, REFUSED])),
};

export const ALL_KEYS: ReadonlyMap<string, Key<unknown>> = new Map(
  Object.entries({ ...KEYS, ...CHANNEL_OPTIONS }),
);
