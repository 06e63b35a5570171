import { constants, existsSync, realpathSync } from 'node:fs';
import { access, link, realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { RunCommand } from '../../base/command.ts';
import type { Advice, Diagnostic } from '../../base/diagnostic.ts';
import { asDiagnostic, SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { say } from '../../cli/layout.ts';
import { type Output, printable } from '../../cli/output.ts';
import { utf8Of } from '../../config/text-file.ts';
import { createLike } from './acl.ts';
import { nextBackupOf } from './backups.ts';
import { makeDirectory, onPath, removeFile, writeAtomically } from './files.ts';
import { mustRun } from './must-run.ts';
import { readIfPresent } from './read.ts';

export interface Step {
  /** What it does, in the imperative. */
  readonly text: string;
  readonly apply: () => Promise<unknown>;
  /** If it fails, that is a warning, and the other steps go on. */
  readonly isRepair?: boolean;
}

export interface FileOptions {
  /** For a secret. Without it, a file keeps its owner, mode and ACL, and all users may read a new one. */
  readonly write?: ((path: string, content: string | Buffer) => Promise<void>) | undefined;
  /** The step lists the lines that go and come, as this function shows them. */
  readonly show?: (line: string) => string;
  readonly hasBackup?: boolean;
}

function changedLines(
  before: string | Buffer,
  after: string | Buffer,
  show: (line: string) => string,
): string[] {
  const linesOf = (content: string | Buffer): string[] =>
    utf8Of(Buffer.from(content)).toString().match(/\S.*/g) ?? [];
  const only = (sign: string, these: string[], others: string[]): string[] =>
    these.filter((line) => !others.includes(line)).map((line) => `      ${sign} ${printable(show(line))}`);
  const [old, wanted] = [linesOf(before), linesOf(after)];
  return [...only('-', old, wanted), ...only('+', wanted, old)];
}

/** A path as the plan found it. Both are undefined if there is no file. */
interface Found {
  /** Where its links lead. */
  readonly real: string | undefined;
  readonly content: Buffer | undefined;
}

async function find(path: string): Promise<Found> {
  const content = await readIfPresent(path);
  return { real: content && realpathSync(path), content };
}

/**
 * The steps from the present state of the node to the wanted one. Making a plan changes nothing. The plan keeps each file as
 * it found it, and no step touches one that has changed since.
 */
export class Plan {
  readonly steps: Step[] = [];
  readonly warnings: Diagnostic[] = [];
  /** They change nothing, and come after all steps, so that a fault does not keep certificates from being renewed. */
  readonly checks: (() => Promise<void>)[] = [];
  /** What is left for the administrator to do. */
  readonly next: Advice[] = [];
  /** The member needs a restart, and has not been told so yet. */
  isRestartDue = false;
  /** The files that a step writes anew. */
  readonly written = new Set<string>();
  readonly #run: RunCommand;
  readonly #found = new Map<string, Found>();

  constructor(run: RunCommand) {
    this.#run = run;
  }

  /** Like `readIfPresent`, but always the content that the first call found. */
  async read(path: string): Promise<Buffer | undefined> {
    if (!this.#found.has(path)) this.#found.set(path, await find(path));
    return this.#found.get(path)?.content;
  }

  async #refuseChanged(paths: Iterable<string>): Promise<void> {
    for (const path of paths)
      if (!isDeepStrictEqual(await find(path), this.#found.get(path)))
        throw new SetupError(
          'setup-changed',
          `${quote(path)} has changed since the steps were planned`,
          'repeat the command',
        );
  }

  /** Takes the steps in their order, or only prints them. */
  async apply(isDry: boolean, out: Output, interrupted: AbortSignal): Promise<void> {
    if (!isDry) await this.#refuseChanged(this.#found.keys());
    for (const { text, apply, isRepair } of this.steps) {
      if (interrupted.aborted)
        throw new SetupError('join-interrupted', 'interrupted', 'repeat the command to finish');
      try {
        if (!isDry) await apply();
        say(out, `${isDry ? 'Would' : 'Done:'} ${text}`);
      } catch (error) {
        if (isRepair !== true) throw error;
        const { id, message, remedy } = asDiagnostic(error);
        this.warnings.push({ id, message: `cannot ${text}: ${message}`, remedy });
      }
    }
  }

  /** Plans a step that changes files. Each has to have been read. */
  addChange(text: string, paths: readonly string[], change: Step['apply']): void {
    this.steps.push({ text, apply: () => this.#refuseChanged(paths).then(change) });
  }

  addRepair(text: string, apply: Step['apply']): void {
    this.steps.push({ text, apply, isRepair: true });
  }

  /** Plans to remove a file, if there is one. */
  async addRemoval(path: string): Promise<void> {
    if ((await this.read(path)) !== undefined)
      this.addChange(`remove ${path}`, [path], () => removeFile(path));
  }

  addCommand(program: string, ...args: readonly string[]): void {
    const text = `run ${[program, ...args].join(' ')}`;
    this.steps.push({ text, apply: () => mustRun(this.#run, program, ...args) });
  }

  /**
   * Plans to write a file, unless it is as wanted. The old one is kept as a backup, with its rights.
   * @returns whether the file changes
   */
  async addFile(
    name: string,
    content: string | Buffer,
    { write, show, hasBackup = true }: FileOptions = {},
  ): Promise<boolean> {
    const before = await this.read(name);
    if (before?.equals(Buffer.from(content)) === true) return false;
    // A symbolic link stays one.
    const path = before === undefined ? name : await realpath(name);
    let parent = dirname(path);
    while (!existsSync(parent)) parent = dirname(parent);
    await onPath(parent, () => access(parent, constants.W_OK));
    if (before !== undefined) await onPath(path, () => access(path, constants.W_OK));
    const backup = nextBackupOf(path);
    const likeOld = { create: (temporary: string) => createLike(this.#run, path, temporary) };

    const change = async (): Promise<void> => {
      await makeDirectory(dirname(path), 0o755); // the member has to reach its files
      // Not every file system has hard links.
      if (before !== undefined && hasBackup)
        await link(path, backup).catch(() => writeAtomically(backup, before, likeOld));
      if (write !== undefined) return write(path, content);
      return writeAtomically(path, content, before ? likeOld : { mode: 0o644, owner: { uid: 0, gid: 0 } });
    };
    const text =
      before === undefined ? `create ${path}` : `update ${path}${hasBackup ? ` (backup: ${backup})` : ''}`;
    const lines = show === undefined ? [] : changedLines(before ?? '', content, show);
    this.addChange([text, ...lines].join('\n'), [name], () => onPath(path, change));
    this.written.add(name);
    return true;
  }
}
