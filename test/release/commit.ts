// The commit that is verified, and the record of the steps that have passed or failed for it.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The last pass of each step, and its failures with the same files. No step depends on this file, so the commit that adds a
 * pass has that pass too.
 */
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
    const entry = this.#entryOf(step);
    return entry.commit === undefined ? undefined : entry;
  }

  /** The log of each run that has failed with the same command and files. */
  failuresOf(step) {
    return this.#entryOf(step).failures ?? [];
  }

  recordPass(step, seconds) {
    this.#update(step, { commit: this.id, seconds });
  }

  recordFailure(step, log) {
    this.#update(step, { failures: [...this.failuresOf(step), log] });
  }

  #entryOf(step) {
    const inputs = this.#hashInputs(step);
    const entry = this.#readRecord()[step.name];
    return entry?.inputs === inputs ? entry : { inputs };
  }

  #update(step, fields) {
    const record = { ...this.#readRecord(), [step.name]: { ...this.#entryOf(step), ...fields } };
    writeFileSync(join(this.root, RECORD), `${JSON.stringify(record, null, 2)}\n`);
  }

  #readRecord() {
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
