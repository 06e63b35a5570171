/** An etcd that was on the node before `join`. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { RunCommand } from '../../base/command.ts';
import { paste } from '../../base/diagnostic.ts';
import { SetupError, systemReason } from '../../base/errors.ts';
import { CLIENT_PORT, type Node, PEER_PORT } from '../../bundle/cluster.ts';
import { callGateway, countKeys } from '../../etcd/gateway.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { readUnit } from '../../setup/node/systemd.ts';

const DEFAULT_ETCD = { url: `http://127.0.0.1:${CLIENT_PORT}`, timeoutMs: 5_000 };

/** Why the distribution's etcd may be in use; undefined when it is standalone and empty. */
async function findUse(): Promise<string | undefined> {
  try {
    const { members } = await callGateway(DEFAULT_ETCD, '/v3/cluster/member/list', {});
    if (members?.length !== 1) return 'has peers of its own';
    if ((await countKeys(DEFAULT_ETCD, 'serializable')) > 0) return 'has data';
  } catch {
    return `may have data: it cannot be read at ${DEFAULT_ETCD.url}`;
  }
  // API v2 is off by default, and cannot show that it is empty: it hides names with "_", such as the Python helper's.
  return callGateway(DEFAULT_ETCD, '/v2/keys/').then(
    () => 'may have data in API v2',
    () => undefined,
  );
}

/** Plans to turn off the empty standalone etcd that Debian starts on installation, and refuses any other. */
export async function planOtherEtcd(plan: Plan, { address }: Node, run: RunCommand): Promise<void> {
  const { isRunning, isEnabled } = await readUnit(run, 'etcd');
  if (isRunning || isEnabled) {
    const use = await findUse();
    const remedy = [
      'keep the lock in that etcd without join; or, if nothing needs it, run',
      paste('systemctl disable --now etcd'),
    ];
    if (use !== undefined)
      throw new SetupError('join-other-etcd', `etcd.service on this node ${use}`, remedy);
    plan.addCommand('systemctl', 'disable', '--now', 'etcd');
  }
  for (const port of [CLIENT_PORT, PEER_PORT]) {
    const server = createServer((socket) => socket.destroy()).listen(port, address);
    await once(server, 'listening').catch((error: unknown) => {
      const message = `cannot listen on port ${port} of ${address} (${systemReason(error).code})`;
      throw new SetupError('join-port', message, ['to see what uses the port, run', paste('ss -ltnp')]);
    });
    server.close();
  }
}
