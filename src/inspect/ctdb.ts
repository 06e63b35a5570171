import { existsSync } from 'node:fs';
import { open, realpath, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { outputOf } from '../base/command.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { asDiagnostic } from '../base/errors.ts';
import { askCtdbConfig } from '../ctdb/files/ctdb-config.ts';
import type { CtdbConf } from '../ctdb/files/conf.ts';
import { isDown, type NoAnswer, noAnswerOf } from '../ctdb/tool/daemon.ts';
import { type NodeRole, readLeaderRoles } from '../ctdb/tool/leader-role.ts';
import { type CtdbLeader, ctdbLeader } from '../ctdb/tool/leader.ts';
import { helperConfigPath, type LockString, parseLockString } from '../ctdb/files/lock-string.ts';
import { type CtdbNode, listNodes } from '../ctdb/tool/nodes.ts';
import { readNodesOf } from '../ctdb/peer-nodes.ts';
import { runCtdb } from '../ctdb/tool/run.ts';
import { readTunablesFiles } from '../ctdb/tunables-files.ts';
import { readTunables, type Tunables } from '../ctdb/tool/tunables.ts';
import { findRefusedCallers } from './callers.ts';
import type { ConfigFacts } from './config.ts';
import { type CtdbService, inspectService } from './ctdb-service.ts';
import { type FenceProgram, inspectFenceProgram } from './fence-program.ts';
import { type FenceProcess, findBlindness, findFence, findFenceReport } from './fence.ts';
import type { HolderFacts } from './holder.ts';
import { nameLock } from './lock.ts';
import type { System } from './system.ts';

/** `self` is the program that runs now, `copy` another binary or script form, and `script` a foreign script. */
export type ProgramKind = 'missing' | 'notExecutable' | 'noBundle' | 'self' | 'script' | 'copy';

/** CTDB on this node: how it is configured, and what it does now. */
export interface CtdbFacts {
  readonly conf: CtdbConf;
  readonly lockString: LockString;
  /** What `ctdb-config validate` says about a ctdb.conf from which CTDB reads no lock. */
  readonly complaints?: readonly string[] | undefined;
  /** The program that the lock string names. */
  readonly program?: ProgramKind | undefined;
  /** The file that CTDB's helper reads, when it is not the inspected one, and the lock that it names. */
  readonly otherConfig?:
    | {
        readonly path: string;
        readonly directory: string | Diagnostic;
        readonly clusterId?: string | undefined;
      }
    | undefined;
  /** Undefined for a user who may not read ctdb.conf. */
  readonly daemon?: NoAnswer | { readonly state: 'running'; readonly lock: string };
  /** Read only while ctdbd does not run. */
  readonly service?: CtdbService | undefined;
  /** Read only while a helper holds the lock. */
  readonly leader?: CtdbLeader | undefined;
  /** Those of the running ctdbd, or else those in its files. Undefined when they cannot be read. */
  readonly tunables?: Tunables | undefined;
  readonly areTunablesUnknown?: boolean;
  readonly fence?: FenceProcess | undefined;
  /** Read only while ctdbd answers, and the fence runs. */
  readonly fenceProgram?: FenceProgram | undefined;
  /** Why it would miss smbd's sessions, as far as this process can tell. Its report has what it can tell itself. */
  readonly fenceBlindness?: string | undefined;
  readonly roles?: readonly NodeRole[] | undefined;
  /** ctdbd runs, and does not show its nodes. */
  readonly areNodesUnknown?: boolean;
  /** The nodes that ctdbd would read now. Read only while it runs. */
  readonly listedNodes?: readonly CtdbNode[] | 'unknown';
  readonly refusedCallers?: readonly string[] | 'unknown';
  readonly peers?: readonly Peer[];
}

/** Another connected node, with what it has answered. */
interface Peer {
  readonly pnn: number;
  readonly tunables: Tunables | undefined;
  readonly nodes: readonly CtdbNode[] | 'unknown';
}

export async function inspectCtdb(
  conf: CtdbConf,
  { config, view }: ConfigFacts & HolderFacts,
  system: System,
): Promise<CtdbFacts> {
  const { run } = system;
  const lockString = parseLockString(conf.lock);
  if (conf.unread?.why === 'forbidden') return { conf, lockString };
  const isUnset = conf.unread === undefined && conf.refused === undefined && conf.lock === '';
  const daemon = await inspectDaemon(conf, Boolean(view?.contenders[0]?.record), system);
  return {
    conf,
    lockString,
    complaints: isUnset ? (await askCtdbConfig(run, 'validate'))?.complaints : undefined,
    program: lockString.kind === 'file' ? undefined : await inspectProgram(lockString.program),
    otherConfig: await inspectOtherConfig(lockString, config?.file, system),
    ...daemon,
  };
}

/** ctdbd is asked whatever ctdb.conf says: it goes on with what it has read at its start. */
async function inspectDaemon(
  conf: CtdbConf,
  asksLeader: boolean,
  system: System,
): Promise<Partial<CtdbFacts>> {
  const { run, env } = system;
  const outcome = await runCtdb(run, ['getreclock']);
  const lock = outputOf(outcome);
  if (lock === undefined) {
    const daemon = noAnswerOf(outcome);
    if (conf.unread !== undefined) return { daemon };
    const [tunables, service, fence] = await Promise.all([
      readTunablesFiles(run, env),
      isDown(daemon) ? inspectService(conf.path, system) : undefined,
      daemon.state === 'unknown' ? findFence(run) : undefined,
    ]);
    return { daemon, tunables, areTunablesUnknown: tunables === undefined, service, fence };
  }
  const [leader, tunables, fence, roles, listed = [], refusedCallers] = await Promise.all([
    asksLeader ? ctdbLeader(run) : undefined,
    readTunables(run),
    findFence(run),
    readLeaderRoles(run),
    listNodes(run),
    findRefusedCallers(run),
  ]);
  const peers = await Promise.all(
    (roles ?? [])
      .filter(({ isThisNode, isDisconnected }) => !isThisNode && !isDisconnected)
      .map(async ({ pnn }) => {
        const [theirs, nodes] = await Promise.all([readTunables(run, pnn), readNodesOf(run, pnn)]);
        return { pnn, tunables: theirs, nodes: nodes ?? ('unknown' as const) };
      }),
  );
  const unknown = { areTunablesUnknown: tunables === undefined, areNodesUnknown: roles === undefined };
  // A list has at least this node.
  const listedNodes = listed.length === 0 ? ('unknown' as const) : listed;
  const nodes = { roles, listedNodes, refusedCallers, peers };
  const running = fence?.state === 'running' ? await inspectRunningFence(fence.pid, lock, system) : {};
  return { daemon: { state: 'running', lock }, leader, tunables, fence, ...running, ...nodes, ...unknown };
}

async function inspectRunningFence(pid: number, lock: string, system: System): Promise<Partial<CtdbFacts>> {
  const lockString = parseLockString(lock);
  if (lockString.kind !== 'helper') return {};
  const fenceProgram = await inspectFenceProgram(pid, lockString.program, () => findFenceReport(system.run));
  if (fenceProgram.state === 'unknown') return { fenceProgram };
  return { fenceProgram, fenceBlindness: await findBlindness(pid, system) };
}

async function inspectOtherConfig(
  lockString: LockString,
  inspected: string | undefined,
  system: System,
): Promise<CtdbFacts['otherConfig']> {
  if (lockString.kind !== 'helper' || inspected === undefined) return undefined;
  const path = helperConfigPath(lockString.choice, system.env);
  if (path === resolve(inspected)) return undefined;
  return nameLock({ ...lockString.choice, configFile: path }, system).then(
    ({ directory, config }) => ({ path, directory, clusterId: config.expectedClusterId }),
    (error: unknown) => ({ path, directory: asDiagnostic(error) }),
  );
}

async function inspectProgram(path: string): Promise<ProgramKind> {
  const [theirs, ours] = await Promise.all(
    [path, '/proc/self/exe'].map((one) => stat(one).catch(() => undefined)),
  );
  if (theirs === undefined) return 'missing';
  if ((theirs.mode & 0o111) === 0 || !theirs.isFile()) return 'notExecutable';
  if (theirs.dev === ours?.dev && theirs.ino === ours.ino) return 'self';
  const head = await headOf(path).catch(() => '');
  if (!head.startsWith('#!')) return 'copy';
  // The script form of this program is a launcher, written by build.mjs, that runs the bundle beside it.
  if (!head.includes('"$here/program.cjs"')) return 'script';
  const bundle = resolve(await realpath(path).catch(() => path), '../program.cjs');
  if (bundle === process.argv[1]) return 'self';
  return existsSync(bundle) ? 'copy' : 'noBundle';
}

/** The first kilobytes of a file. */
async function headOf(path: string): Promise<string> {
  const file = await open(path);
  const { buffer, bytesRead } = await file.read().finally(() => file.close());
  return buffer.toString('latin1', 0, bytesRead);
}
