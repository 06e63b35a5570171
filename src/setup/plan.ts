import { constants, existsSync } from 'node:fs';
import { access, chmod, link, mkdir, readFile, realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { RunCommand } from '../base/command.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { mustRun, onPath, writeAtomically } from '../bundle/system.ts';
import { printable } from '../cli/output.ts';
import { utf8Of } from '../config/text-file.ts';

export interface Step {
  /** What it does, in the imperative. */
  readonly text: string;
  readonly apply: () => Promise<unknown>;
}

interface FileOptions {
  /** Only root and the user `reader` may read the file. Other files keep their owner and mode. */
  readonly isSecret?: boolean;
  readonly reader?: string;
  /** The step lists the lines that go and come, as this function shows them. */
  readonly show?: (line: string) => string;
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

/** The content of a file; undefined when there is none. */
export const readIfPresent = async (path: string): Promise<Buffer | undefined> =>
  existsSync(path) ? onPath(path, () => readFile(path)) : undefined;

/** The steps from the present state of the node to the wanted one. Making a plan changes nothing. */
export class Plan {
  readonly steps: Step[] = [];
  readonly warnings: Diagnostic[] = [];
  /** What is left for the administrator to do. */
  readonly next: string[] = [];
  readonly #run: RunCommand;

  constructor(run: RunCommand) {
    this.#run = run;
  }

  addCommand(program: string, ...args: readonly string[]): void {
    const text = `run ${[program, ...args].join(' ')}`;
    this.steps.push({ text, apply: () => mustRun(this.#run, program, ...args) });
  }

  /**
   * Plans to write a file, unless it is as wanted. The old one is kept under the name that `cp --backup=numbered` gives it.
   * @returns whether the file changes
   */
  async addFile(
    name: string,
    content: string | Buffer,
    { isSecret = false, reader, show }: FileOptions = {},
  ): Promise<boolean> {
    const before = await readIfPresent(name);
    if (before?.equals(Buffer.from(content)) === true) return false;
    // A symbolic link stays one.
    const path = before === undefined ? name : await realpath(name);
    const old = before === undefined ? undefined : await stat(path);
    const missing: string[] = [];
    let parent = dirname(path);
    for (; !existsSync(parent); parent = dirname(parent)) missing.unshift(parent);
    await onPath(parent, () => access(parent, constants.W_OK));
    if (old !== undefined) await onPath(path, () => access(path, constants.W_OK));
    let number = 1;
    while (existsSync(`${path}.~${number}~`)) number += 1;
    const backup = `${path}.~${number}~`;

    const write = async (): Promise<void> => {
      for (const directory of missing) {
        await mkdir(directory, { recursive: true });
        await chmod(directory, 0o755); // whatever the umask is, the member has to reach its files
      }
      // The user may be one that an earlier step creates.
      const gid = reader === undefined ? 0 : Number(await mustRun(this.#run, 'id', '-g', reader));
      const owner = !isSecret && old !== undefined ? old : { uid: 0, gid };
      const mode = isSecret ? (reader === undefined ? 0o600 : 0o640) : (old?.mode ?? 0o644);
      if (old !== undefined) await link(path, backup);
      await writeAtomically(path, content, { mode, owner });
    };
    const text = old === undefined ? `create ${path}` : `update ${path} (backup: ${backup})`;
    const lines = show === undefined ? [] : changedLines(before ?? '', content, show);
    this.steps.push({ text: [text, ...lines].join('\n'), apply: () => onPath(path, write) });
    return true;
  }
}
