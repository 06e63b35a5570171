/** Takes back what `join` set in CTDB's directory. */
import { realpath } from 'node:fs/promises';
import { quote } from '../../base/quote.ts';
import { utf8Of } from '../../config/text-file.ts';
import { parseLockString } from '../../ctdb/lock-string.ts';
import { ctdbFile } from '../../ctdb/paths.ts';
import { DEFAULT_TUNABLES, parseTunables } from '../../ctdb/tunables.ts';
import { EDITED_FILES, type EditedFile, namesCluster } from '../../setup/ctdb-files.ts';
import { type FileChanges, type Journal, undo } from '../../setup/journal.ts';
import { backupsOf, type Plan, readIfPresent } from '../../setup/plan.ts';
import { linesSetting, valueIn, withSettings } from '../../setup/settings.ts';
import type { CommandContext } from '../context.ts';

/** The lines that say something. The heading of a section is left out, because `join` may have added it. */
const linesOf = (content: Buffer): string[] =>
  (utf8Of(content).toString('latin1').match(/\S.*/g) ?? []).filter((line) => line !== '[cluster]');

const lockIn = (conf: Buffer | undefined): string =>
  ['cluster lock', 'recovery lock']
    .map((key) => valueIn(linesSetting(conf, key, EDITED_FILES['ctdb.conf']).at(-1) ?? ''))
    .find((value) => value !== '') ?? '';

export async function planCtdbFiles(plan: Plan, journal: Journal, { env }: CommandContext): Promise<void> {
  if (journal.files.etcd === undefined) return;
  const undone = async (name: EditedFile): Promise<Buffer | undefined> => {
    const present = await readIfPresent(ctdbFile(env, name));
    return present && undo(journal, name, present);
  };
  const [conf, tunables] = [await undone('ctdb.conf'), await undone('ctdb.tunables')];
  const lock = lockIn(conf);

  // In this order, an interruption leaves no CTDB that starts without a lock, or keeps its addresses without a fence.
  const nodesPath = ctdbFile(env, 'nodes');
  const nodes = (await readIfPresent(nodesPath))?.toString('latin1');
  const removesNodes =
    lock === '' && journal.nodes !== undefined && journal.nodes === (nodes ?? journal.nodes);
  if (removesNodes) for (const path of [...(await backupsOf(nodesPath)), nodesPath]) plan.addRemoval(path);
  for (const name of ['ctdb.tunables', 'ctdb.conf', 'etcd'] as const) {
    const [changes, content] = [journal.files[name], await undone(name)];
    if (changes !== undefined && content !== undefined)
      await planFile(plan, name, ctdbFile(env, name), content, changes);
  }

  const warn = (message: string, remedy: string): void => {
    plan.warnings.push({ id: 'leave-ctdb', message, remedy });
  };
  if (namesCluster(lock, journal.clusterId))
    warn(
      'the lock string was not set by join, or has changed since, and stays although this node cannot reach that etcd',
      "set another lock in ctdb.conf, or in Pacemaker's CTDB resource",
    );
  else if (lock !== '')
    plan.next.push(`CTDB's lock here is ${quote(lock)}: start CTDB only when no node runs with another`);
  else if (!removesNodes)
    warn('CTDB has no lock on this node afterwards', 'set one in ctdb.conf, or run systemctl disable ctdb');
  const limitS = parseTunables(tunables?.toString() ?? '').RecoveryDropAllIPs;
  if (limitS > DEFAULT_TUNABLES.RecoveryDropAllIPs && parseLockString(lock).kind !== 'helper')
    warn(
      `RecoveryDropAllIPs=${limitS} is not from join and stays, so without the fence two nodes can have one public address`,
      'remove it from ctdb.tunables',
    );
}

async function planFile(
  plan: Plan,
  name: EditedFile,
  path: string,
  content: Buffer,
  { isCreated, keys }: FileChanges,
): Promise<void> {
  const backups = await backupsOf(path);
  if (isCreated && linesOf(content).length === 0 && (await realpath(path)) === path) {
    plan.addRemoval(path);
    return;
  }
  // A backup that differs only in where the restored lines stand gives the file its very bytes back, and is then spare.
  const without = Object.fromEntries(Object.keys(keys).map((key) => [key, undefined]));
  const essenceOf = (one: Buffer = Buffer.alloc(0)): string =>
    JSON.stringify([linesOf(withSettings(one, without, EDITED_FILES[name])), linesOf(one).sort()]);
  const contents = await Promise.all(backups.map(readIfPresent));
  const index = contents.findIndex((one) => essenceOf(one) === essenceOf(content));
  await plan.addFile(path, contents[index] ?? content, { show: EDITED_FILES[name].show, hasBackup: false });
  if (backups[index] !== undefined) plan.addRemoval(backups[index]);
}
