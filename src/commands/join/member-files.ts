/** The texts of the member's unit and settings. */
import { clusterIdText } from '../../base/ids.ts';
import { clientUrl, MEMBER_CN, peerUrl } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { FILES, HEADER, SERVICE, STATE_DIRECTORY } from '../../setup/layout.ts';
import type { Bootstrap } from './membership.ts';

/** The name says whose data it is, so a member never starts on that of another node or cluster. */
export const dataDirectoryOf = ({ cluster, node }: Bundle): string =>
  `${STATE_DIRECTORY}/${clusterIdText(cluster.id)}-${node.address}`;

export const unitText = (program: string): string => `${HEADER}
[Unit]
Description=etcd member for the CTDB cluster lock
Documentation=man:ctdb_etcd_lock(8)
Wants=network-online.target
After=network-online.target time-sync.target
StartLimitIntervalSec=0

[Service]
# With Type=notify, the boot would wait for a quorum.
Type=simple
User=${SERVICE}
EnvironmentFile=${FILES.settings}
EnvironmentFile=-${FILES.bootstrap}
EnvironmentFile=-${FILES.localSettings}
ExecStart=${program}
# etcd exits if the address of the node is not there yet.
Restart=always
RestartSec=2
StateDirectory=${SERVICE}
StateDirectoryMode=0700
LimitNOFILE=65536
NoNewPrivileges=yes
ProtectSystem=strict

[Install]
WantedBy=multi-user.target
`;

export const settingsText = (bundle: Bundle): string => `${HEADER}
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
`;

export const bootstrapText = ({ cluster }: Bundle, { state, peers }: Bootstrap): string => `${HEADER}
# etcd uses these only while it has no data.
ETCD_INITIAL_CLUSTER=${peers.join(',')}
ETCD_INITIAL_CLUSTER_STATE=${state}
ETCD_INITIAL_CLUSTER_TOKEN=${cluster.token}
`;
