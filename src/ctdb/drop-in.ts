/**
 * The files that make systemd move the lead away before CTDB stops, by their paths below /etc/systemd/system. They are those of
 * packaging/systemd, for nodes that have only the binary.
 */
export const DROP_IN_FILES = {
  'ctdb.service.d/handover.conf': `# Moves the lead to another node before CTDB stops. See ctdb_etcd_lock(8).
[Unit]
Wants=ctdb-etcd-handover.service
# A local etcd member starts before CTDB and stops after it.
After=ctdb-etcd.service etcd.service
`,
  'ctdb-etcd-handover.service': `[Unit]
Description=Handover of the CTDB leader role before CTDB stops
Documentation=man:ctdb_etcd_lock(8)
PartOf=ctdb.service
# Units stop in reverse order, so in a reboot these keep serving until the handover is over.
# ctdb.service cannot have this order itself: it stops them, and would wait for its own stop.
After=ctdb.service smbd.service smb.service winbind.service nfs-server.service nfs-ganesha.service remote-fs.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=-/usr/bin/timeout --kill-after=4 25 /usr/libexec/ctdb/ctdb_etcd_lock handover --before-stop
`,
} as const;
