/** The wiring of the fence process: connects `ctdb/fence.ts` to the real clock, CTDB and etcd. Nothing is decided here. */
import { hostname } from 'node:os';
import type { Log } from './base/log.ts';
import { Members } from './cluster/members.ts';
import type { Config } from './config/config.ts';
import { timingOf } from './config/timing.ts';
import { FenceWatch } from './ctdb/fence.ts';
import type { FenceOrder } from './ctdb/fence-launcher.ts';
import { makeMembers } from './etcd/make-members.ts';
import { withEndpoints } from './etcd/srv.ts';
import { guardOf } from './helper.ts';
import { type LockSource, watchHolder } from './lock/holder-watch.ts';
import { makeRealClock, uptimeReader } from './process/real-clock.ts';
import { inspectProcfs } from './process/procfs.ts';
import { makeRunCommand } from './process/run-command.ts';
import { findLockName } from './config/lock-name.ts';
import { lockDirectory } from './lock/lock-key.ts';

/** @param loadConfig may fail: the file can be on storage that the partition has taken away */
export async function runFence(
  order: FenceOrder,
  loadConfig: () => Promise<Config>,
  log: Log,
): Promise<void> {
  const clock = makeRealClock(undefined, uptimeReader(inspectProcfs(process.pid)));
  const run = makeRunCommand(process.env);
  const connect = async (): Promise<LockSource> => {
    const config = await withEndpoints(await loadConfig());
    const directory =
      order.directory ?? lockDirectory(config.lockPrefix, config.locksDir, await findLockName(config, run));
    // The helper has logged the warnings.
    const all = makeMembers(config, { onWarning: () => undefined }).map(guardOf(config));
    return {
      directory,
      members: new Members(all, clock, timingOf(config), undefined, config.useOtherMembers),
    };
  };
  const formerHolder = order.holderPid === undefined ? undefined : { host: hostname(), pid: order.holderPid };
  const watch = new FenceWatch({ run, clock, log, formerHolder });
  // A machine that needed seconds to start this process needs as long to connect. A former holder has no time to spare.
  const firstTimeoutMs = Math.max(order.etcdTimeoutMs, formerHolder ? 0 : 4 * process.uptime() * 1_000);
  const ended = new AbortController();
  void watchHolder(connect, { clock, firstTimeoutMs, signal: ended.signal }, (view) => {
    watch.update(view);
  });
  await watch.run();
  ended.abort('unwanted');
}
