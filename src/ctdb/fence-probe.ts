/**
 * What the fence asks CTDB. `ctdb status` and `ctdb nodestatus all` are of no use in a partition: they wait 10 s for each
 * silent node (samba, `partially_online` in ctdb/tools/ctdb.c).
 */
import type { RunCommand } from '../base/command.ts';
import type { Reach } from './fence-rule.ts';
import { outputOf, rowsOf, runCtdb } from './tool.ts';

/**
 * The state of the local ctdbd. `frozen`: all databases are locked, so no file can be opened. That lasts from the start
 * of ctdbd, a ban or a `ctdb stop` until a leader has recovered the node. `no-tool`: `ctdb` is not installed.
 */
export type DaemonState = 'normal' | 'recovering' | 'frozen' | 'silent' | 'down' | 'no-tool';

export async function readDaemonState(run: RunCommand): Promise<DaemonState> {
  const outcome = await runCtdb(run, ['statistics']);
  if (outcome.kind === 'missing') return 'no-tool';
  if (outcome.kind !== 'exited') return 'silent';
  if (outcome.code !== 0) return 'down';
  if (/^\s*frozen\s+1$/m.test(outcome.stdout)) return 'frozen';
  return /^\s*recovering\s+0$/m.test(outcome.stdout) ? 'normal' : 'recovering';
}

/**
 * Pings a node through the local ctdbd. The tool counts its 1 s from the request, so a slow start on a busy machine does
 * not look like a silent node.
 * @returns `absent` for a node that the running ctdbd does not know; undefined when the local ctdbd gave no answer
 */
export async function pingNode(run: RunCommand, pnn: number): Promise<Reach | 'absent' | undefined> {
  const outcome = await runCtdb(run, ['-t', '1', '-n', String(pnn), 'ping'], 5_000);
  if (outcome.kind !== 'exited') return undefined;
  if (outcome.code === 0) return 'answers';
  if (/does not exist|DELETED/.test(outcome.stderr)) return 'absent';
  if (outcome.stderr.includes('DISCONNECTED')) return 'disconnected';
  return outcome.stderr.includes('PING') ? 'silent' : undefined;
}

/**
 * Whether this node is banned or stopped; undefined when ctdbd gives no answer. On a banned node the tool asks a neighbor
 * for the flags, and fails if none answers (samba, `get_nodemap` in ctdb/tools/ctdb.c).
 */
export async function readOwnFlag(run: RunCommand): Promise<'active' | 'banned' | 'stopped' | undefined> {
  const outcome = await runCtdb(run, ['-t', '1', '-X', 'nodestatus']);
  const [header = [], row] = rowsOf(outcome);
  if (row === undefined)
    return outcome.kind === 'exited' && /are banned|get nodemap/.test(outcome.stderr) ? 'banned' : undefined;
  if (row[header.indexOf('Stopped')] === '1') return 'stopped';
  return row[header.indexOf('Banned')] === '1' ? 'banned' : 'active';
}

/** `FIRST_RECOVERY`, `STARTUP`, `RUNNING`, `SHUTDOWN` and so on; undefined when ctdbd gives no answer. */
export async function readRunState(run: RunCommand): Promise<string | undefined> {
  return outputOf(await runCtdb(run, ['runstate']));
}

/**
 * `fenced`: a ban has expired, and the node serves no files until a leader recovers it. CTDB does not record who asked
 * for a ban, so the first seconds of a fence are `banned`.
 */
export type FenceState = 'serving' | 'fenced' | 'banned' | 'stopped' | 'starting';

/** Whether this node is fenced. Undefined when CTDB does not run here, or gives no answer. */
export async function readFenceState(run: RunCommand): Promise<FenceState | undefined> {
  const state = await readDaemonState(run);
  if (state === 'normal' || state === 'recovering') return 'serving';
  if (state !== 'frozen') return undefined;
  const [flag, runState] = await Promise.all([readOwnFlag(run), readRunState(run)]);
  if (flag !== 'active') return flag;
  if (runState === undefined || runState === 'SHUTDOWN') return undefined;
  return runState === 'RUNNING' ? 'fenced' : 'starting';
}
