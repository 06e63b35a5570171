/** The texts of the member's unit and settings. */
import { clusterIdText } from '../../base/ids.ts';
import { clientUrl, type Cluster, MEMBER_CN, membersOf, peerUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { FILES, HEADER, SERVICE, STATE_DIRECTORY } from '../node/layout.ts';

export interface EtcdProgram {
  readonly path: string;
  /** The 5 of 3.5.16. */
  readonly minor: number;
}

/** A node in its cluster. */
export type Place = Pick<Bundle, 'cluster' | 'node'>;

/** etcd's --initial-cluster-state and --initial-cluster. */
export interface Bootstrap {
  readonly state: 'new' | 'existing';
  readonly peers: readonly string[];
}

/** What the data directories of all members begin with. The member's address follows. */
export const dataPrefixOf = ({ id }: Cluster): string => `${STATE_DIRECTORY}/${clusterIdText(id)}-`;

/** The name says whose data it is, so a member never starts on that of another node or cluster. */
export const dataDirectoryOf = ({ cluster, node }: Place): string => dataPrefixOf(cluster) + node.address;

/** One text for every systemd, so that an upgrade of the system brings the filter into force without a `join`. */
const LOG_SETTINGS = `# Otherwise the name is setpriv. etcd 3.4 itself gives this one to most of its lines.
SyslogIdentifier=etcd
# From etcd 3.5 on, the raft leader logs each message that it drops for a machine that is off: more than ten a second.
# systemd before 253 says that it does not know this key, and ignores it.
LogFilterPatterns=~sending buffer is full.*"remote-peer-active":false
`;

export const unitText = (program: EtcdProgram, logSettings = LOG_SETTINGS): string => `${HEADER}
[Unit]
Description=etcd member for the CTDB cluster lock
Documentation=man:ctdb_etcd_lock(8)
Wants=network-online.target
After=network-online.target time-sync.target
RequiresMountsFor=${STATE_DIRECTORY}
StartLimitIntervalSec=0

[Service]
# With Type=notify, the boot would wait for a quorum.
Type=simple
EnvironmentFile=${FILES.settings}
EnvironmentFile=-${FILES.bootstrap}
EnvironmentFile=-${FILES.localSettings}
# With User=, systemd would ask every name service for the user's groups. winbindd waits for CTDB, and CTDB for this member.
Environment=_NO_WINBINDD=1
ExecStartPre=+install -d -m 700 ${STATE_DIRECTORY}
ExecStartPre=+chown -R ${SERVICE}:${SERVICE} ${STATE_DIRECTORY}/
# The number of the group can have changed since join. A read-only /etc must not prevent the start.
ExecStartPre=-+chgrp ${SERVICE} ${FILES.member}
ExecStart=setpriv --reuid=${SERVICE} --regid=${SERVICE} --clear-groups ${program.path}
# etcd exits if the address of the node is not there yet.
Restart=always
RestartSec=2
# A raft leader with etcd 3.4 does not exit while it waits on a connection from a public address that CTDB has removed.
TimeoutStopSec=10
LimitNOFILE=65536
NoNewPrivileges=yes
ProtectSystem=strict
# The directory is missing until the first ExecStartPre has run.
ReadWritePaths=-${STATE_DIRECTORY}
${logSettings}
[Install]
WantedBy=multi-user.target
`;

/** The etcd that a unit runs. An old set-up has no setpriv before it. */
export const programIn = (unit: Buffer | undefined): string | undefined =>
  /^ExecStart=(?:setpriv .*--clear-groups )?(.+)$/m.exec(unit?.toString() ?? '')?.[1];

export const ANY_SOURCE = 'PEER_SKIP_CLIENT_SAN_VERIFICATION';

// etcd 3.6 has both names, and 3.7 only the short one.
const anySourceText = ({ minor }: EtcdProgram): string =>
  `# Linux can send from a public address of CTDB: with IPv6 as a rule, and with IPv4 if its prefix is longer than the LAN's.
# So a peer is known by its certificate alone, and not by its source address.
ETCD_${minor < 6 ? 'EXPERIMENTAL_' : ''}${ANY_SOURCE}=true
`;

export const settingsText = (bundle: Place, program: EtcdProgram): string => `${HEADER}
# Put your own settings into ${FILES.localSettings}.
ETCD_NAME=${bundle.node.name}
ETCD_DATA_DIR=${dataDirectoryOf(bundle)}
ETCD_LISTEN_CLIENT_URLS=${clientUrl(bundle.node)}
ETCD_ADVERTISE_CLIENT_URLS=${clientUrl(bundle.node)}
ETCD_LISTEN_PEER_URLS=${peerUrl(bundle.node)}
ETCD_INITIAL_ADVERTISE_PEER_URLS=${peerUrl(bundle.node)}
ETCD_CERT_FILE=${FILES.member}
ETCD_KEY_FILE=${FILES.member}
ETCD_TRUSTED_CA_FILE=${FILES.ca}
ETCD_CLIENT_CERT_AUTH=true
ETCD_PEER_CERT_FILE=${FILES.member}
ETCD_PEER_KEY_FILE=${FILES.member}
ETCD_PEER_TRUSTED_CA_FILE=${FILES.ca}
ETCD_PEER_CLIENT_CERT_AUTH=true
ETCD_PEER_CERT_ALLOWED_CN=${MEMBER_CN}
ETCD_AUTO_COMPACTION_RETENTION=1h
# A member that comes back does not force an election. This is the default from etcd 3.5 on.
ETCD_PRE_VOTE=true
# etcd would send its peer traffic to a proxy from systemd's default environment.
NO_PROXY=*
${anySourceText(program)}`;

export const bootstrapText = ({ cluster }: Place, { state, peers }: Bootstrap): string => `${HEADER}
# etcd uses these only while it has no data.
ETCD_INITIAL_CLUSTER=${peers.join(',')}
ETCD_INITIAL_CLUSTER_STATE=${state}
ETCD_INITIAL_CLUSTER_TOKEN=${cluster.token}
`;

/**
 * For a member that has started once. Members that lose their data would otherwise begin a second history under the old
 * cluster ID, or come back without the memory of their votes. With no peer to ask, etcd exits instead.
 */
export const closedBootstrapText = (bundle: Place): string =>
  `${bootstrapText(bundle, { state: 'existing', peers: [`${bundle.node.name}=${peerUrl(bundle.node)}`] })}\
# The member has run, so it does not start without its data. To bring it back: ctdb_etcd_lock join --replace
`;

export const etcdctlText = (cluster: Cluster): string => `${HEADER}
# A site that has used API v2 can have this in its profile. etcdctl 3.6 warns of any value.
unset ETCDCTL_API
export ETCDCTL_ENDPOINTS='${membersOf(cluster).map(clientUrl).join(',')}'
export ETCDCTL_CACERT=${FILES.ca} ETCDCTL_CERT=${FILES.client} ETCDCTL_KEY=${FILES.client}
# etcdctl would use the proxy of this shell. It reads no_proxy only if NO_PROXY is empty.
export NO_PROXY="${membersOf(cluster)
  .map(({ address }) => address)
  .join(',')},\${NO_PROXY:-\${no_proxy-}}"
`;
