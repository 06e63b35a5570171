import { nearestAmong, plain } from '../base/nearest.ts';
import { type KeyName, KEYS } from './keys.ts';

/** Names that other programs, or administrators from memory, use for these keys. */
const SYNONYMS: Partial<Readonly<Record<KeyName, string>>> = {
  hosts:
    'endpoint endpoints server servers member members node nodes peer peers address addresses url urls client_url ' +
    'client_urls listen_client_urls advertise_client_urls initial_cluster cluster etcd host_list hostname hostnames',
  port: 'ports client_port',
  srv_domain: 'srv domain discovery discovery_srv dns_srv dns_domain srv_record',
  netbios_name: 'name names netbios nb_name lock lock_name cluster_name ctdb_name lock_key',
  lock_prefix: 'prefix key_prefix root lock_root namespace lock_path path',
  locks_dir: 'dir directory locks lock_dir lock_directory locks_directory',
  expected_cluster_id: 'cluster_id id expected_id',
  lock_ttl: 'ttl lease_ttl session_ttl',
  refresh: 'lock_refresh',
  read_timeout: 'timeout request_timeout command_timeout',
  fence: 'fencing self_fencing',
  username: 'user login',
  password: 'pass passwd',
  ca_cert: 'ca cafile trusted_ca_file',
  cert: 'certfile client_cert certificate',
  key: 'keyfile client_key private_key',
};

/** Parts of a longer word that show which key is meant, such as `serverlist` in `etcd_server_list`. */
const TELLING: readonly (readonly [RegExp, KeyName])[] = [
  [/netbios/, 'netbios_name'],
  [/srv|domain/, 'srv_domain'],
  [/endpoint|(host|server|member|node|peer|url|addresse?)(s|list)/, 'hosts'],
  [/clusterid/, 'expected_cluster_id'],
  [/prefix/, 'lock_prefix'],
  [/locksdir|lockdir/, 'locks_dir'],
];

// In letters. In a shorter word, one wrong letter matches too many other words.
const SHORTEST_MISSPELLED = 6;

function makeIndex() {
  const names = Object.keys(KEYS) as KeyName[];
  const keyOf = new Map(names.map((name) => [plain(name), name]));
  const known = [...keyOf.keys()];
  for (const name of names)
    for (const synonym of SYNONYMS[name]?.split(' ') ?? []) keyOf.set(plain(synonym), name);
  const long = [...keyOf.keys()].filter((one) => one.length >= SHORTEST_MISSPELLED);
  return { keyOf, nearest: nearestAmong([...new Set([...known, ...long])]) };
}

// Made for the first unknown key. Most files have none.
let index: ReturnType<typeof makeIndex> | undefined;

/** The known key that an unknown one was most likely meant to be; undefined when none is near. */
export function meantKey(word: string): KeyName | undefined {
  const { keyOf, nearest } = (index ??= makeIndex());
  const wanted = plain(word);
  const exact = keyOf.get(wanted) ?? keyOf.get(wanted.replace(/^(etcd|ctdb)(?=.)/, ''));
  if (exact !== undefined) return exact;
  const near = nearest(wanted);
  return near === undefined ? TELLING.find(([part]) => part.test(wanted))?.[1] : keyOf.get(near);
}
