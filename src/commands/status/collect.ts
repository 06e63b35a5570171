/** `status --openmetrics`: collects what `metrics.ts` formats. */
import { DiagnosticError, EtcdError } from '../../base/errors.ts';
import { certificatesOf } from '../../inspect/tls/expiry.ts';
import { catchEtcdError } from '../../inspect/call.ts';
import { memberCertificates, probeEndpoint } from '../../inspect/endpoint.ts';
import type { Args } from '../../cli/table.ts';
import type { CommandContext, CommandStatus } from '../context.ts';
import { findFence, findFenceReport } from '../../inspect/fence.ts';
import { ctdbLeader } from '../../ctdb/tool/leader.ts';
import { metricsText, type Observation } from './metrics.ts';
import { type LockView, withPnn } from '../../inspect/lock-view.ts';
import { otherClusterIn } from '../../inspect/one-cluster.ts';
import { fail, lockOf, readLock, statusOf } from './lock.ts';

/**
 * Prints the metrics of the lock, in every case, so that the file is always complete. Asks each member once, and only
 * reads.
 */
export async function statusAsMetrics(args: Args<'status'>, context: CommandContext): Promise<CommandStatus> {
  const { clock, host, out, run, version } = context;
  const startedAtMs = clock.now();
  const write = (seen: Omit<Observation, 'version' | 'tookMs'>): void => {
    out.write(metricsText({ ...seen, version, tookMs: clock.now() - startedAtMs }));
  };
  let lock: Awaited<ReturnType<typeof lockOf>>;
  try {
    lock = await lockOf(args, context);
  } catch (error) {
    if (error instanceof DiagnosticError) write({});
    throw error;
  }
  const { config, directory, members, each } = lock;
  try {
    // Not at the same time: a call that gets no answer in time closes its connection, and with it the other calls there.
    const read = await readLock(lock, context).then(
      (found) => withPnn(found, host.hostName, run),
      catchEtcdError,
    );
    const [leader, fence, report, probed] = await Promise.all([
      ctdbLeader(run),
      findFence(run),
      findFenceReport(run),
      Promise.all(
        each.map(async (member) => {
          const probe = await probeEndpoint(member, lock, clock);
          return { endpoint: member.endpoint, probe, sent: await memberCertificates(member, probe) };
        }),
      ),
    ]);
    const seen = {
      lock: directory.slice(0, -1),
      certificates: [...(await certificatesOf(config.tls)), ...probed.flatMap(({ sent }) => sent)],
      ...(lock.runsCtdb && { leader }),
      fence,
      report,
      isFenceEnabled: config.fence,
      members: probed.map(
        ({ endpoint, probe }) => [endpoint, probe instanceof EtcdError ? undefined : probe] as const,
      ),
    };
    const view = otherClusterIn(probed.map(({ probe }) => probe)) ?? read;
    if (view instanceof EtcdError) {
      write(seen);
      return fail(view, context);
    }
    write({ ...seen, view, isHeldHere: isHeldHere(view, context) });
    return statusOf(view);
  } finally {
    members.close();
  }
}

/**
 * True when the holder runs under this kernel and this host name. Both are compared because a container has the kernel
 * of its host and a host name of its own.
 */
function isHeldHere({ contenders: [holder] }: LockView, { host }: CommandContext): boolean {
  const record = holder?.record;
  if (record == null || record.host !== host.hostName) return false;
  return host.self.bootId === '' || record.process.bootId === host.self.bootId;
}
