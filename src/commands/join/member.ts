/** The node's etcd member. A running member is never restarted: another one may be down, and the quorum would go. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { SetupError } from '../../base/errors.ts';
import { type Cluster, PEER_PORT } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import type { Args } from '../../cli/table.ts';
import { outputOf } from '../../ctdb/tool.ts';
import { writeAtomically } from '../../setup/files.ts';
import { FILES, SERVICE, STATE_DIRECTORY } from '../../setup/layout.ts';
import { mustRun } from '../../setup/must-run.ts';
import { type Plan, readIfPresent } from '../../setup/plan.ts';
import { readUnit } from '../../setup/systemd.ts';
import type { CommandContext } from '../context.ts';
import { findEtcd } from './etcd-program.ts';
import { surveyOthers } from './live-cluster.ts';
import { findDataAside, findWalDirectory, hasBeenMember, hasLog } from './member-data.ts';
import { bootstrapText, closedBootstrapText, settingsText, unitText } from '../../setup/member-files.ts';
import { isStillLearner, planMembership, promote, refuseOtherCluster } from './membership.ts';
import { planOtherEtcd } from './other-etcd.ts';

const COMMAND_TIMEOUT_MS = 10_000;
// Before its first start, etcd waits up to 10 s for each peer that does not answer.
const START_TIMEOUT_MS = 60_000;

/** @param installed this cluster as of the last complete `join` */
export async function planMember(
  plan: Plan,
  bundle: Bundle,
  installed: Cluster | undefined,
  options: Args<'join'>['options'],
  context: CommandContext,
): Promise<void> {
  const walDirectory = await findWalDirectory(bundle);
  if (bundle.member === undefined) {
    if (installed === undefined) refuseOtherCluster(await surveyOthers(bundle));
    return;
  }
  const { run } = context;
  const program = await findEtcd(options.etcd, run);
  const unit = await readUnit(run, SERVICE);
  if (unit.isMasked)
    throw new SetupError('join-system', `${SERVICE}.service is masked`, `run systemctl unmask ${SERVICE}`);
  if (!unit.isRunning) await planOtherEtcd(plan, bundle.node, run);

  const isNew = !(await hasLog(walDirectory));
  let isLearner = !isNew && (await isStillLearner(bundle));
  if (isNew) {
    // A member without data that systemd keeps restarting must not start halfway through these changes.
    if (unit.isRunning) plan.addCommand('systemctl', 'stop', SERVICE);
    const history = {
      replace: options.replace,
      hasBeenMember: await hasBeenMember(bundle, installed),
      dataAside: await findDataAside(bundle),
    };
    const entry = await planMembership(plan, bundle, history);
    await plan.addFile(FILES.bootstrap, bootstrapText(bundle, entry));
    isLearner = entry.isLearner;
  } else if (options.replace && !isLearner)
    plan.warnings.push({
      id: 'join-replace',
      message: 'the member has its data, so it is not replaced',
      remedy: `if that data is damaged, run systemctl stop ${SERVICE} and move ${STATE_DIRECTORY} away first`,
    });
  if (outputOf(await run('id', [SERVICE], COMMAND_TIMEOUT_MS)) === undefined)
    plan.addCommand(
      'useradd',
      '--system',
      '--user-group',
      '-d',
      STATE_DIRECTORY,
      '-s',
      '/sbin/nologin',
      SERVICE,
    );
  // etcd reads this file for each connection, so a renewal needs no restart.
  await plan.addFile(FILES.member, bundle.member, { isSecret: true, reader: SERVICE });
  const changes = [
    await plan.addFile(FILES.settings, settingsText(bundle, program)),
    await plan.addFile(FILES.unit, unitText(program)),
  ];
  if (isNew || !unit.isActive || !unit.isEnabled) {
    const apply = (): Promise<void> => start(bundle, walDirectory, context);
    plan.steps.push({ text: `enable and start ${SERVICE}.service`, apply });
  }
  const closed = closedBootstrapText(bundle);
  // No `addFile`: that compares with the file as it is before the first step, and its backup would be a trap.
  if (isNew || (await readIfPresent(FILES.bootstrap))?.toString() !== closed)
    plan.steps.push({
      text: `close ${FILES.bootstrap}, so that the member never starts without its data`,
      apply: () => writeAtomically(FILES.bootstrap, closed, { mode: 0o644 }),
    });
  if (isLearner)
    plan.steps.push({
      text: 'promote the learner, once it has caught up',
      apply: () => promote(bundle, context),
    });
  if (!isNew && unit.isActive && changes.includes(true))
    plan.next.push(`systemctl restart ${SERVICE}, while all other members are healthy`);
}

/** Starts the member, and waits until it listens and has its log. Neither needs a quorum. */
async function start(
  bundle: Bundle,
  walDirectory: string,
  { run, clock, interrupted }: CommandContext,
): Promise<void> {
  // "enable" also makes systemd read the unit again.
  await mustRun(run, 'systemctl', 'enable', '--now', SERVICE);
  const deadlineMs = clock.now() + START_TIMEOUT_MS;
  while (!(await hasLog(walDirectory)) || !(await isListening(bundle.node.address))) {
    const state = outputOf(await run('systemctl', ['is-active', SERVICE], COMMAND_TIMEOUT_MS));
    if (state !== 'active' || clock.now() > deadlineMs || interrupted.aborted) {
      const remedy = `see journalctl -u ${SERVICE}, then repeat the command`;
      throw new SetupError('join-start', 'the etcd member has not started', remedy);
    }
    await delay(200);
  }
}

function isListening(address: string): Promise<boolean> {
  const socket = connect(PEER_PORT, address);
  return once(socket, 'connect', { signal: AbortSignal.timeout(1_000) })
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
