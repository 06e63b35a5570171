/**
 * The raft leader goes on writing to a silent member until the socket's buffer is full, and that write then blocks for 10 s.
 * A removal waits for it, and nobody leads meanwhile (etcd, `Transport.removePeer`), which costs the lock.
 * When that happens depends on the load and the MTU, from half a minute to several. So the raft leader is asked.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { paste } from '../../base/diagnostic.ts';
import { errorText, SetupError } from '../../base/errors.ts';
import { PROGRAM } from '../../cli/table.ts';
import { callGateway, type Gateway, type GatewayMember } from '../../etcd/gateway.ts';
import { httpRequest } from '../../etcd/http.ts';
import type { Plan } from '../../setup/plan.ts';
import type { CommandContext } from '../context.ts';
import { memberText, type View } from './live-cluster.ts';

// Twice as long as the write blocks.
const WAIT_TIMEOUT_MS = 20_000;
// Two of raft's heartbeats.
const POLL_MS = 200;
// Heartbeats make 500 bytes a second. A second stream counts into the same number, with 30 bytes every 1.7 s and with
// each write to etcd. So only a steady flow says something.
const LEAST_BYTES_PER_MS = 0.1;
const STEADY_POLLS = 3;

/** What the raft leader has sent to a member, and how many messages it has given up. */
interface Sent {
  readonly leader: string;
  readonly bytes: number;
  readonly failures: number;
}

/** Undefined if the member is gone, because `join` on another node was quicker. */
async function readSent(gateway: Gateway, { ID }: GatewayMember): Promise<Sent | undefined> {
  const { members = [] } = await callGateway(gateway, '/v3/cluster/member/list', {});
  if (!members.some((one) => one.ID === ID)) return undefined;
  const { leader } = await callGateway(gateway, '/v3/maintenance/status', {});
  const url = members.find((one) => one.ID === leader)?.clientURLs?.[0];
  if (url === undefined) throw new Error('there is none');
  const { hostname, port } = new URL(url);
  const { status, body } = await httpRequest({
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port),
    tls: gateway.tls,
    path: '/metrics',
    signal: AbortSignal.timeout(gateway.timeoutMs),
  }).catch((error: unknown) => {
    throw new Error(`${url} does not answer`, { cause: error });
  });
  if (status !== 200) throw new Error(`HTTP status ${status}`);
  // A counter appears with its first count.
  const count = (name: string): number => {
    const line = new RegExp(
      `^etcd_network_peer_sent_${name}_total\\{To="${BigInt(ID).toString(16)}"\\} (\\S+)`,
      'm',
    );
    return Number(line.exec(body)?.[1] ?? 0);
  };
  return { leader: url, bytes: count('bytes'), failures: count('failures') };
}

/**
 * Resolves when the raft leader's writes to this member pass, or fail. The removal has to follow at once.
 * If that cannot be told there is a warning, because a dead member has to go all the same.
 * @throws {SetupError} when interrupted
 */
export async function untilStreamUnblocked(
  plan: Plan,
  { gateway }: View,
  member: GatewayMember,
  { clock, interrupted }: CommandContext,
): Promise<void> {
  const deadlineMs = clock.now() + WAIT_TIMEOUT_MS;
  let before: Sent | undefined;
  let [beforeMs, steadyPolls] = [0, 0];
  let reason = 'it sends too little';
  while (clock.now() < deadlineMs) {
    const sent = await readSent(gateway, member).catch((error: unknown) => errorText(error));
    if (interrupted.aborted)
      throw new SetupError('join-interrupted', 'interrupted', 'repeat the command to finish');
    if (sent === undefined) return;
    if (typeof sent === 'string') [before, reason] = [undefined, sent];
    else {
      if (before?.leader !== sent.leader) before = sent;
      const isFlowing = sent.bytes - before.bytes > (clock.now() - beforeMs) * LEAST_BYTES_PER_MS;
      steadyPolls = isFlowing ? steadyPolls + 1 : 0;
      if (steadyPolls === STEADY_POLLS || sent.failures > before.failures) return;
      [before, beforeMs] = [sent, clock.now()];
    }
    await delay(POLL_MS);
  }
  plan.warnings.push({
    id: 'join-quorum',
    message: `cannot tell whether the raft leader was ready to remove ${memberText(member)}: ${reason}; if it was not, a removal costs the lock for some seconds`,
    remedy: ['to see that it is held, run', paste(`${PROGRAM} status`)],
  });
}
