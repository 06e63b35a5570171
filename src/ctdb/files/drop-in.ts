/**
 * The drop-in for CTDB's service, by its path below /etc/systemd/system. It is that of packaging/systemd, for nodes that have
 * only the binary. It keeps its name, so that it replaces the one of an earlier release, which ran `handover`.
 */
export const DROP_IN_FILES = {
  'ctdb.service.d/handover.conf': `# See ctdb_etcd_lock(8).
[Unit]
# A local etcd member starts before CTDB and stops after it.
After=ctdb-etcd.service etcd.service

[Service]
# Frees the lock of a holder that was killed together with CTDB. The other nodes would wait for its lease.
ExecStopPost=-/bin/sh -c '[ "$$SERVICE_RESULT" = success ] || exec timeout --kill-after=1 3 /usr/libexec/ctdb/ctdb_etcd_lock release --dead'
`,
} as const;
