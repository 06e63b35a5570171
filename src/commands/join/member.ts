/** The node's etcd member. A running member is never restarted: another one may be down, and the quorum would go. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readdir, realpath, stat } from 'node:fs/promises';
import { connect } from 'node:net';
import { dirname, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { PEER_PORT } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { mustRun } from '../../bundle/system.ts';
import type { Args } from '../../cli/table.ts';
import { outputOf } from '../../ctdb/tool.ts';
import type { CommandContext } from '../context.ts';
import { FILES, SERVICE, STATE_DIRECTORY } from '../../setup/layout.ts';
import { bootstrapText, dataDirectoryOf, settingsText, unitText } from './member-files.ts';
import { planMembership } from './membership.ts';
import { planOtherEtcd } from './other-etcd.ts';
import { type Plan, readIfPresent } from '../../setup/plan.ts';
import { readUnit } from '../../setup/systemd.ts';

const COMMAND_TIMEOUT_MS = 10_000;
// Before its first start, etcd waits up to 10 s for each peer that does not answer.
const START_TIMEOUT_MS = 60_000;

/** etcd, too, takes a directory without a write-ahead log for that of a new member. */
const hasData = (directory: string): boolean => existsSync(`${directory}/member/wal`);

export async function planMember(
  plan: Plan,
  bundle: Bundle,
  options: Args<'join'>['options'],
  context: CommandContext,
): Promise<void> {
  await refuseOtherData(dataDirectoryOf(bundle));
  if (bundle.member === undefined) return;
  const { run } = context;
  const program = await findEtcd(options.etcd, run);
  const unit = await readUnit(run, SERVICE);
  if (unit.isMasked)
    throw new SetupError('join-system', `${SERVICE}.service is masked`, `run systemctl unmask ${SERVICE}`);
  if (!unit.isRunning) await planOtherEtcd(plan, bundle.node, run);

  const isNew = !hasData(dataDirectoryOf(bundle));
  if (isNew) {
    // A member without data that systemd keeps restarting must not start halfway through these changes.
    if (unit.isRunning) plan.addCommand('systemctl', 'stop', SERVICE);
    await plan.addFile(
      FILES.bootstrap,
      bootstrapText(bundle, await planMembership(plan, bundle, options.replace)),
    );
  } else if (options.replace)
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
    await plan.addFile(FILES.settings, settingsText(bundle)),
    await plan.addFile(FILES.unit, unitText(program)),
  ];
  if (isNew || !unit.isActive || !unit.isEnabled)
    plan.steps.push({ text: `enable and start ${SERVICE}.service`, apply: () => start(bundle, context) });
  if (!isNew && unit.isActive && changes.includes(true))
    plan.next.push(`systemctl restart ${SERVICE}, while all other members are healthy`);
}

async function refuseOtherData(own: string): Promise<void> {
  const names = await readdir(STATE_DIRECTORY).catch(() => []);
  const other = names
    .map((name) => `${STATE_DIRECTORY}/${name}`)
    .find((path) => path !== own && hasData(path));
  if (other !== undefined)
    throw new SetupError(
      'join-other-data',
      `${quote(other)} holds the data of another etcd cluster or member`,
      `use the bundle of that cluster, or run systemctl stop ${SERVICE} and move ${STATE_DIRECTORY} away`,
    );
}

/** The program after --etcd, or else that of an earlier `join`, or else the one in PATH. */
async function findEtcd(given: string | undefined, run: RunCommand): Promise<string> {
  const unusable = (message: string): SetupError =>
    new SetupError(
      'join-etcd',
      message,
      "install etcd (Debian: etcd-server), or copy etcd's own binary to /usr/local/bin and name it with --etcd",
    );
  const found =
    given ??
    /^ExecStart=(.+)$/m.exec((await readIfPresent(FILES.unit))?.toString() ?? '')?.[1] ??
    outputOf(await run('sh', ['-c', 'command -v etcd'], COMMAND_TIMEOUT_MS));
  if (found === undefined) throw unusable('etcd is not installed');
  const program = resolve(found);
  if (!/^[\w./+-]+$/.test(program))
    throw unusable(`${quote(program)} has characters that are special in a unit`);
  const version = outputOf(await run(program, ['--version'], COMMAND_TIMEOUT_MS)) ?? '';
  if (!/^etcd Version: 3\.(?![0-3]\.)/m.test(version)) throw unusable(`${program} is not etcd 3.4 or later`);
  for (const start of [program, await realpath(program)])
    for (let path = start; path !== '/'; path = dirname(path))
      if (((await stat(path)).mode & 0o001) === 0)
        throw unusable(`the member does not run as root, and other users have no access to ${quote(path)}`);
  return program;
}

/** Starts the member, and waits until it listens and has its log. Neither needs a quorum. */
async function start(bundle: Bundle, { run, clock, interrupted }: CommandContext): Promise<void> {
  // "enable" also makes systemd read the unit again.
  await mustRun(run, 'systemctl', 'enable', '--now', SERVICE);
  const deadlineMs = clock.now() + START_TIMEOUT_MS;
  while (!hasData(dataDirectoryOf(bundle)) || !(await isListening(bundle.node.address))) {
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
