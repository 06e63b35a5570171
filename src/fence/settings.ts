/** The configuration of a process that runs for months. It is read before each use, and the last good one is kept. */
import { type Clock, sleepUntil } from '../base/clock.ts';
import { errorText } from '../base/errors.ts';
import type { Config } from '../config/config.ts';
import { STEP_MS } from './timing.ts';

/** Where the lock is. `config` has its endpoints, also with `srv_domain`. */
export interface LockPlace {
  readonly config: Config;
  readonly directory: string;
}

interface Tools {
  readonly clock: Clock;
  readonly load: () => Promise<Config>;
  readonly findEndpoints: (config: Config) => Promise<Config>;
  readonly findDirectory: (config: Config) => Promise<string>;
  readonly onFailure: (what: string) => void;
}

export class Settings {
  readonly #tools: Tools;
  #file: Config | undefined;
  #place: LockPlace | undefined;
  #locating: Promise<void> | undefined;

  constructor(tools: Tools) {
    this.#tools = tools;
  }

  /** A fence that has never read its file is enabled. */
  async isEnabled(): Promise<boolean> {
    await this.#inTime(this.#readFile());
    return this.#file?.fence ?? true;
  }

  /** Undefined if the lock has never been found. */
  async place(): Promise<LockPlace | undefined> {
    this.#locating ??= this.#locate().finally(() => (this.#locating = undefined));
    await (this.#place === undefined ? this.#locating : this.#inTime(this.#locating));
    return this.#place;
  }

  /** A partition can take the file or DNS away, and the fence cannot wait for them. */
  async #inTime(work: Promise<void>): Promise<void> {
    const { clock } = this.#tools;
    const done = new AbortController();
    await Promise.race([work, sleepUntil(clock, clock.now() + STEP_MS, done.signal)]);
    done.abort('unwanted');
  }

  async #readFile(): Promise<void> {
    try {
      const config = await this.#tools.load();
      // A missing file means the defaults, unless there was one.
      if (config.file === undefined && this.#file?.file !== undefined)
        throw new Error(`${this.#file.file} is gone`);
      this.#file = config;
    } catch (error) {
      this.#fail(error);
    }
  }

  async #locate(): Promise<void> {
    const { findEndpoints, findDirectory } = this.#tools;
    await this.#readFile();
    if (this.#file === undefined) return;
    try {
      // The lock cannot be renamed while CTDB runs, and testparm can hang while CTDB has no leader.
      const directory = this.#place?.directory ?? (await findDirectory(this.#file));
      this.#place = { directory, config: await findEndpoints(this.#file) };
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    const result =
      this.#place === undefined
        ? 'has no configuration, and stops this node when another is lost'
        : 'keeps its last configuration';
    this.#tools.onFailure(`The fence ${result}: ${errorText(error)}; run ctdb_etcd_lock check`);
  }
}
