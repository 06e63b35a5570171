/** The files with which the helper and etcdctl reach the members. */
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import type { Bundle } from '../../bundle/format.ts';
import { parseLockString } from '../../ctdb/files/lock-string.ts';
import { commonFilesOf } from '../../setup/drift/node-files.ts';
import type { Journal } from '../../setup/journal/journal.ts';
import { readRunningLock } from '../../setup/node/ask-ctdb.ts';
import { FILES } from '../../setup/node/layout.ts';
import { unhurried } from '../../setup/node/must-run.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { clientKeyWriter, planFiles } from './files.ts';
import { planRepairs } from './repairs.ts';

/** Keys for another etcd may be those of the running lock, whose helper reads them anew for each connection. */
export async function planKeys(
  plan: Plan,
  journal: Journal,
  bundle: Bundle,
  isPreparing: boolean,
  run: RunCommand,
): Promise<void> {
  const { ca, cluster, node } = bundle;
  const [oldCa, oldClient] = [await plan.read(FILES.ca), await plan.read(FILES.client)];
  const isForeign = oldCa === undefined ? oldClient !== undefined : !oldCa.includes(ca);
  // Without a member, nothing needs the new keys before the downtime.
  if (isForeign && isPreparing && !node.runsEtcd) return;
  // Otherwise the plan for CTDB's files refuses every other lock.
  if (isForeign && (isPreparing || !node.runsCtdb)) await refuseRunningHelper(run);
  const write = clientKeyWriter(bundle, oldClient, unhurried(run));
  await planFiles(plan, journal, commonFilesOf(cluster), bundle, write);
  // With a member, they come after its key.
  if (!node.runsEtcd) await planRepairs(plan, journal, undefined, unhurried(run));
}

async function refuseRunningHelper(run: RunCommand): Promise<void> {
  const running = await readRunningLock(run);
  if (running === 'down' || (running.lock !== undefined && parseLockString(running.lock).kind !== 'helper'))
    return;
  throw new SetupError(
    'join-running',
    `the member needs its own ${FILES.ca}, and CTDB may be using the keys there for another etcd`,
    'use the bundle of that etcd; to change to this one, stop CTDB on all nodes first',
  );
}
