/** Where the endpoints lead to several clusters, the helper refuses the lock, and what one of them shows says nothing. */
import type { Clock } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import { ClusterGuard } from '../cluster/cluster-guard.ts';
import type { CallOptions, Header } from '../cluster/member.ts';
import { catchEtcdError, withTimeout } from './call.ts';
import type { Probe } from './endpoint.ts';
import type { Lock } from './lock.ts';

// A silent member delays the command by this long. One that works answers within 0.1 s, also with a password.
const ANSWER_MS = 1_000;

/** The helper's own error for answers of more than one cluster. An endpoint that has failed counts for none. */
export function otherClusterIn(
  answers: readonly (Pick<Probe, 'endpoint' | 'header'> | EtcdError)[],
): EtcdError | undefined {
  const guard = new ClusterGuard(undefined);
  try {
    for (const answer of answers)
      if (!(answer instanceof EtcdError) && answer.header) guard.checkCluster(answer.endpoint, answer.header);
    return undefined;
  } catch (error) {
    return catchEtcdError(error);
  }
}

/**
 * Asks each endpoint. No other call may be open meanwhile: one that times out closes its connection.
 * @throws {EtcdError} when they lead to more than one cluster
 */
export async function requireOneCluster({ config, directory, each }: Lock, clock: Clock): Promise<void> {
  // With an expected ID, each call refuses the answer of another cluster.
  if (config.expectedClusterId !== undefined || each.length === 1) return;
  const answers = each.map(async (member) => {
    // With authentication, etcd 3.4 shows its status to anybody, and 3.5.30 only to its administrators.
    const ask = (call: CallOptions): Promise<{ readonly header: Header }> =>
      member.status(call).catch(() => member.readDirectory(directory, call));
    const answer = await withTimeout(clock, ask, ANSWER_MS).catch(catchEtcdError);
    return answer instanceof EtcdError ? answer : { endpoint: member.endpoint, header: answer.header };
  });
  const other = otherClusterIn(await Promise.all(answers));
  if (other !== undefined) throw other;
}
