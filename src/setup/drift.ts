/** Compares this node with the description from which `join` sets it up. `check` asks, and so does `join` after its steps. */
import type { RunCommand } from '../base/command.ts';
import type { Advice } from '../base/diagnostic.ts';
import { asDiagnostic, DiagnosticError } from '../base/errors.ts';
import type { Environment } from '../ctdb/files/paths.ts';
import { SERVICE } from './layout.ts';
import { dataDirectoryOf, type Place } from './member-files.ts';
import { findRisks } from './member-risks.ts';
import { hasOldNumbers } from './member-user.ts';
import type { NodeFile } from './node-files.ts';
import { findJournal } from './old-journal.ts';
import { readIfPresent, statIfPresent } from './plan.ts';
import { ifRestartIsSafe, RESTART } from './restart.ts';
import { doubt, repairable, type Risk } from './risk.ts';
import { findExposed, findExposedBackups, findKeyUser, IF_STOLEN, type KeyUser } from './secrets.ts';
import { findUserRisks } from './user-risks.ts';
import { isMasked } from './whole-files.ts';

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
  /** So it has just read its key. */
  readonly hasAnswered: boolean;
}

export interface Drift {
  readonly outdatedFiles: readonly string[];
  /** Of the files, and of the member's program and disk. */
  readonly risks: readonly Risk[];
  /** Of the member's user. */
  readonly userRisks: readonly Risk[];
  /** What to say if the member needs a restart. Undefined without a member, and if a risk says that already. */
  readonly restart?: { readonly hasOldNumbers: boolean; readonly advise: () => Promise<Advice> };
}

// A comment changes nothing for the node, and neither does an `unset` of etcdctl.sh in the administrator's shell.
const essenceOf = (text: string): string => text.replace(/^(?:#.*|unset .*)?\n/gm, '');

async function compareContents(files: readonly NodeFile[]): Promise<Pick<Drift, 'outdatedFiles' | 'risks'>> {
  const stateOf = async ({ path, content, mayBeMasked }: NodeFile): Promise<'lost' | 'outdated' | Risk[]> => {
    // First, because `isMasked` would wait for a file system that hangs.
    if ((await statIfPresent(path)) === undefined) return content === undefined ? [] : 'lost';
    if (typeof content !== 'string' || (mayBeMasked && isMasked(path))) return [];
    return essenceOf((await readIfPresent(path))?.toString() ?? '') === essenceOf(content) ? [] : 'outdated';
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
  const exposedOf = async ({ path }: NodeFile): Promise<string[]> => {
    // `compareContents` has the doubt about a file that cannot be reached.
    if ((await statIfPresent(path).catch(asDiagnostic)) instanceof DiagnosticError) return [];
    const searches = [findExposed(path, user, run), findExposedBackups(path, user, () => findJournal(env))];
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

/** @param member undefined for a node without one */
export async function findDrift(
  files: readonly NodeFile[],
  member: Member | undefined,
  machine: Machine,
): Promise<Drift> {
  const { run } = machine;
  const [contents, found, needs] = await Promise.all([
    compareContents(files),
    member &&
      findKeyUser(run, member.pid).catch(doubt(`which numbers the user and the group ${SERVICE} have`)),
    member ? findRisks(run, member.program, dataDirectoryOf(member.place)) : [],
  ]);
  const [user, doubts] = Array.isArray(found) ? [undefined, found] : [found, []];
  const [secrets, ofUser] = await Promise.all([
    compareSecrets(files, user, machine),
    member && user ? findUserRisks(user, member.hasAnswered, dataDirectoryOf(member.place), run) : doubts,
  ]);
  const { outdatedFiles } = contents;
  const risks = distinct([...contents.risks, ...secrets, ...needs]);
  if (member === undefined) return { outdatedFiles, risks, userRisks: [] };

  // What the plain restart ends is not in its way.
  const faults = [...outdatedFiles, ...risks, ...ofUser.filter(({ restart }) => restart !== RESTART)];
  const advise = (restart: Advice, about?: Risk): Promise<Advice> =>
    ifRestartIsSafe(
      restart,
      faults.some((one) => one !== about),
      member.place.cluster,
      run,
    );
  const userRisks = await Promise.all(
    ofUser.map(async (risk) =>
      risk.restart === undefined
        ? risk
        : { ...risk, remedy: [risk.remedy ?? [], await advise(risk.restart, risk)] },
    ),
  );
  if (userRisks.some(({ restart }) => restart !== undefined)) return { outdatedFiles, risks, userRisks };
  const restart = { hasOldNumbers: user !== undefined && hasOldNumbers(user), advise: () => advise(RESTART) };
  return { outdatedFiles, risks, userRisks, restart };
}
