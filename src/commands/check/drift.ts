/** Compares this node with the description from which `join` sets it up. */
import type { RunCommand } from '../../base/command.ts';
import { asDiagnostic, DiagnosticError } from '../../base/errors.ts';
import type { Node } from '../../bundle/cluster.ts';
import { PROGRAM } from '../../cli/table.ts';
import type { CtdbFacts } from '../../inspect/ctdb.ts';
import type { JoinedRisk } from '../../inspect/joined.ts';
import { findClosed, findOpenBackups, isOpen, obstacleAt } from '../../setup/access.ts';
import { FILES, SERVICE } from '../../setup/layout.ts';
import { findDataPlace } from '../../setup/member-data.ts';
import { findUser, type MemberUser } from '../../setup/member-user.ts';
import type { NodeFile } from '../../setup/node-files.ts';
import {
  findForeignBackups,
  findForeignData,
  findTakenIds,
  foreignDataRisk,
  IF_STOLEN,
  isKeyForeign,
  takenIdsRisk,
} from '../../setup/old-ids.ts';
import { readIfPresent, statIfPresent } from '../../setup/plan.ts';
import { isMasked } from '../../setup/whole-files.ts';

export const JOIN = `run ${PROGRAM} join with this node's latest bundle`;

const listed = (paths: readonly string[]): string => [...new Set(paths)].join(', ');

/** For `catch`: what could not be found out is a risk too. */
function doubt(about: string, error: unknown): JoinedRisk {
  return {
    message: `cannot tell ${about}: ${asDiagnostic(error).message}`,
    remedy: 'fix that, and repeat the check',
    needsRoot: process.getuid?.() !== 0,
  };
}

const withoutComments = (text: string): string => text.replace(/^(?:#.*)?\n/gm, '');

interface Drift {
  readonly missing?: string;
  readonly outdated?: string;
  readonly open?: readonly string[];
  readonly doubt?: JoinedRisk;
}

async function driftOf({ path, content, isSecret, mayBeMasked }: NodeFile): Promise<Drift> {
  // First, because `isMasked` and the search for backups would wait for a file system that hangs.
  const stats = await statIfPresent(path);
  if (stats === undefined) return content === undefined ? {} : { missing: path };
  if (mayBeMasked && isMasked(path)) return {};
  const text = async (): Promise<string> => withoutComments((await readIfPresent(path))?.toString() ?? '');
  const drift =
    typeof content === 'string' && (await text()) !== withoutComments(content) ? { outdated: path } : {};
  if (!isSecret) return drift;
  const open = isOpen(stats) ? [path] : [];
  return findOpenBackups(path).then(
    (backups) => ({ ...drift, open: [...open, ...backups] }),
    (error: unknown) => ({ ...drift, open, doubt: doubt('who may read the backups of secrets', error) }),
  );
}

export async function compareFiles(
  files: readonly NodeFile[],
): Promise<{ outdatedFiles: string[]; risks: JoinedRisk[] }> {
  const drifts = await Promise.all(
    files.map((file) =>
      driftOf(file).catch((error: unknown): Drift => ({
        doubt: doubt('whether the files of join are intact', error),
      })),
    ),
  );
  const [missing, open] = [
    drifts.flatMap((one) => one.missing ?? []),
    drifts.flatMap((one) => one.open ?? []),
  ];
  const doubts = drifts.flatMap((one) => one.doubt ?? []);
  const risks = [...new Map(doubts.map((one) => [one.message, one])).values()];
  if (missing.length > 0) risks.push({ message: `this node has lost ${listed(missing)}`, remedy: JOIN });
  if (open.length > 0)
    risks.push({
      message: `all users may read ${listed(open)}`,
      remedy: `${JOIN}; ${IF_STOLEN}`,
    });
  return { outdatedFiles: drifts.flatMap((one) => one.outdated ?? []), risks };
}

/**
 * Whether the member has its user to itself, and can read its files.
 * @param pid that of the member; 0 if none runs
 * @param hasAnswered so it has just read its key
 * @param dataDirectory unless local.env moves it
 * @param intactness whether its files, its program and its disk are well
 */
export async function compareUser(
  files: readonly NodeFile[],
  pid: number,
  hasAnswered: boolean,
  dataDirectory: string,
  intactness: Promise<boolean>,
  run: RunCommand,
): Promise<JoinedRisk[]> {
  const user = await findUser(run, pid).catch(asDiagnostic);
  if (user instanceof DiagnosticError) return [doubt(`whether the user ${SERVICE} exists`, user)];
  const risks: JoinedRisk[] = [];
  const lost = [...(user.uid === undefined ? ['user'] : []), ...(user.gid === undefined ? ['group'] : [])];
  if (lost.length > 0)
    risks.push({
      message: `there is no ${lost.join(' and no ')} ${SERVICE}, so the member cannot start again`,
      remedy: `${JOIN}; if /etc/passwd and /etc/group come from elsewhere, add ${SERVICE} there`,
    });
  const data = await findDataPlace(dataDirectory)
    .then((place) => findForeignData(place, user, run))
    .catch((error: unknown) => doubt("whose the member's data is", error));
  const hasOldUid = user.running !== undefined && user.running.uid !== user.uid;
  // If that directory is missing or hangs, root hears of it from the search for free space.
  if ('message' in data && (data.needsRoot !== false || hasOldUid)) risks.push(data);
  const [access, keys, others] = await Promise.all([
    compareAccess(files, user, hasAnswered, run),
    compareKeys(user, run),
    findTakenIds(user, run).catch((error: unknown) =>
      doubt("whether another user has the member's old number", error),
    ),
  ]);
  risks.push(...access);
  const isIntact = await intactness;
  const canRestart = (): boolean => isIntact && risks.length === 0;
  if (!('message' in data) && data.length > 0) risks.push(foreignDataRisk(data, user, canRestart()));
  if ('message' in others) risks.push(others);
  else if (others.length > 0) risks.push(takenIdsRisk(others, canRestart()));
  return [...risks, ...keys];
}

async function compareKeys(user: MemberUser, run: RunCommand): Promise<JoinedRisk[]> {
  const found = await Promise.all([isKeyForeign(user, run), findForeignBackups(user)]).catch(asDiagnostic);
  if (found instanceof DiagnosticError) return [doubt("which groups may read the member's keys", found)];
  const [hasKey, backups] = found;
  const keys = hasKey ? [FILES.member, ...backups] : backups;
  if (keys.length === 0) return [];
  return [
    { message: `a group other than ${SERVICE} may read ${listed(keys)}`, remedy: `${JOIN}; ${IF_STOLEN}` },
  ];
}

async function compareAccess(
  files: readonly NodeFile[],
  user: MemberUser,
  hasAnswered: boolean,
  run: RunCommand,
): Promise<JoinedRisk[]> {
  const closed = await findClosed(files, user, hasAnswered, run).catch(asDiagnostic);
  if (closed instanceof DiagnosticError) return [doubt('whether the member can read its files', closed)];
  const byMode = closed.filter(({ lack }) => lack !== undefined).map(({ path }) => path);
  const risks =
    byMode.length > 0 ? [{ message: `the member has no access to ${listed(byMode)}`, remedy: JOIN }] : [];
  return [...risks, ...closed.filter(({ lack }) => lack === undefined).map(({ path }) => obstacleAt(path))];
}

/** Whether this machine can still be the node that it has joined as. */
export function compareRole(node: Node | undefined, ctdb: CtdbFacts | undefined): JoinedRisk[] {
  if (node === undefined)
    return [
      {
        message:
          'cannot tell which files this node needs: it does not have the address with which it has joined',
        remedy: 'bring that address up',
      },
    ];
  if (!node.runsCtdb || ctdb?.daemon?.state !== 'missing') return [];
  return [
    {
      message: `CTDB is not installed, and ${node.name} has joined as a node of CTDB`,
      remedy: `stop CTDB here, install ctdb, and ${JOIN}; after a purge, first follow "Prepare a new machine" in the manual, and copy ctdb.tunables too`,
    },
  ];
}
