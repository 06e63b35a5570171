/**
 * Whether this node serves files. `ctdb status` and `ctdb nodestatus all` are of no use in a partition: they wait 10 s for
 * each silent node (samba, `partially_online` in ctdb/tools/ctdb.c).
 */
import { outputOf, type RunCommand } from '../../base/command.ts';
import { rowsOf, runCtdb } from './run.ts';

/**
 * `frozen`: all databases are locked, so no file can be opened. That lasts from the start of ctdbd, a ban or a `ctdb stop`
 * until a leader has recovered the node. Undefined when ctdbd gives no answer.
 */
export async function readRecoveryState(
  run: RunCommand,
): Promise<'normal' | 'recovering' | 'frozen' | undefined> {
  const statistics = outputOf(await runCtdb(run, ['statistics']));
  if (statistics === undefined) return undefined;
  if (/^\s*frozen\s+1$/m.test(statistics)) return 'frozen';
  return /^\s*recovering\s+0$/m.test(statistics) ? 'normal' : 'recovering';
}

/**
 * Whether this node is banned or stopped; undefined when ctdbd gives no answer. On a banned node the tool asks a neighbor
 * for the flags, and fails if none answers (samba, `get_nodemap` in ctdb/tools/ctdb.c).
 */
async function readOwnFlag(run: RunCommand): Promise<'active' | 'banned' | 'stopped' | undefined> {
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
 * for a ban, so a node is `banned` while the fence renews one.
 */
export type NodeState = 'serving' | 'fenced' | 'banned' | 'stopped' | 'starting';

/** Undefined when CTDB does not run here, or gives no answer. */
export async function readNodeState(run: RunCommand): Promise<NodeState | undefined> {
  const state = await readRecoveryState(run);
  if (state !== 'frozen') return state && 'serving';
  const [flag, runState] = await Promise.all([readOwnFlag(run), readRunState(run)]);
  if (flag !== 'active') return flag;
  if (runState === undefined || runState === 'SHUTDOWN') return undefined;
  return runState === 'RUNNING' ? 'fenced' : 'starting';
}
