/** Whether the member's process comes up and stays up. systemd restarts it for ever, so its unit never shows as failed. */
import { setTimeout as delay } from 'node:timers/promises';
import { outputOf, type RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { clientUrl, PEER_PORT } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { type DataPlace, discardCommand, hasLog } from '../../setup/member/data.ts';
import { probePort, whyNotServing } from '../../setup/member/reach.ts';
import { insisting } from '../../setup/node/ask-ctdb.ts';
import { MEMBER_LOG, SERVICE } from '../../setup/node/layout.ts';
import { mustRun } from '../../setup/node/must-run.ts';
import type { CommandContext } from '../context.ts';

const COMMAND_TIMEOUT_MS = 10_000;
// Before its first start, etcd waits up to 10 s for each peer that does not answer.
const START_TIMEOUT_MS = 60_000;
// Two rounds of a crash loop: RestartSec, and a second until the raft leader's first message shows that the log is too short.
const WATCH_MS = 6_000;
const POLL_MS = 200;

const isActive = async (run: RunCommand): Promise<boolean> =>
  outputOf(await insisting(run)('systemctl', ['is-active', SERVICE], COMMAND_TIMEOUT_MS)) === 'active';

/** Starts the member, and waits until it listens and has its log. Neither needs a quorum. */
export async function start(
  bundle: Bundle,
  walDirectory: string,
  { run, clock, interrupted }: CommandContext,
): Promise<void> {
  // "enable" also makes systemd read the unit again.
  await mustRun(run, 'systemctl', 'enable', '--now', SERVICE);
  const deadlineMs = clock.now() + START_TIMEOUT_MS;
  while (!(await hasLog(walDirectory)) || (await probePort(bundle.node.address, PEER_PORT)) !== 'open') {
    if (!(await isActive(run)) || clock.now() > deadlineMs || interrupted.aborted) {
      const remedy = ['see', MEMBER_LOG, 'then repeat join'];
      throw new SetupError('join-start', 'the etcd member has not started', remedy);
    }
    await delay(POLL_MS);
  }
}

/**
 * Watches the member until it serves. One that stays up without serving waits for its peers.
 * @throws {SetupError} when it exits, or does not come up
 */
export async function refuseCrashingMember(
  bundle: Bundle,
  place: DataPlace,
  { run, clock, interrupted }: CommandContext,
): Promise<void> {
  const deadlineMs = clock.now() + WATCH_MS;
  const member = { serves: false, isAsked: false };
  for (let wasUp = false; !member.serves && !interrupted.aborted;) {
    await delay(POLL_MS);
    const [isUp, isLate] = [await isActive(run), clock.now() > deadlineMs];
    if (!isUp && (wasUp || isLate))
      throw new SetupError('join-crashing', 'the etcd member exits each time that systemd starts it', [
        'see',
        MEMBER_LOG,
        'if its data is damaged or was set back, as by a snapshot, run',
        discardCommand(place),
        'then join --replace',
      ]);
    if (wasUp && isLate) return;
    wasUp = isUp;
    if (member.isAsked) continue;
    // Not awaited: a member without a quorum keeps the call for longer than systemd takes to restart it.
    member.isAsked = true;
    void whyNotServing(clientUrl(bundle.node), bundle).then((obstacle) =>
      Object.assign(member, { serves: obstacle === undefined, isAsked: false }),
    );
  }
}
