import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../src/commands/check/check.ts';
import { makeRealClock } from '../../src/process/real-clock.ts';
import { temporaryDirectory } from './processes.ts';

/** A node for `check` in this process: a `CTDB_BASE` with its files, and programs that are there only as texts. */
export class CheckedNode {
  base;
  /** What a program prints when `check` runs it, by its name. */
  programs = {};

  static async make(settings) {
    const node = new CheckedNode();
    node.base = await temporaryDirectory('node');
    await node.configure(settings);
    return node;
  }

  async write(name, text) {
    const path = join(this.base, name);
    await writeFile(path, text, { mode: 0o600 });
    return path;
  }

  configure(settings) {
    const lines = Object.entries(settings).flatMap(([key, value]) =>
      value === undefined ? [] : [`${key} = ${value}\n`],
    );
    return this.write('etcd', lines.join(''));
  }

  /** The findings of `check --json`, with its verdict. */
  async check(configFile) {
    let text = '';
    const out = { write: (more) => (text += more), isTerminal: false, hasColor: false };
    await run(
      { options: { config: configFile, json: true } },
      {
        clock: makeRealClock(),
        host: { hostName: 'node1', isDead: () => false },
        run: async (name, args) => {
          const said = this.programs[name];
          const stdout = typeof said === 'function' ? await said(args) : said;
          return stdout === undefined ? { kind: 'missing' } : { kind: 'exited', code: 0, stdout, stderr: '' };
        },
        env: { CTDB_BASE: this.base, SMB_CONF_PATH: join(this.base, 'smb.conf') },
        out,
        err: out,
        interrupted: new AbortController().signal,
        version: 'test',
      },
    );
    return JSON.parse(text);
  }
}

/** The findings with this identifier. */
export const withId = ({ results }, id) => results.filter((finding) => finding.id === id);
