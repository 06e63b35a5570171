/** Compares this node with the description from which `join` sets it up. `check` asks, and so does `join` after its steps. */
import type { RunCommand } from '../../base/command.ts';
import type { Advice } from '../../base/diagnostic.ts';
import { asDiagnostic, DiagnosticError } from '../../base/errors.ts';
import type { Node } from '../../bundle/cluster.ts';
import type { Environment } from '../../ctdb/files/paths.ts';
import { findJournal } from '../journal/installed.ts';
import type { Journal } from '../journal/journal.ts';
import { isMasked } from '../journal/whole-files.ts';
import { dataDirectoryOf, type Place } from '../member/files.ts';
import { findRestartObstacle, RESTART } from '../member/restart.ts';
import { hasOldNumbers } from '../member/user.ts';
import { FILES, SERVICE } from '../node/layout.ts';
import { statIfPresent, textOf } from '../node/read.ts';
import { findRisks } from './member-risks.ts';
import type { NodeFile } from './node-files.ts';
import { findPeerRisks } from './peer-risks.ts';
import { doubt, repairable, type Risk } from './risk.ts';
import { findExposed, findExposedBackups, findKeyUser, IF_STOLEN, type KeyUser } from './secrets.ts';
import { findUserRisks } from './user-risks.ts';

interface Machine {
  readonly run: RunCommand;
  readonly env: Environment;
}

export interface Member {
  readonly place: Place;
  /** The etcd that the unit runs; undefined without a unit. */
  readonly program: string | undefined;
  /** 0 if none runs. */
  readonly pid: number;
  /** It has just answered a call, for which it has read its key. */
  readonly hasAnswered: boolean;
  /** The other members to try. One that is down is no risk, but takes seconds. */
  readonly peers: readonly Node[];
}

export interface Drift {
  readonly outdatedFiles: readonly string[];
  /** Of the files, and of the member's program, disk and peers. */
  readonly risks: readonly Risk[];
  /** Of the member's user. */
  readonly userRisks: readonly Risk[];
  /** Its process has started before its user or group got a new number. */
  readonly hasOldNumbers: boolean;
  /** What to do instead of a restart of the member; undefined if it would come back. */
  readonly whyNoRestart: () => Promise<Advice | undefined>;
}

// A comment changes nothing for the node, and neither does an `unset` of etcdctl.sh in the administrator's shell.
const essenceOf = (text: string): string => text.replace(/^(?:#.*|unset .*)?\n/gm, '');

async function compareContents(files: readonly NodeFile[]): Promise<Pick<Drift, 'outdatedFiles' | 'risks'>> {
  const stateOf = async ({ path, content, mayBeMasked }: NodeFile): Promise<'lost' | 'outdated' | Risk[]> => {
    // First, because `isMasked` would wait for a file system that hangs.
    if ((await statIfPresent(path)) === undefined) return content === undefined ? [] : 'lost';
    if (typeof content !== 'string' || (mayBeMasked && isMasked(path))) return [];
    return essenceOf(await textOf(path)) === essenceOf(content) ? [] : 'outdated';
  };
  const states = await Promise.all(
    files.map((file) => stateOf(file).catch(doubt('whether the files of join are intact'))),
  );
  const pathsOf = (state: string): string[] =>
    files.filter((_, index) => states[index] === state).map(({ path }) => path);
  const lost = pathsOf('lost');
  return {
    outdatedFiles: pathsOf('outdated'),
    risks: [
      ...states.filter((state) => typeof state !== 'string').flat(),
      ...(lost.length > 0 ? [repairable(`this node has lost ${lost.join(', ')}`)] : []),
    ],
  };
}

async function compareSecrets(
  files: readonly NodeFile[],
  user: KeyUser | undefined,
  { run, env }: Machine,
): Promise<Risk[]> {
  const doubts: Risk[] = [];
  // Once for all backups: without a stored journal, it is inferred from all of them.
  let journal: Promise<Journal> | undefined;
  const journalOf = (): Promise<Journal> => (journal ??= findJournal(env));
  const exposedOf = async ({ path }: NodeFile): Promise<string[]> => {
    // `compareContents` has the doubt about a file that cannot be reached.
    if ((await statIfPresent(path).catch(asDiagnostic)) instanceof DiagnosticError) return [];
    const searches = [findExposed(path, user, run)];
    if (path !== FILES.journal) searches.push(findExposedBackups(path, user, journalOf));
    const noting = (error: unknown): string[] => {
      doubts.push(...doubt('who may read the secrets')(error));
      return [];
    };
    return (await Promise.all(searches.map((search) => search.catch(noting)))).flat();
  };
  const exposed = (await Promise.all(files.filter(({ isSecret }) => isSecret).map(exposedOf))).flat();
  if (exposed.length === 0) return doubts;
  return [repairable(`other users may read ${exposed.join(', ')}`, IF_STOLEN), ...doubts];
}

const distinct = (risks: readonly Risk[]): Risk[] => [
  ...new Map(risks.map((one) => [one.message, one])).values(),
];

/** @param user that of the member, if there is one */
export async function compareFiles(
  files: readonly NodeFile[],
  machine: Machine,
  user?: KeyUser,
): Promise<Pick<Drift, 'outdatedFiles' | 'risks'>> {
  const [{ outdatedFiles, risks }, secrets] = await Promise.all([
    compareContents(files),
    compareSecrets(files, user, machine),
  ]);
  return { outdatedFiles, risks: distinct([...risks, ...secrets]) };
}

/** The same, and all that the member needs for its next start. */
export async function findDrift(
  files: readonly NodeFile[],
  member: Member,
  machine: Machine,
): Promise<Drift> {
  const { run } = machine;
  const standard = dataDirectoryOf(member.place);
  // It can take seconds, so it runs beside all the rest.
  const ofPeers = findPeerRisks(member.place.node, member.peers);
  const [found, needs] = await Promise.all([
    findKeyUser(run, member.pid).catch(asDiagnostic),
    findRisks(run, member.program, standard),
  ]);
  const user = found instanceof DiagnosticError ? undefined : found;
  const [{ outdatedFiles, risks: ofFiles }, ofUser] = await Promise.all([
    compareFiles(files, machine, user),
    user === undefined
      ? doubt(`which numbers the user and the group ${SERVICE} have`)(found)
      : findUserRisks(user, member.hasAnswered, standard, run),
  ]);
  const risks = [...ofFiles, ...needs, ...(await ofPeers)];

  // Two kinds of risk do not count against a restart: the one that it is advised for, and those that every restart ends.
  const faults = [...outdatedFiles, ...risks, ...ofUser.filter(({ restart }) => restart !== RESTART)];
  const whyNoRestart = (own?: Risk): Promise<Advice | undefined> =>
    findRestartObstacle(
      faults.some((one) => one !== own),
      member.place.cluster,
      run,
    );
  const withRestart = async (risk: Risk): Promise<Risk> =>
    risk.restart
      ? { ...risk, remedy: [risk.remedy ?? [], (await whyNoRestart(risk)) ?? risk.restart] }
      : risk;
  const userRisks = await Promise.all(ofUser.map(withRestart));
  return {
    outdatedFiles,
    risks,
    userRisks,
    hasOldNumbers: user !== undefined && hasOldNumbers(user),
    whyNoRestart,
  };
}
