/** Brings files in line with their description. Their rights change only as far as they have to. */
import type { RunCommand } from '../../base/command.ts';
import { asDiagnostic, DiagnosticError } from '../../base/errors.ts';
import type { Bundle } from '../../bundle/format.ts';
import { findClosed, findOpenBackups, isOpen, obstacleAt } from '../../setup/access.ts';
import type { Journal } from '../../setup/journal.ts';
import { FILES, SERVICE } from '../../setup/layout.ts';
import type { MemberUser } from '../../setup/member-user.ts';
import { mustRun } from '../../setup/must-run.ts';
import type { NodeFile } from '../../setup/node-files.ts';
import { findForeignBackups } from '../../setup/old-ids.ts';
import { type Plan, statIfPresent } from '../../setup/plan.ts';
import { isCredential, isMasked, planWholeFile } from '../../setup/whole-files.ts';

type GroupOf = () => Promise<number>;

/** The group by which the member reads its key. One that runs is not restarted, and an earlier step may create the group. */
export const memberGroupOf =
  ({ running }: MemberUser, run: RunCommand): GroupOf =>
  async () =>
    running?.gid ?? Number((await mustRun(run, 'getent', 'group', SERVICE)).split(':')[2]);

export function planGroup(plan: Plan, path: string, groupOf: GroupOf): void {
  plan.addGroup(`let the member's group read ${path}`, path, groupOf);
}

/** @returns the files whose content changes */
export async function planFiles(
  plan: Plan,
  journal: Journal,
  files: readonly NodeFile[],
  bundle: Bundle,
  groupOf?: GroupOf,
): Promise<NodeFile[]> {
  const changed = [];
  for (const file of files) {
    const { path, content, isSecret, isForMember, mayBeMasked } = file;
    if (mayBeMasked && isMasked(path)) continue;
    const text = typeof content === 'object' ? bundle[content.pem] : content;
    const memberGroup = isForMember && groupOf;
    // A renewed key keeps the rights of the old one. A key of the site is put aside as it is, and passes on nothing.
    const isNewSecret = isSecret && text !== undefined && !isCredential((await plan.read(path)) ?? '');
    if (isSecret && !isNewSecret && isOpen(await statIfPresent(path))) {
      // The member may be reading its key only because all users can.
      if (memberGroup) planGroup(plan, path, memberGroup);
      plan.addCommand('chmod', 'o-rwx', path);
    }
    for (const backup of isSecret ? await findOpenBackups(path) : [])
      plan.addCommand('chmod', 'o-rwx', backup);
    const options = isNewSecret ? { secret: { groupOf: memberGroup } } : {};
    if (text !== undefined && (await planWholeFile(plan, journal, path, text, options))) changed.push(file);
  }
  return changed;
}

/** The backups of the member's key keep their group, also the one that this run is about to make. */
export async function planKeyBackups(
  plan: Plan,
  user: MemberUser,
  isRenewed: boolean,
  run: RunCommand,
): Promise<void> {
  const key = isRenewed ? await statIfPresent(FILES.member) : undefined;
  const hasOldGid = key && [key, user.running ?? key].some(({ gid }) => gid !== 0 && gid !== user.gid);
  if (hasOldGid !== true && (await findForeignBackups(user)).length === 0) return;
  plan.steps.push({
    text: `take the backups of ${FILES.member} from groups other than ${SERVICE}`,
    apply: async () => {
      for (const backup of await findForeignBackups(user)) await mustRun(run, 'chgrp', '0', backup);
    },
  });
}

/** Opens to the member what it needs. That comes after `planFiles`, because a closed directory may be all that hides a key. */
export async function planMemberAccess(
  plan: Plan,
  files: readonly NodeFile[],
  user: MemberUser,
  run: RunCommand,
): Promise<void> {
  const closed = await findClosed(files, user, false, run).catch(asDiagnostic);
  // The doubt must not keep certificates from being renewed.
  if (closed instanceof DiagnosticError) {
    plan.warnings.push(closed);
    return;
  }
  for (const { path, lack, isSecret } of closed)
    if (lack === undefined) plan.warnings.push({ id: 'joined-at-risk', ...obstacleAt(path) });
    else if (isSecret && lack !== 'u+r') planGroup(plan, path, memberGroupOf(user, run));
    else plan.addCommand('chmod', lack, path);
}
