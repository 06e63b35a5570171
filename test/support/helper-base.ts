import { mkdir, rename, writeFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { ctdbEnvironment, isStarved, MutexParent, STARVED_TRIES } from './mutex-parent.ts';
import { removeTemporaryDirectory, temporaryDirectory } from './processes.ts';
import { needRealTime } from './real-time.ts';

const DEFAULT_TTL_S = 9;

/**
 * A `CTDB_BASE` with a config file for whatever the tests put behind the endpoints, and a parent that runs helpers.
 * Unlike `LockBench` it asks etcd nothing itself, so it does not care about logins or whether there is an etcd at all.
 */
export class HelperBase {
  /** `CTDB_BASE`. */
  base;
  /** One of `CHANNELS`, for all helpers that it runs. */
  channel = 'pipe';
  #wrap;
  #ttlS;

  constructor(base, wrap) {
    this.base = base;
    this.#wrap = wrap;
    this.restartParent();
  }

  /** @param wrap a command in front of the parent, see `MutexParent.start` */
  static async make(settings, wrap = []) {
    const base = new HelperBase(await temporaryDirectory('base'), wrap);
    await base.configure(settings);
    return base;
  }

  get configFile() {
    return join(this.base, 'etcd');
  }

  get environment() {
    return ctdbEnvironment(this.base);
  }

  /** Writes the config file anew; nobody else may read it, for it can hold a password. */
  async configure(settings) {
    this.#ttlS = settings.lock_ttl;
    const lines = Object.entries(settings).flatMap(([key, value]) =>
      value === undefined ? [] : [`${key} = ${value}\n`],
    );
    await writeFile(this.configFile, lines.join(''), { mode: 0o600 });
  }

  /** Forks and executes one helper as CTDB does. `env` adds to `environment`. */
  run({ environment = this.environment, env, ...options } = {}) {
    return this.parent.run({ channel: this.channel, ...options, env: { ...environment, ...env } });
  }

  /** Runs a helper until `isWanted`, again only where the machine had too much else to do for it. */
  async #answered(options, isWanted) {
    for (let tries = 1; ; tries += 1) {
      const helper = await this.run(options);
      if ((await helper.answer()) !== '0') await helper.exited();
      // A starved helper can also miss the second in which it looks for the Python helper's lock.
      if (isStarved(helper) && helper.stderr.includes('[python-unknown]') && tries < STARVED_TRIES) {
        await helper.release();
        continue;
      }
      if (isWanted(helper)) return helper;
      const said = `Helper answered "${helper.bytes}": ${helper.stderr}`;
      if (helper.bytes !== '3' || !isStarved(helper)) throw new Error(said);
      if (tries === STARVED_TRIES)
        throw new Error(`The machine is too busy: the load is ${loadavg()[0].toFixed()}. ${said}`);
    }
  }

  /** Runs a helper and waits for its answer, whichever that is. */
  ask() {
    return this.#answered({}, (helper) => helper.bytes !== '3' || !isStarved(helper));
  }

  /** Runs a helper that has to answer `0`. */
  async hold(options = {}) {
    if (this.#ttlS < DEFAULT_TTL_S) needRealTime(`A lease of only ${this.#ttlS} s`);
    return this.#answered(options, ({ bytes }) => bytes === '0');
  }

  /** Runs a helper that has to answer `1`; resolves when it has ended. */
  contend(options = {}) {
    return this.#answered(options, ({ bytes }) => bytes === '1');
  }

  /** Runs a helper that has to answer `3` and say why in a line with one of these identifiers; resolves when it has ended. */
  refuse(...ids) {
    return this.#answered(
      {},
      ({ bytes, stderr }) => bytes === '3' && ids.some((id) => stderr.endsWith(`[${id}]\n`)),
    );
  }

  /** A new parent, also in place of the old one, which was killed. */
  restartParent() {
    this.parent = MutexParent.start(this.#wrap);
  }

  /** Puts an executable shell script into `bin/` of the base and returns that directory, for `PATH`. */
  async script(name, body) {
    const directory = join(this.base, 'bin');
    await mkdir(directory, { recursive: true });
    // In one step: a helper may be about to run the one before.
    await writeFile(join(directory, `${name}.new`), `#!/bin/sh\n${body}\n`, { mode: 0o755 });
    await rename(join(directory, `${name}.new`), join(directory, name));
    return directory;
  }

  /** Ends the parent and its helpers. */
  async [Symbol.asyncDispose]() {
    await this.parent[Symbol.asyncDispose]();
    removeTemporaryDirectory(this.base);
  }
}
