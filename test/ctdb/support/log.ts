import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs';
import { RULE } from '../../../src/fence/rule.ts';
import { waitFor } from '../../support/wait.ts';

// `fence-inactive` only follows a stop or a ban by somebody else.
const CAUSES = RULE.map(([verdict]) => verdict).filter((verdict) => /^fence-(?!inactive)/.test(verdict));

/** The fence's line when it stops a node, with the identifier of the cause. */
export const FENCED = new RegExp(`\\[(${CAUSES.join('|')})\\]$`);
/** CTDB has waited for its leader timeout: nobody called the election, or its first round had no winner. */
export const LEADER_TIMEOUT = /^Leader broadcast timeout/;
/** ctdbd has acted on a ban. */
export const BANNED = /^Banning this node/;
/** ctdbd has acted on a ban or on `ctdb stop`. */
export const INACTIVE = /^Making node INACTIVE/;
/** CTDB's own ban, of RecoveryBanPeriod. */
export const LONG_BAN = /^Banning this node for 300 seconds/;
/** From here on, smbd takes the other node's opens for stale. */
export const GIVEN_UP = /^dead count reached|: node \S+ is dead/;
/** The end of a recovery, on each node that took part. */
export const RECOVERED = /^Recovery has finished/;

// Milliseconds are all that Date knows of a fraction, so that is taken apart.
const LINE = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d+)(\S+) \S+ ([^[ ]+)\[\d+\]: ?(.*)$/;

// CTDB 4.13 writes neither the zone, which is UTC on the nodes, nor the host.
const OLD_TIME = /^(\d{4})\/(\d\d)\/(\d\d) (\S+)/;

function parse(written) {
  const line = written.replace(OLD_TIME, '$1-$2-$3T$4Z host');
  const [, second = '', fraction = '', zone = '', program = '', text = ''] = LINE.exec(line) ?? [];
  if (second === '') return undefined; // a text of several lines has only one time
  return { atMs: Date.parse(second + zone) + Number(fraction) * 1000, program, text };
}

/** CTDB's log file of one node, read as it grows. */
export class CtdbLog {
  file;
  #lines = [];
  #offset = 0;
  #rest = '';

  constructor(file) {
    this.file = file;
  }

  /** All lines until now. */
  get lines() {
    this.#read();
    return this.#lines;
  }

  /** A place in the log: what comes after it is new. */
  get end() {
    return this.lines.length;
  }

  /** The lines from place `from` on that match. */
  grep(pattern, from = 0) {
    return this.lines.slice(from).filter(({ text }) => pattern.test(text));
  }

  /** Resolves to the first line from place `from` on that matches. */
  awaitLine(pattern, from, options = {}) {
    return waitFor(`${this.file} has a line ${String(pattern)}`, () => this.grep(pattern, from)[0], {
      withinMs: 60_000,
      everyMs: 50,
      ...options,
    });
  }

  #read() {
    if (!existsSync(this.file)) return;
    const file = openSync(this.file, 'r');
    try {
      const size = fstatSync(file).size;
      if (size === this.#offset) return;
      const chunk = Buffer.alloc(size - this.#offset);
      this.#offset += readSync(file, chunk, 0, chunk.length, this.#offset);
      const lines = (this.#rest + chunk.toString('utf8')).split('\n');
      this.#rest = lines.pop() ?? '';
      for (const line of lines) {
        const parsed = parse(line);
        if (parsed !== undefined) this.#lines.push(parsed);
      }
    } finally {
      closeSync(file);
    }
  }
}
