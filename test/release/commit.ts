// The commit that is verified, and the records in .cache/verified of the steps that have passed for it.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export class Commit {
  /** The mode and the hash of each file, by its path. */
  #files;

  /** The commit that is checked out in `root` now. */
  constructor(root) {
    this.root = root;
    this.id = this.#git('rev-parse', 'HEAD')[0].trim();
    this.#files = new Map(this.#git('ls-tree', '-rz', this.id).map((line) => line.split('\t').reverse()));
  }

  get paths() {
    return [...this.#files.keys()];
  }

  /** A file of the step that the checkout does not have as this commit has it. */
  changedFileOf(step) {
    return [
      ...this.#git('diff', '--name-only', '--no-renames', '-z', this.id),
      ...this.#git('ls-files', '--others', '--exclude-standard', '-z'),
    ].find(step.dependsOn);
  }

  /** Where the step keeps its log and what it has measured. */
  directoryOf(step) {
    return this.#directoryOf(step, (path) => step.dependsOn(path) && !step.marks?.includes(path));
  }

  /** It is named after the step's command and these files, so each commit that has the same ones finds it. */
  #directoryOf(step, counts) {
    const inputs = [step.command, [...this.#files].filter(([path]) => counts(path))];
    const hash = createHash('sha256').update(JSON.stringify(inputs)).digest('hex');
    return join(this.root, '.cache/verified', step.name, hash.slice(0, 16));
  }

  /** `{ commit, seconds }`; undefined unless the step has passed. */
  passOf(step) {
    const file = join(this.#directoryOf(step, step.dependsOn), 'passed');
    return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
  }

  recordPass(step, seconds) {
    const directory = this.#directoryOf(step, step.dependsOn);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'passed.new'), JSON.stringify({ commit: this.id, seconds }));
    renameSync(join(directory, 'passed.new'), join(directory, 'passed'));
  }

  #git(...args) {
    const output = execFileSync('git', ['--no-optional-locks', ...args], {
      cwd: this.root,
      encoding: 'utf8',
    });
    return output.split('\0').filter(Boolean);
  }
}
