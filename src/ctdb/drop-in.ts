/** The drop-in for ctdb.service that moves the lead away before CTDB stops. */
export const DROP_IN = {
  /** Where the packages have it. systemd does not look there. */
  shippedPath: '/usr/share/ctdb-etcd-lock/handover.conf',
  /** A copy or a symbolic link here enables it. */
  enabledPath: '/etc/systemd/system/ctdb.service.d/handover.conf',
  /** The same as packaging/systemd/handover.conf, for nodes that have only the binary. */
  text: `# Drop-in for ctdb.service: moves the lead to another node before CTDB stops.
# See ctdb_etcd_lock(8).

[Unit]
# A local etcd member starts before CTDB and stops after it.
After=ctdb-etcd.service etcd.service

[Service]
# A drop-in can only append to ExecStop, so this clears it and repeats CTDB's own command.
# With "-", CTDB stops even if the handover fails.
ExecStop=
ExecStop=-/usr/bin/timeout --kill-after=4 25 /usr/libexec/ctdb/ctdb_etcd_lock handover --before-stop
ExecStop=/usr/bin/ctdb shutdown
`,
} as const;
