import { etcdProgram } from './etcd-cluster.ts';
import { metricsOf, sumOf } from './etcd-metrics.ts';
import { runChecked } from './processes.ts';
import { patienceMs } from './real-time.ts';
import { waitFor } from './wait.ts';

/** The sum of one of etcd's counters over all members that run, with all its labels that hold `label`. */
export async function counterOf(cluster, name, label) {
  const pageOf = (member) =>
    metricsOf(member, patienceMs(10_000)).catch((error) => {
      // A slow member has counted something, only a dead one has not.
      if (error.name === 'TimeoutError') throw error;
      return '';
    });
  const pages = await Promise.all(cluster.members.map(pageOf));
  return pages.reduce((sum, page) => sum + sumOf(page, name, label), 0);
}

/** How many logins the members have granted since they were started. */
export function loginsOf(cluster) {
  return counterOf(cluster, 'grpc_server_handled_total', 'grpc_code="OK",grpc_method="Authenticate"');
}

/** Resolves when a lease was renewed after this call; `helper` is the only holder. Rejects with its words when it has ended. */
export async function renewedOnce(cluster, helper) {
  const count = () => counterOf(cluster, 'etcd_debugging_lease_renewed_total');
  const before = await count();
  const isRenewed = async () => {
    if (helper.endOfFileAtMs !== undefined) throw new Error(`The helper has ended: ${helper.stderr}`);
    return (await count()) > before;
  };
  await waitFor('the lease is renewed', isRenewed, { withinMs: 20_000, everyMs: 100 });
}

/**
 * Makes the users `root`, whom `ROOT` is, and `samba`, whose role may use the locks, and switches logins on. The check of a
 * password can take seconds, and the login of etcdctl itself counts as a part of its dial.
 */
export async function addLogins(
  cluster,
  { password = 'sambapw', directory = '/_locks/_ctdb/', ...who } = {},
) {
  for (const command of [
    'user add root:rootpw',
    'user grant-role root root',
    'role add ctdb',
    `role grant-permission --prefix=true ctdb readwrite ${directory}`,
    `user add samba:${password}`,
    'user grant-role samba ctdb',
    'auth enable',
  ]) {
    const patience = ['--dial-timeout=60s', '--command-timeout=60s'];
    await cluster.etcdctl([...command.split(' '), ...patience], { ...who, limitMs: 60_000 });
  }
}

export const ROOT = { user: 'root:rootpw' };

/** Restarts one member after the other, each when the one before is healthy again. */
export async function restartOneByOne(cluster) {
  for (const member of cluster.members) {
    await member.stop('SIGTERM');
    member.start();
    await member.healthy();
  }
}

/** Changes a user's password, which etcdctl takes from its standard input only. */
export async function setPassword(cluster, user, password, options) {
  const command = [etcdProgram(cluster.release, 'etcdctl'), ...cluster.etcdctlArguments(options)];
  const script = 'printf "%s\\n" "$0" | ETCDCTL_API=3 "$@"';
  const change = ['user', 'passwd', '--interactive=false', user];
  await runChecked('sh', ['-c', script, password, ...command, ...change]);
}
