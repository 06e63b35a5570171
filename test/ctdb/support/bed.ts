import { PROFILES } from '../../../src/ctdb/profiles.ts';
import { EtcdCluster } from '../../support/etcd-cluster.ts';
import { DEFAULT_RELEASE, releaseThatTakes } from '../../support/etcd-programs.ts';
import { Clients } from './clients.ts';
import { CtdbCluster } from './cluster.ts';
import { ETCD_ADDRESSES, makeHub } from './hub.ts';

/** `npm run test:ctdb -- --short`: the round of fence.test.ts that `.ci/run` plays. */
export const SHORT = process.env['CTDB_TESTS'] === 'short';

/** The options of a cluster with that timing profile. */
export function optionsOf(profile) {
  if (!Object.hasOwn(PROFILES, profile))
    throw new Error(`No profile is called ${profile}: ${Object.keys(PROFILES).join(', ')}`);
  const { config: settings, tunables, leaderTimeoutS } = structuredClone(PROFILES[profile]);
  return { settings, tunables, leaderTimeoutS };
}

/** Three members of etcd on the hub, which every node reaches; `DEFAULT_RELEASE` unless said otherwise. */
export async function startEtcd(args = [], release = DEFAULT_RELEASE, tls = undefined) {
  await makeHub();
  return EtcdCluster.start({
    release,
    members: 3,
    address: (index) => ETCD_ADDRESSES[index % ETCD_ADDRESSES.length] ?? '',
    args,
    tls,
  });
}

/** The same with the API v2 of the predecessor, which etcd has up to 3.5. */
export function startEtcdWithV2() {
  return startEtcd(['--enable-v2'], releaseThatTakes('--enable-v2'));
}

/** An etcd cluster and a CTDB cluster that keeps its lock in it, or in a file; with `files`, clients of Samba as well. */
export class Bed {
  etcd;
  ctdb;
  clients;

  constructor(etcd, ctdb, clients) {
    this.etcd = etcd;
    this.ctdb = ctdb;
    this.clients = clients;
  }

  /** Resolves when all nodes are OK, and all clients write. `clients: false` leaves smbd without them. It stops the `etcd` that it gets. */
  static async make(options = {}) {
    const starts = { python: startEtcdWithV2, fcntl: () => undefined };
    const etcd =
      options.etcd ?? (await (starts[options.lock] ?? (() => startEtcd([], options.etcdRelease)))());
    let ctdb;
    try {
      ctdb = await CtdbCluster.start({ ...options, etcd });
      return new Bed(etcd, ctdb, (options.clients ?? options.files) ? await Clients.start(ctdb) : undefined);
    } catch (error) {
      await ctdb?.stop();
      await etcd?.stop();
      throw error;
    }
  }

  async [Symbol.asyncDispose]() {
    await this.ctdb.stop();
    await this.etcd?.stop();
  }
}
