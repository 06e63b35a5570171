import { parseLockString } from '../../src/ctdb/files/lock-string.ts';
import { configWith } from './transport.ts';

export const HELPER = '/usr/libexec/ctdb/ctdb_etcd_lock';
export const LOCK_STRING = `!${HELPER} --directory /_locks/_ctdb/FILES --cluster-id abc`;

/** Puts a lock string into ctdb.conf, and into the running ctdbd. */
export function setLockString({ ctdb }, lock, text = `[cluster]\ncluster lock = ${lock}\n`) {
  Object.assign(ctdb.conf, { lock, text });
  Object.assign(ctdb, { lockString: parseLockString(lock), daemon: { state: 'running', lock } });
}

/** What `gatherFacts` finds on node fs1 of a healthy cluster with three members, whose lock fs2 holds. */
export function healthyFacts() {
  const wallNowMs = Date.now();
  const directory = '/_locks/_ctdb/FILES/';
  const ids = ['1', '2', '3'];
  const probes = ids.map((id) => {
    const header = { clusterId: String(0xabc), memberId: id, revision: 7n };
    return {
      endpoint: `etcd${id}:2379`,
      address: { host: `etcd${id}`, port: 2379, secure: false },
      resolved: [`127.0.0.${id}`],
      token: { ttlMs: undefined },
      authenticationMs: 70,
      roundTripMs: 1,
      version: '3.6.18',
      header,
      alarms: [],
      status: { header, leaderId: '1', dbSizeBytes: 2 ** 20, dbQuotaBytes: 2 ** 31, isLearner: false },
    };
  });
  const endpoints = probes.map(({ endpoint }) => endpoint);
  const each = (fact) => endpoints.map((endpoint) => ({ endpoint, ...fact }));
  const since = new Date(wallNowMs - 60_000).toISOString();
  const holder = {
    key: `${directory}a`,
    leaseId: '10',
    createRevision: 7n,
    modRevision: 7n,
    lease: { remainingMs: 8_000, grantedTtlMs: 9_000 },
    record: { host: 'fs2', process: { pid: 4711 }, since, version: '1.2.0', ttlMs: 9_000, refreshMs: 2_000 },
  };
  const facts = {
    hostName: 'fs1',
    wallNowMs,
    config: configWith({
      file: '/etc/ctdb/etcd',
      ttlMs: 9_000,
      refreshMs: 2_000,
      watchdog: true,
      useOtherMembers: true,
      login: { username: 'samba' },
      given: {},
      acceptWarnings: [],
    }),
    name: 'FILES',
    directory,
    endpoints,
    probes,
    unreachable: [],
    memberLists: each({
      members: ids.map((id) => ({ id, name: `etcd${id}`, clientUrls: [`http://etcd${id}:2379`] })),
    }),
    alarms: [],
    revisions: each({ revision: 7n }),
    view: { directory, clusterId: String(0xabc), revision: 7n, contenders: [holder] },
    dryRun: {
      isPermitted: true,
      leaseLookups: each({ isKnown: true }),
      shortestLeases: each({ ttlMs: 2_000 }),
      renewalsMs: [20],
    },
    sharing: 'yes',
    ctdb: {
      conf: { path: '/etc/ctdb/ctdb.conf', option: 'cluster lock', leaderTimeoutS: 5 },
      program: 'self',
    },
  };
  setLockString(facts, LOCK_STRING);
  return facts;
}
