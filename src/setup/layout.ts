/** Where `join` puts the member and the certificates. None of these names is one of a distribution's etcd. */
import { paste } from '../base/diagnostic.ts';

export const SERVICE = 'ctdb-etcd';
export const MEMBER_LOG = paste(`journalctl -u ${SERVICE}`);
export const RESTART_MEMBER = [
  'while all other members are healthy, run',
  paste(`systemctl restart ${SERVICE}`),
];
/** Stands in for a remedy that stops the member, while another fault could keep it from coming back. */
export const NO_RESTART_YET = 'before you restart the member, fix the other warnings, and run check';
export const SYSTEMD_DIRECTORY = '/etc/systemd/system';
export const STATE_DIRECTORY = `/var/lib/${SERVICE}`;

export const FILES = {
  /** The cluster as of the last complete `join`. */
  installed: `/etc/${SERVICE}/cluster.json`,
  /** What `join` has changed in CTDB's files. */
  journal: `/etc/${SERVICE}/journal.json`,
  ca: `/etc/${SERVICE}/ca.pem`,
  client: `/etc/${SERVICE}/client.pem`,
  member: `/etc/${SERVICE}/member.pem`,
  settings: `/etc/${SERVICE}/etcd.env`,
  bootstrap: `/etc/${SERVICE}/bootstrap.env`,
  localSettings: `/etc/${SERVICE}/local.env`,
  etcdctl: `/etc/${SERVICE}/etcdctl.sh`,
  unit: `${SYSTEMD_DIRECTORY}/${SERVICE}.service`,
} as const;

export const ADDRESS_DROP_IN = 'ctdb.service.d/wait-for-address.conf';
export const HANDOVER_UNIT = 'ctdb-etcd-handover';

/** The first line of a file that belongs to `join` as a whole. */
export const HEADER = '# Written by ctdb_etcd_lock join, which overwrites changes.';
