/**
 * Brings rights to the rule of `setup/drift/secrets.ts`. The law: after these steps nobody but the member can read a file that
 * they could not read before, except ca.pem. The steps come after the renewal, and one that fails is a warning.
 */
import type { Stats } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { RunCommand } from '../../base/command.ts';
import { asDiagnostic } from '../../base/errors.ts';
import { findRefused, isAllowedByMode, isPlain } from '../../setup/drift/access.ts';
import {
  clientRightsFor,
  findBackups,
  isGroupReading,
  type KeyUser,
  MEMBER_KEY_MODE,
} from '../../setup/drift/secrets.ts';
import type { Journal } from '../../setup/journal/journal.ts';
import { NO_WINBIND } from '../../setup/member/user.ts';
import { hasAcl } from '../../setup/node/acl.ts';
import { backupsOf, nextBackupOf } from '../../setup/node/backups.ts';
import { onPath, resolved, setRights } from '../../setup/node/files.ts';
import { FILES, KEY_DIRECTORY, SERVICE } from '../../setup/node/layout.ts';
import { mustRun } from '../../setup/node/must-run.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { readIfPresent, statIfPresent } from '../../setup/node/read.ts';
import { memberKeyWriter, narrowClientKey, writeForRoot } from './files.ts';

interface Repairing {
  readonly plan: Plan;
  readonly journal: Journal;
  readonly run: RunCommand;
}

const isLoose = ({ uid, mode }: Stats): boolean => uid !== 0 || (mode & 0o077) !== 0;

/** @param user undefined for a node without a member */
export async function planRepairs(
  plan: Plan,
  journal: Journal,
  user: KeyUser | undefined,
  run: RunCommand,
): Promise<void> {
  const repairing = { plan, journal, run };
  const parts = [
    () => planJournal(repairing),
    () => planClientKey(repairing),
    () => planClientAcl(repairing),
    () => planBackups(repairing, FILES.client),
  ];
  if (user !== undefined)
    parts.push(
      () => planMemberKey(repairing, user),
      () => planBackups(repairing, FILES.member),
      () => planCa(repairing, user),
      () => planDirectory(repairing, user),
    );
  // What cannot be found out must not keep certificates from being renewed either.
  for (const part of parts) await part().catch((error: unknown) => plan.warnings.push(asDiagnostic(error)));
}

function planClosing(plan: Plan, path: string): void {
  plan.addRepair(`close ${path} to all but root`, () => setRights(path, { uid: 0, gid: 0, mode: 0o600 }));
}

async function planJournal({ plan }: Repairing): Promise<void> {
  const stats = await statIfPresent(FILES.journal);
  if (stats !== undefined && isLoose(stats)) planClosing(plan, await resolved(FILES.journal));
}

async function planClientKey({ plan }: Repairing): Promise<void> {
  const stats = plan.written.has(FILES.client) ? undefined : await statIfPresent(FILES.client);
  if (stats === undefined || clientRightsFor(stats) === undefined) return;
  const path = await resolved(FILES.client);
  plan.addRepair(`close ${path} to all but root, its group and its ACL`, () => narrowClientKey(path));
}

/** The mask hides all entries, such as those of a default ACL, until the site lets a group read the key. That would revive them. */
async function planClientAcl({ plan, run }: Repairing): Promise<void> {
  const stats = await statIfPresent(FILES.client);
  if (stats === undefined || isGroupReading(clientRightsFor(stats) ?? stats)) return;
  const path = await resolved(FILES.client);
  if (await hasAcl(run, path))
    plan.addRepair(`remove the ACL of ${path}, which lets nobody read`, () =>
      onPath(path, async () => writeForRoot(path, await readFile(path), run)),
    );
}

async function planMemberKey({ plan, run }: Repairing, user: KeyUser): Promise<void> {
  const stats = plan.written.has(FILES.member) ? undefined : await statIfPresent(FILES.member);
  if (stats === undefined) return;
  const path = await resolved(FILES.member);
  const isAsRuled =
    stats.uid === user.keyUid && stats.gid === user.keyGid && (stats.mode & 0o777) === MEMBER_KEY_MODE;
  if (isAsRuled && !(await hasAcl(run, path))) return;
  // A new file has no ACL, and the running member can read its key at every moment.
  plan.addRepair(`let only root and the member's group read ${path}`, () =>
    onPath(path, async () => memberKeyWriter(user, run)(path, await readFile(path))),
  );
}

/** A key that the site had before the first `join` comes back in `leave`, with these rights. */
async function noteRights({ wholeFiles }: Journal, path: string): Promise<void> {
  const record = wholeFiles[path];
  if (record?.before === undefined) return;
  const before = Buffer.from(record.before, 'base64');
  for (const one of [path, ...(await backupsOf(path))]) {
    const stats = await statIfPresent(one);
    if (stats?.size === before.length && (await readIfPresent(one))?.equals(before) === true)
      record.rights ??= { uid: stats.uid, gid: stats.gid, mode: stats.mode & 0o777 };
  }
}

/** A backup is a hard link. It is the key itself until the rename, and stays so if a run is killed just before that. */
async function planBackups({ plan, journal }: Repairing, path: string): Promise<void> {
  await noteRights(journal, path);
  const key = await statIfPresent(path);
  const isRenewed = plan.written.has(path);
  if (isRenewed && key !== undefined && isLoose(key)) planClosing(plan, nextBackupOf(await resolved(path)));
  const isWanted = (backup: Stats): boolean => isLoose(backup) && (isRenewed || backup.ino !== key?.ino);
  for (const backup of await findBackups(path, isWanted, () => Promise.resolve(journal)))
    planClosing(plan, backup);
}

async function planCa({ plan, run }: Repairing, user: KeyUser): Promise<void> {
  const stats = await statIfPresent(FILES.ca);
  if (stats === undefined || isAllowedByMode(stats, user)) return;
  const { uid, gid } = user;
  // An ACL can let the member in.
  if (uid !== undefined && gid !== undefined && !(await findRefused(run, { uid, gid }, [['-r', FILES.ca]])))
    return;
  plan.addRepair(`let all users read ${FILES.ca}`, () => mustRun(run, 'chmod', 'a+r', FILES.ca));
}

/** Of any other closed directory, `setup/drift/user-risks.ts` warns. */
async function planDirectory({ plan, run }: Repairing, user: KeyUser): Promise<void> {
  const stats = await statIfPresent(KEY_DIRECTORY);
  if (stats === undefined || isAllowedByMode(stats, user) || !(await isPlain(stats, user, run))) return;
  plan.addRepair(`let the member's group enter ${KEY_DIRECTORY}`, async () => {
    // With the right to write, the member could replace files that root runs.
    await mustRun(run, 'chmod', 'g-rw', KEY_DIRECTORY);
    await mustRun(run, 'env', NO_WINBIND, 'chgrp', SERVICE, KEY_DIRECTORY);
    await mustRun(run, 'chmod', 'ug+x', KEY_DIRECTORY);
  });
}
