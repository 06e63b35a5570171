/**
 * What `join` has written, and what stood there before, so that `leave` can take exactly that back. It is saved
 * before the first step, so it covers an interrupted run too.
 */
import { dirname } from 'node:path';
import type { Advice, Diagnostic } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import { backupsOf } from '../node/backups.ts';
import { makeDirectory, onPath, type Rights, writeAtomically } from '../node/files.ts';
import { FILES } from '../node/layout.ts';
import { readIfPresent } from '../node/read.ts';
import { EDITED_FILES, type EditedFile } from './ctdb-files.ts';
import { linesSetting, valueIn, withSettings } from './settings.ts';

interface Change {
  /** Every value that `join` has given the key. None if it has removed the key. */
  readonly values: readonly string[];
  /** The lines that set the key before. */
  readonly before: readonly string[];
}

export interface FileChanges {
  readonly isCreated: boolean;
  readonly keys: Record<string, Change>;
}

interface WholeFile {
  /** The file that `join` replaced, in base64. */
  readonly before?: string;
  /** The rights that it had, if it is a key. Its backup keeps its ACL, of which the mode has the mask. */
  rights?: Rights;
  /** SHA-256 of each text that `join` has written. */
  written: readonly string[];
}

export interface Journal {
  readonly format: typeof FORMAT;
  clusterId: string;
  readonly files: Partial<Record<EditedFile, FileChanges>>;
  /** By path. */
  readonly wholeFiles: Record<string, WholeFile>;
  /** The text of the nodes file, if all of it is from `join`. */
  nodes?: string;
  /** The backups that were there before the first `join`. They are the site's, whatever is in them. */
  readonly earlierBackups: readonly string[];
  /** What a run has not got to say, and the next one cannot find out any more. */
  unfinished?: (Unsaid & { readonly inParts?: Unsaid }) | undefined;
}

/** A stored journal can have its advice as plain text, and the same in parts under `inParts`. */
interface Unsaid {
  readonly warnings: readonly Diagnostic[];
  readonly next: readonly Advice[];
  /** The running member has older settings than its files. */
  readonly isRestartDue?: boolean;
}

const FORMAT = 1;

export const emptyJournal = (clusterId: string): Journal => ({
  format: FORMAT,
  clusterId,
  files: {},
  wholeFiles: {},
  earlierBackups: [],
});

/** The backups of a file that `join` may have made, the newest first. */
export async function laterBackupsOf({ earlierBackups }: Journal, path: string): Promise<string[]> {
  return (await backupsOf(path)).filter((backup) => !earlierBackups.includes(backup));
}

/** These two fields were added to the format, so a stored journal can lack them. */
type StoredJournal = Omit<Journal, 'wholeFiles' | 'earlierBackups'> & Partial<Journal>;

export async function readJournal(): Promise<StoredJournal | undefined> {
  const bytes = await readIfPresent(FILES.journal);
  if (bytes === undefined) return undefined;
  let format: unknown;
  try {
    const journal = JSON.parse(bytes.toString()) as StoredJournal;
    ({ format } = journal);
    if (format === FORMAT && Object.values(journal.files).every(({ keys }) => typeof keys === 'object'))
      return journal;
  } catch {
    // The parser's message quotes the text, which can have an old password in it.
  }
  if (Number(format) > FORMAT)
    throw new SetupError('setup-damaged', `a later release wrote ${FILES.journal}`, 'upgrade this program');
  const remedy = "remove it; the backups of CTDB's files then serve instead";
  throw new SetupError('setup-damaged', `${FILES.journal} is damaged`, remedy);
}

export function saveJournal(journal: Journal): Promise<void> {
  return onPath(FILES.journal, async () => {
    await makeDirectory(dirname(FILES.journal), 0o755);
    await writeAtomically(FILES.journal, `${JSON.stringify(journal, undefined, 2)}\n`, { mode: 0o600 });
  });
}

/** Whether the lines of a key are still as `join` left them. */
function isAsSet(lines: readonly string[], { values }: Pick<Change, 'values'>): boolean {
  const [line, another] = lines;
  return line === undefined ? values.length === 0 : another === undefined && values.includes(valueIn(line));
}

/** The file with these settings. The journal takes note of those that it did not have. */
export function edit(
  journal: Journal,
  name: EditedFile,
  file: Buffer | undefined,
  settings: Readonly<Record<string, string | number | undefined>>,
): Buffer {
  const { keys } = (journal.files[name] ??= { isCreated: file === undefined, keys: {} });
  for (const [key, value] of Object.entries(settings)) {
    const lines = linesSetting(file, key, EDITED_FILES[name]);
    const values = value === undefined ? [] : [String(value)];
    if (isAsSet(lines, { values })) continue;
    const earlier = keys[key];
    keys[key] =
      earlier !== undefined && value !== undefined && isAsSet(lines, earlier)
        ? { values: [...new Set([...earlier.values, ...values])], before: earlier.before }
        : { values, before: lines };
  }
  return withSettings(file, settings, EDITED_FILES[name]);
}

/** The keys that took the place of those that `join` removed. */
const SUCCESSORS = ['cluster lock', 'hosts'];

/** The file without what `join` set and nobody has changed since; with `only`, just without that key. */
export function undo(journal: Journal, name: EditedFile, file: Buffer, only?: string): Buffer {
  const changes = Object.entries(journal.files[name]?.keys ?? {}).filter(([key]) => key === (only ?? key));
  const isUnchanged = ([key, change]: [string, Change]): boolean =>
    isAsSet(linesSetting(file, key, EDITED_FILES[name]), change);
  // An old `recovery lock` or `host` would contradict the lock or the hosts that somebody has set since.
  const isSuperseded = changes.some((change) => SUCCESSORS.includes(change[0]) && !isUnchanged(change));
  const undone = changes.filter(isUnchanged).filter(([, { values }]) => values.length > 0 || !isSuperseded);
  const settings = Object.fromEntries(undone.map(([key, { before }]) => [key, before]));
  return withSettings(file, settings, EDITED_FILES[name]);
}
