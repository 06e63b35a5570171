/**
 * The files that `join` writes as a whole: keys, the member's settings, units and drop-ins. The journal has what each one
 * replaced. A file that the journal does not name is the site's, and so is one that was changed since.
 */
import { hash, X509Certificate } from 'node:crypto';
import { existsSync, realpathSync, statfsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { RunCommand } from '../../base/command.ts';
import { CA_CN } from '../../bundle/cluster.ts';
import { onPath, setRights, syncDirectory } from '../node/files.ts';
import { FILES, HANDOVER_UNIT, SYSTEMD_DIRECTORY } from '../node/layout.ts';
import type { FileOptions, Plan } from '../node/plan.ts';
import { readUnit } from '../node/systemd.ts';
import { type Journal, laterBackupsOf } from './journal.ts';

export const digestOf = (content: string | Buffer): string => hash('sha256', content);

const pemBlock = (label: string): string => `-----BEGIN ${label}-----[^-]+-----END ${label}-----\\s*`;
const CREDENTIAL = new RegExp(`^${pemBlock('CERTIFICATE')}(${pemBlock('PRIVATE KEY')})?$`);

/**
 * A certificate from `init`, with its key or without, and with nothing that a site has added. They need no record, which
 * would grow with each renewal.
 */
export function isCredential(content: string | Buffer): boolean {
  try {
    return CREDENTIAL.test(content.toString()) && new X509Certificate(content).issuer === `CN=${CA_CN}`;
  } catch {
    return false;
  }
}

/** The drop-in that the removal of the package puts in the place of ours (packaging/debian/postrm). */
export const isFromRemoval = (content: Buffer): boolean =>
  content.includes('# ctdb-etcd-lock was removed, so CTDB cannot use its lock.');

/** Records that `join` puts `content` in the place of `found`. */
export function noteWholeFile(
  { wholeFiles }: Journal,
  path: string,
  found: Buffer | undefined,
  content: string | Buffer,
): void {
  const record = (wholeFiles[path] ??= { ...(found && { before: found.toString('base64') }), written: [] });
  if (!isCredential(content)) record.written = [...new Set([...record.written, digestOf(content)])];
}

/** @returns whether the file changes */
export async function planWholeFile(
  plan: Plan,
  journal: Journal,
  path: string,
  content: string,
  options?: FileOptions,
): Promise<boolean> {
  const changes = await plan.addFile(path, content, options);
  if (changes) noteWholeFile(journal, path, await plan.read(path), content);
  return changes;
}

/** Where a file is, if other nodes may use it too: a link leads into another directory, or it is on another kind of file system. */
export function sharedPathOf(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  const real = realpathSync(path);
  // The directory of the journal is this node's own, wherever it is.
  if (dirname(path) === dirname(FILES.journal) && dirname(real) === realpathSync(dirname(path)))
    return undefined;
  const isHere = dirname(real) === dirname(path) && statfsSync(real).type === statfsSync('/etc').type;
  return isHere ? undefined : real;
}

/** systemd's way to switch a unit or a drop-in off. */
export const isMasked = (path: string): boolean => existsSync(path) && realpathSync(path) === '/dev/null';

/**
 * Plans to put back what was there before `join`, and to remove the backups of what `join` wrote.
 * @param takesShared also a file that other nodes may use
 * @returns whether no file is left
 */
export async function planTakingBack(
  plan: Plan,
  journal: Journal,
  path: string,
  takesShared = false,
): Promise<boolean> {
  const record = journal.wholeFiles[path];
  if (record === undefined || isMasked(path)) return false;
  const keep = (why: string, remedy: string): false => {
    plan.warnings.push({ id: 'setup-kept', message: `${path} stays, because ${why}`, remedy });
    return false;
  };
  const shared = takesShared ? undefined : sharedPathOf(path);
  if (shared !== undefined)
    return keep(`other nodes may use it as ${shared}`, 'if none does, remove it, or use leave --shared');

  const before = record.before === undefined ? undefined : Buffer.from(record.before, 'base64');
  const isOriginal = (content: Buffer): boolean => before?.equals(content) === true;
  const isOurs = (content: Buffer): boolean =>
    !isOriginal(content) &&
    (isCredential(content) || isFromRemoval(content) || record.written.includes(digestOf(content)));
  let original: string | undefined;
  for (const backup of await laterBackupsOf(journal, path)) {
    const content = await plan.read(backup);
    if (content !== undefined && isOriginal(content)) original ??= backup;
    else if (content !== undefined && isOurs(content)) await plan.addRemoval(backup);
  }

  const present = await plan.read(path);
  if (present === undefined || isOriginal(present)) return present === undefined;
  if (!isOurs(present)) return keep('it was changed after join', 'remove it if nothing needs it');
  if (before === undefined) await plan.addRemoval(path);
  else if (original === undefined) await plan.addFile(path, before, { hasBackup: false });
  else {
    // The backup has the old ACL, and the old owner and mode unless `join` has closed it.
    const [from, to] = [original, realpathSync(path)];
    const restore = async (): Promise<void> => {
      if (record.rights !== undefined) await setRights(from, record.rights);
      await rename(from, to);
      await syncDirectory(dirname(to));
    };
    plan.addChange(`restore ${path} from ${from}`, [path, from], () => onPath(path, restore));
  }
  return before === undefined;
}

/** An old set-up has a unit of its own for the handover. Without its file it has no ExecStop, so its stop hands nothing over. */
export async function planOldHandoverUnit(
  plan: Plan,
  journal: Journal,
  run: RunCommand,
  takesShared = false,
): Promise<void> {
  const isGone = await planTakingBack(
    plan,
    journal,
    `${SYSTEMD_DIRECTORY}/${HANDOVER_UNIT}.service`,
    takesShared,
  );
  if (!isGone || !(await readUnit(run, HANDOVER_UNIT)).isRunning) return;
  plan.addCommand('systemctl', 'daemon-reload');
  plan.addCommand('systemctl', 'stop', HANDOVER_UNIT);
}
