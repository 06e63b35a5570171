/** Settings of the helper and of CTDB that only work together. All times are in seconds, as in the files. */
export interface Profile {
  /** Keys of /etc/ctdb/etcd. */
  readonly config: Readonly<Record<'lock_ttl' | 'refresh', number>>;
  /** `leader timeout` in the section [cluster] of ctdb.conf. */
  readonly leaderTimeoutS: number;
  /** Lines of ctdb.tunables. */
  readonly tunables: Readonly<
    Record<'KeepaliveInterval' | 'KeepaliveLimit' | 'RecoveryDropAllIPs' | 'RerecoveryTimeout', number>
  >;
}

// With CTDB's 120 s, every node drops its public addresses two minutes into an outage of etcd. The fence stops a node that
// is cut off much sooner, so this can be a day.
const DROP_ALL_IPS_S = 86_400;

// After a recovery, CTDB puts the next one off for this long. With its default of 10 s, a second fault would wait longer.
const RERECOVERY_S = 2;

export const PROFILES = {
  /** The defaults of the helper and of CTDB, except for RecoveryDropAllIPs and RerecoveryTimeout. */
  default: {
    config: { lock_ttl: 9, refresh: 2 },
    leaderTimeoutS: 5,
    tunables: {
      KeepaliveInterval: 5,
      KeepaliveLimit: 5,
      RecoveryDropAllIPs: DROP_ALL_IPS_S,
      RerecoveryTimeout: RERECOVERY_S,
    },
  },
  /** The election starts after CTDB has given the lost node up and its lease has expired, so the first one succeeds. */
  fast: {
    config: { lock_ttl: 6, refresh: 1 },
    leaderTimeoutS: 8,
    tunables: {
      KeepaliveInterval: 1,
      KeepaliveLimit: 6,
      RecoveryDropAllIPs: DROP_ALL_IPS_S,
      RerecoveryTimeout: RERECOVERY_S,
    },
  },
} as const satisfies Record<string, Profile>;

export type ProfileName = keyof typeof PROFILES;
