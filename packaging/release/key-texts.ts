import { CHANNEL_OPTIONS, type Key, type KeyName, KEYS } from '../../src/config/keys.ts';

/** What the documents say of a key, beside what the program knows of it. */
interface KeyText {
  /** What the key does: one or two sentences without a final period. */
  readonly meaning: string;
  readonly type: 'text' | 'word' | 'list' | 'number' | 'whole number' | 'file' | 'yes or no';
  readonly unit?: 's';
  /** A value that shows its form; not its default, where it has one. */
  readonly example: string;
  readonly oldName?: string;
  /** The usual default, where it depends on another key. */
  readonly usual?: string;
  readonly hasNoEffect?: true;
}

/** All keys in the order of the documents. */
export const KEY_TEXTS: Readonly<Record<KeyName, KeyText>> = {
  hosts: {
    meaning: 'All members of the etcd cluster. http:// or https:// before a host overrides protocol',
    type: 'list',
    example: 'etcd1.example.com, etcd2.example.com, etcd3.example.com',
  },
  host: {
    meaning: 'Same as hosts',
    type: 'text',
    example: 'etcd1.example.com',
  },
  port: {
    meaning: 'Port of hosts written without one',
    type: 'whole number',
    example: '12379',
  },
  protocol: {
    meaning: 'Plain text or TLS',
    type: 'word',
    example: 'https',
  },
  srv_domain: {
    meaning: 'Discover the members by the SRV records _etcd-client-ssl._tcp and _etcd-client._tcp',
    type: 'text',
    example: 'example.com',
  },
  allow_reconnect: {
    meaning: 'Fail over to other members. With no, only the first host is used',
    type: 'yes or no',
    example: 'no',
  },
  lock_ttl: {
    meaning: 'TTL of the lease: how long etcd keeps the lock after its last renewal',
    type: 'whole number',
    unit: 's',
    example: '6',
  },
  refresh: {
    meaning:
      'Interval between renewals. It is lowered if two attempts would not fit, to 4.5 for a lock_ttl of 9',
    type: 'number',
    unit: 's',
    example: '1.5',
    oldName: 'lock_refresh',
    usual: '2',
  },
  locks_dir: {
    meaning: 'Directory of all CTDB locks, below lock_prefix',
    type: 'text',
    example: '_ctdb_test',
  },
  lock_prefix: {
    meaning: 'Directory of all locks in etcd',
    type: 'text',
    example: '/samba/locks',
  },
  netbios_name: {
    meaning: 'Name of the lock, converted to upper case',
    type: 'text',
    example: 'FILES',
  },
  watchdog: {
    meaning: 'Run a second process that kills a holder that stalls past its deadline',
    type: 'yes or no',
    example: 'no',
  },
  fence: {
    meaning:
      'Stop this node from serving files when it is cut off. Turn it off only if the storage or a cluster manager fences nodes. A change needs no restart',
    type: 'yes or no',
    example: 'no',
  },
  ca_cert: {
    meaning:
      "PEM file with the CAs that sign the members' certificates. Without it, the system's trust store is used",
    type: 'file',
    example: '/etc/ctdb/etcd-ca.pem',
  },
  cert: {
    meaning: 'PEM file with the client certificate, and its private key unless key is set',
    type: 'file',
    example: '/etc/ctdb/etcd-client.pem',
  },
  key: {
    meaning: 'PEM file with the private key of cert',
    type: 'file',
    example: '/etc/ctdb/etcd-client-key.pem',
  },
  key_password_file: {
    meaning: 'File whose first line is the passphrase of the private key',
    type: 'file',
    example: '/etc/ctdb/etcd-key-password',
  },
  server_name: {
    meaning: "Name to verify in the members' certificates, instead of the host",
    type: 'text',
    example: 'etcd.example.com',
  },
  insecure_skip_verify: {
    meaning: "Do not verify the members' certificates. Anyone on the network can then impersonate etcd",
    type: 'yes or no',
    example: 'yes',
  },
  username: {
    meaning: 'User for authentication in etcd',
    type: 'text',
    example: 'ctdb',
  },
  password: {
    meaning: 'Password of that user. Prefer password_file',
    type: 'text',
    example: 'a-long-random-text',
  },
  password_file: {
    meaning: 'File whose first line is the password. It is read at each authentication',
    type: 'file',
    example: '/etc/ctdb/etcd-password',
  },
  read_timeout: {
    meaning:
      'Shorten the timeout of a call, which is 1.5 s and grows with lock_ttl for renewals. 0 leaves it unchanged',
    type: 'number',
    unit: 's',
    example: '1',
  },
  dial_timeout: {
    meaning: 'Shorten the timeout for connecting, normally that of a call. 0 leaves it unchanged',
    type: 'number',
    unit: 's',
    example: '0.5',
  },
  expected_cluster_id: {
    meaning: 'Refuse every other etcd cluster',
    type: 'number',
    example: '1f4c0e6a5b3d2c98',
  },
  accept_warnings: {
    meaning: 'Warnings that check reports as notes. A problem cannot be accepted',
    type: 'list',
    example: 'times-watchdog, warn-verify',
  },
  version_prefix: {
    meaning: 'No effect: etcd v3 has no paths',
    type: 'text',
    example: '/v2',
    hasNoEffect: true,
  },
  allow_redirect: {
    meaning: 'No effect: members of etcd v3 do not redirect',
    type: 'text',
    example: 'yes',
    hasNoEffect: true,
  },
  use_proxies: {
    meaning: 'No effect: etcd v3 has no proxies of that kind',
    type: 'text',
    example: 'yes',
    hasNoEffect: true,
  },
  per_host_pool_size: {
    meaning: 'No effect: each member has one connection',
    type: 'text',
    example: '10',
    hasNoEffect: true,
  },
};

/** All that there is to say of a key, in one object. */
export interface DescribedKey extends KeyText, Pick<Key<unknown>, 'want' | 'standard'> {
  readonly name: KeyName;
}

/** The keys with their texts, their ranges and their defaults. */
export const DESCRIBED_KEYS: readonly DescribedKey[] = (Object.keys(KEY_TEXTS) as KeyName[]).map((name) => {
  const { want, standard }: Key<unknown> = KEYS[name];
  const text = KEY_TEXTS[name];
  const byDefault = standard || text.usual;
  return { ...text, name, want, ...(byDefault === undefined ? {} : { standard: byDefault }) };
});

/** The channel options that may be set, with what each takes. */
export const SETTABLE_OPTIONS: readonly (readonly [name: string, want: string])[] = Object.entries(
  CHANNEL_OPTIONS,
)
  .map(([name, { want }]) => [name, want] as const)
  .filter(([, want]) => !want.startsWith('no such line'));
