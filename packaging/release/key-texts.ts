import { CHANNEL_OPTIONS, type Key, type KeyName, KEYS } from '../../src/config/keys.ts';

/** What the documents say of a key, beside what the program knows of it. */
interface KeyText {
  /** What the key does: one or two sentences without a final period. */
  readonly meaning: string;
  readonly type: 'text' | 'word' | 'list' | 'number' | 'whole number' | 'file' | 'yes or no';
  readonly unit?: 's';
  /** A value that shows its form; not its default, where it has one. */
  readonly example: string;
  /** The program that had the key first: Samba's helper, the clients python-etcd and etcd3, or none of them (`new`). */
  readonly origin: 'Samba' | 'python-etcd' | 'etcd3' | 'new';
  readonly oldName?: string;
  /** The usual default, where it depends on another key. */
  readonly usual?: string;
  readonly hasNoEffect?: true;
}

/** All keys in the order of the documents. */
export const KEY_TEXTS: Readonly<Record<KeyName, KeyText>> = {
  hosts: {
    meaning:
      'The members of the etcd cluster. List all of them. http:// or https:// in front of a host replaces protocol',
    type: 'list',
    example: 'etcd1.example.com, etcd2.example.com, etcd3.example.com',
    origin: 'new',
  },
  host: {
    meaning: 'One member. Use hosts instead, which takes all of them',
    type: 'text',
    example: 'etcd1.example.com',
    origin: 'python-etcd',
  },
  port: {
    meaning: 'Port of each host that is written without one',
    type: 'whole number',
    example: '12379',
    origin: 'Samba',
  },
  protocol: {
    meaning: 'Plain text (http) or TLS (https), for each host that is written without http:// or https://',
    type: 'word',
    example: 'https',
    origin: 'python-etcd',
  },
  srv_domain: {
    meaning:
      'Domain whose SRV records _etcd-client-ssl._tcp and _etcd-client._tcp name the members, instead of hosts',
    type: 'text',
    example: 'example.com',
    origin: 'python-etcd',
  },
  allow_reconnect: {
    meaning:
      'Use the other members when one fails. With no, the helper takes and renews the lock through the first host only',
    type: 'yes or no',
    example: 'no',
    origin: 'python-etcd',
  },
  lock_ttl: {
    meaning:
      'How long etcd keeps the lock after its last renewal. When the node of the holder dies, the lock is free after at most this time and 1 s',
    type: 'whole number',
    unit: 's',
    example: '6',
    origin: 'Samba',
  },
  refresh: {
    meaning:
      'Time between two renewals. It has to leave time for two failed attempts: at most 4.5 for a lock_ttl of 9',
    type: 'number',
    unit: 's',
    example: '1.5',
    origin: 'Samba',
    oldName: 'lock_refresh',
    usual: '2',
  },
  locks_dir: {
    meaning: 'Directory of all CTDB locks, below lock_prefix',
    type: 'text',
    example: '_ctdb_test',
    origin: 'Samba',
  },
  lock_prefix: {
    meaning: 'Directory of all locks in etcd',
    type: 'text',
    example: '/samba/locks',
    origin: 'python-etcd',
  },
  netbios_name: {
    meaning:
      'Name of the lock, the same on all nodes. The helper changes it to upper case. Without this key, it takes the NetBIOS name that testparm prints',
    type: 'text',
    example: 'FILES',
    origin: 'new',
  },
  watchdog: {
    meaning: 'Run the watchdog, a second small process that kills a holder that is frozen past its deadline',
    type: 'yes or no',
    example: 'no',
    origin: 'new',
  },
  fence: {
    meaning:
      'Stop this node from serving files when other nodes may have recovered without it. Turn it off only if the storage or a cluster manager fences nodes',
    type: 'yes or no',
    example: 'no',
    origin: 'new',
  },
  ca_cert: {
    meaning:
      "PEM file with the authorities that may sign a member's certificate. Without this key, the authorities of the system may",
    type: 'file',
    example: '/etc/ctdb/etcd-ca.pem',
    origin: 'python-etcd',
  },
  cert: {
    meaning:
      'PEM file with the client certificate. The file must also have the private key, unless key is set',
    type: 'file',
    example: '/etc/ctdb/etcd-client.pem',
    origin: 'python-etcd',
  },
  key: {
    meaning: 'PEM file with the private key of cert',
    type: 'file',
    example: '/etc/ctdb/etcd-client-key.pem',
    origin: 'new',
  },
  key_password_file: {
    meaning: 'File whose first line is the password of the private key',
    type: 'file',
    example: '/etc/ctdb/etcd-key-password',
    origin: 'new',
  },
  server_name: {
    meaning: "Name that each member's certificate must have, instead of the name or address of its host",
    type: 'text',
    example: 'etcd.example.com',
    origin: 'new',
  },
  insecure_skip_verify: {
    meaning: 'Do not verify the certificates of the members. Anyone on the network can then pose as etcd',
    type: 'yes or no',
    example: 'yes',
    origin: 'new',
  },
  username: {
    meaning: 'User in etcd. Also set password_file or password',
    type: 'text',
    example: 'ctdb',
    origin: 'python-etcd',
  },
  password: {
    meaning: 'Password of username. password_file is safer',
    type: 'text',
    example: 'a-long-random-text',
    origin: 'python-etcd',
  },
  password_file: {
    meaning: 'File whose first line is the password of username. The helper reads the file before each login',
    type: 'file',
    example: '/etc/ctdb/etcd-password',
    origin: 'new',
  },
  read_timeout: {
    meaning: 'Time limit of one call to a member. Only a value below the usual 1.5 s has an effect',
    type: 'number',
    unit: 's',
    example: '1',
    origin: 'python-etcd',
  },
  dial_timeout: {
    meaning: 'Time limit for opening a connection. Only a value below the limit of a call has an effect',
    type: 'number',
    unit: 's',
    example: '0.5',
    origin: 'etcd3',
  },
  expected_cluster_id: {
    meaning: 'ID of the etcd cluster. The helper refuses every other cluster',
    type: 'number',
    example: '1f4c0e6a5b3d2c98',
    origin: 'python-etcd',
  },
  accept_warnings: {
    meaning: 'Warnings that check reports as notes. A problem cannot be accepted',
    type: 'list',
    example: 'times-watchdog, warn-verify',
    origin: 'new',
  },
  version_prefix: {
    meaning: 'No effect: etcd v3 has no paths',
    type: 'text',
    example: '/v2',
    origin: 'python-etcd',
    hasNoEffect: true,
  },
  allow_redirect: {
    meaning: 'No effect: members of etcd v3 do not redirect',
    type: 'text',
    example: 'yes',
    origin: 'python-etcd',
    hasNoEffect: true,
  },
  use_proxies: {
    meaning: 'No effect: etcd v3 has no proxies of that kind',
    type: 'text',
    example: 'yes',
    origin: 'python-etcd',
    hasNoEffect: true,
  },
  per_host_pool_size: {
    meaning: 'No effect: each member has one connection',
    type: 'text',
    example: '10',
    origin: 'python-etcd',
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
