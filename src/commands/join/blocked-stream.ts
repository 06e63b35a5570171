/**
 * The raft leader goes on writing to a silent member until the socket's buffer is full, and that write then blocks for 10 s.
 * A removal waits for it, and nobody leads meanwhile (etcd, `Transport.removePeer`), which costs the lock.
 * When that happens depends on the load and the MTU, from half a minute to several. So the raft leader is asked.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { paste } from '../../base/diagnostic.ts';
import { errorText, SetupError } from '../../base/errors.ts';
import { say } from '../../cli/layout.ts';
import { PROGRAM } from '../../cli/table.ts';
import { callGateway, type Gateway, type GatewayMember } from '../../etcd/gateway.ts';
import { httpRequest } from '../../etcd/http.ts';
import type { Plan } from '../../setup/node/plan.ts';
import type { CommandContext } from '../context.ts';
import { memberText, type View } from './live-cluster.ts';

const BLOCK_MS = 10_000;
const WAIT_TIMEOUT_MS = 2 * BLOCK_MS;
// Two of raft's heartbeats.
const POLL_MS = 200;
// Raft's heartbeats make 500 bytes a second. A second stream counts into the same number, with 30 bytes every 1.7 s.
const LEAST_BYTES_PER_MS = 0.2;
// One poll can see a write to etcd that is sent, and not yet committed.
const STEADY_POLLS = 2;
// The end of either stream counts as one failure. Without the first stream, every heartbeat does.
const LEAST_FAILURES = 2;

/** The raft leader's counters. */
interface Sent {
  readonly leader: string;
  readonly commits: number;
  /** To the member. */
  readonly bytes: number;
  /** From the member. */
  readonly answerBytes: number;
  /** Messages to the member that were given up. */
  readonly failures: number;
}

/** Writes to etcd take the second stream, so a poll with one shows the heartbeats only if the member answers them. */
const hasHeartbeats = (before: Sent, after: Sent, tookMs: number): boolean =>
  after.answerBytes > before.answerBytes ||
  (after.commits === before.commits && after.bytes - before.bytes > tookMs * LEAST_BYTES_PER_MS);

/** Undefined if the member is gone, because `join` on another node was quicker. */
async function readSent(gateway: Gateway, { ID }: GatewayMember): Promise<Sent | undefined> {
  const { members = [] } = await callGateway(gateway, '/v3/cluster/member/list', {});
  if (!members.some((one) => one.ID === ID)) return undefined;
  const { leader } = await callGateway(gateway, '/v3/maintenance/status', {});
  const url = members.find((one) => one.ID === leader)?.clientURLs?.[0];
  if (url === undefined) throw new Error('etcd has no raft leader');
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
  const count = (name: string): number =>
    Number(
      body
        .split('\n')
        .find((line) => line.startsWith(`${name} `))
        ?.slice(name.length) ?? 0,
    );
  const commits = count('etcd_server_proposals_committed_total');
  if (commits === 0) throw new Error(`${url} does not count its commits`);
  const id = BigInt(ID).toString(16);
  return {
    leader: url,
    commits,
    bytes: count(`etcd_network_peer_sent_bytes_total{To="${id}"}`),
    answerBytes: count(`etcd_network_peer_received_bytes_total{From="${id}"}`),
    failures: count(`etcd_network_peer_sent_failures_total{To="${id}"}`),
  };
}

/** Takes the readings of one raft leader, and says after each whether a removal would pass. */
function watch(first: Sent, firstMs: number): (sent: Sent, nowMs: number) => boolean {
  let [before, beforeMs, steadyPolls, quietPolls] = [first, firstMs, 0, 0];
  let failingSinceMs = Infinity;
  return (sent, nowMs) => {
    steadyPolls = hasHeartbeats(before, sent, nowMs - beforeMs) ? steadyPolls + 1 : 0;
    quietPolls = sent.commits === before.commits ? quietPolls + 1 : 0;
    [before, beforeMs] = [sent, nowMs];
    if (sent.failures - first.failures >= LEAST_FAILURES) failingSinceMs = Math.min(failingSinceMs, nowMs);
    // On a busy etcd the second stream may be blocked too. It gets no more writes once the heartbeats fail.
    return (
      steadyPolls >= STEADY_POLLS || nowMs >= failingSinceMs + (quietPolls >= STEADY_POLLS ? 0 : BLOCK_MS)
    );
  };
}

/**
 * Resolves when the raft leader's writes to this member pass, or fail. The removal has to follow at once.
 * If no raft leader ever answers there is a warning, because a dead member has to go all the same.
 * @throws {SetupError} when interrupted, or when the counters show neither. That ends with the stream, whose failures then count.
 */
export async function untilStreamUnblocked(
  plan: Plan,
  { gateway }: View,
  member: GatewayMember,
  { clock, interrupted, out }: CommandContext,
): Promise<void> {
  say(
    out,
    `Waiting up to ${WAIT_TIMEOUT_MS / 1_000} s until the raft leader can remove ${memberText(member)} without a stall`,
  );
  const deadlineMs = clock.now() + WAIT_TIMEOUT_MS;
  let leader: { url: string; isUnblocked: ReturnType<typeof watch> } | undefined;
  let reason = '';
  while (clock.now() < deadlineMs) {
    const sent = await readSent(gateway, member).catch((error: unknown) => errorText(error));
    if (interrupted.aborted)
      throw new SetupError('join-interrupted', 'interrupted', 'repeat the command to finish');
    if (sent === undefined) return;
    reason = typeof sent === 'string' ? sent : 'its counters show no heartbeats, as when etcd is busy';
    if (typeof sent !== 'string') {
      if (leader?.url !== sent.leader) leader = { url: sent.leader, isUnblocked: watch(sent, clock.now()) };
      else if (leader.isUnblocked(sent, clock.now())) return;
    }
    await delay(POLL_MS);
  }
  const doubt = `cannot tell whether the raft leader hangs in a write to ${memberText(member)}: ${reason}`;
  if (leader !== undefined)
    throw new SetupError(
      'join-quorum',
      `${doubt}; a removal could cost the lock, so that member stays for now`,
      'repeat the command in some minutes; if that member hangs on a running machine, kill its etcd first',
    );
  plan.warnings.push({
    id: 'join-quorum',
    message: doubt,
    remedy: [
      'a removal at such a moment costs the lock for some seconds; to see that it is held, run',
      paste(`${PROGRAM} status`),
    ],
  });
}
