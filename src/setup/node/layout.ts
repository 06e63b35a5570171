/** Where `join` puts the member and the certificates. None of these names is one of a distribution's etcd. */
import { paste } from '../../base/diagnostic.ts';

export const SERVICE = 'ctdb-etcd';
export const MEMBER_LOG = paste(`journalctl -u ${SERVICE}`);
export const SYSTEMD_DIRECTORY = '/etc/systemd/system';
export const KEY_DIRECTORY = `/etc/${SERVICE}`;
export const STATE_DIRECTORY = `/var/lib/${SERVICE}`;

export const FILES = {
  /** The cluster as of the last complete `join`. */
  installed: `${KEY_DIRECTORY}/cluster.json`,
  /** What `join` has changed in CTDB's files. */
  journal: `${KEY_DIRECTORY}/journal.json`,
  ca: `${KEY_DIRECTORY}/ca.pem`,
  client: `${KEY_DIRECTORY}/client.pem`,
  member: `${KEY_DIRECTORY}/member.pem`,
  settings: `${KEY_DIRECTORY}/etcd.env`,
  bootstrap: `${KEY_DIRECTORY}/bootstrap.env`,
  localSettings: `${KEY_DIRECTORY}/local.env`,
  etcdctl: `${KEY_DIRECTORY}/etcdctl.sh`,
  unit: `${SYSTEMD_DIRECTORY}/${SERVICE}.service`,
} as const;

export const ADDRESS_DROP_IN = 'ctdb.service.d/wait-for-address.conf';
export const HANDOVER_UNIT = 'ctdb-etcd-handover';

/** The first line of a file that belongs to `join` as a whole. */
export const HEADER = '# Written by ctdb_etcd_lock join, which overwrites changes.';
