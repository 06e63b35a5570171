// The commit that is verified, and the record of the steps that have passed for it.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The last pass of each step. No step depends on this file, so the commit that adds a pass has that pass too. */
export const RECORD = 'test/release/passed.json';

export class Commit {
  /** The mode and the hash of each file, by its path. */
  #files;

  /** The commit that is checked out in `root` now. */
  constructor(root) {
    this.root = root;
    this.id = this.#git('rev-parse', 'HEAD')[0].trim();
    this.#files = new Map(this.#git('ls-tree', '-rz', this.id).map((line) => line.split('\t').reverse()));
    this.#files.delete(RECORD);
  }

  get paths() {
    return [...this.#files.keys()];
  }

  /** A file of the step that the checkout does not have as this commit has it. */
  changedFileOf(step) {
    return [
      ...this.#git('diff', '--name-only', '--no-renames', '-z', this.id),
      ...this.#git('ls-files', '--others', '--exclude-standard', '-z'),
    ].find((path) => path !== RECORD && step.dependsOn(path));
  }

  /** `{ commit, seconds }`; undefined unless the step has passed with the same command and files. */
  passOf(step) {
    const pass = this.#readPasses()[step.name];
    return pass?.inputs === this.#hashInputs(step) ? pass : undefined;
  }

  recordPass(step, seconds) {
    const pass = { inputs: this.#hashInputs(step), commit: this.id, seconds };
    const passes = { ...this.#readPasses(), [step.name]: pass };
    writeFileSync(join(this.root, RECORD), `${JSON.stringify(passes, null, 2)}\n`);
  }

  #readPasses() {
    return JSON.parse(readFileSync(join(this.root, RECORD), 'utf8'));
  }

  #hashInputs(step) {
    const inputs = [step.command, [...this.#files].filter(([path]) => step.dependsOn(path))];
    return createHash('sha256').update(JSON.stringify(inputs)).digest('hex').slice(0, 16);
  }

  #git(...args) {
    const output = execFileSync('git', ['--no-optional-locks', ...args], {
      cwd: this.root,
      encoding: 'utf8',
    });
    return output.split('\0').filter(Boolean);
  }
}
