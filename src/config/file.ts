import { dirname, resolve } from 'node:path';
import type { Advice, Diagnostic } from '../base/diagnostic.ts';
import { ConfigError } from '../base/errors.ts';
import { plain } from '../base/nearest.ts';
import { quote } from '../base/quote.ts';
import {
  ALL_KEYS,
  CHANNEL_OPTIONS,
  type Fields,
  type Key,
  type KeyName,
  KEYS,
  type ValueOf,
} from './keys.ts';
import { type Assignment, parseLine } from './line.ts';
import { meantKey } from './meant-key.ts';
import { correctionOf } from './meant-value.ts';
import { utf8Of } from './text-file.ts';

interface Entry extends Assignment {
  /** Counted from 1. */
  readonly line: number;
}

/** The name of a member or of a node. As the name of the lock it would make another lock on each node. */
const OWN_NAME = /^(etcd|ctdb|member|node)?_?name$/i;

// Of one identifier. Every start of the helper writes them to CTDB's log.
const MOST_WARNINGS = 20;

/** True when no message may show this value. */
export function mayHoldSecret({ name, value }: Assignment): boolean {
  // A password is also written after the user name, or in place of the path of its file.
  if (/^(username|password)$|creds$/.test(name) || (/password|^key$/.test(name) && !value.startsWith('/')))
    return true;
  // The credentials of a URL, the rest of another line, a pasted key.
  return /[@=]|passw(or)?d[\s:]|PRIVATE KEY/i.test(value);
}

/** The values of a configuration file, each checked by itself. */
export class ConfigFile {
  readonly path: string;
  readonly warnings: Diagnostic[] = [];
  readonly #warningCounts = new Map<string, number>();
  readonly #entries = new Map<string, Entry>();

  /** @throws {ConfigError} for a line that is refused */
  constructor(path: string, bytes: Buffer) {
    this.path = path;
    const lines = utf8Of(bytes)
      .toString('utf8')
      .split(/\r\n?|\n/);
    let previous: string | undefined;
    lines.forEach((text, index) => {
      const parsed = parseLine(text);
      if (parsed === undefined) return;
      if ('id' in parsed) throw this.#error(index + 1, parsed);
      const entry = { ...parsed, line: index + 1 };
      const key = ALL_KEYS.get(entry.name);
      if (key === undefined) this.#checkUnknown(entry, previous === 'password');
      else this.#set(entry, key);
      previous = entry.name;
    });
    for (const [name, key] of ALL_KEYS) if (this.#isUnset(name, key)) this.#entries.delete(name);
    for (const entry of this.#entries.values()) this.#check(entry);
  }

  has(name: KeyName): boolean {
    return this.#entries.has(name);
  }

  /** The value of a key, or else its default. */
  get<Name extends KeyName>(name: Name): ValueOf<Name> {
    const key: Key<unknown> = KEYS[name];
    const text = this.#entries.get(name)?.value ?? key.standard;
    return (text === undefined ? undefined : key.read(text)) as ValueOf<Name>;
  }

  /** The values of the keys that name a field of `Config`. */
  fields(): Fields {
    const fields = [...ALL_KEYS].flatMap(([name, { field }]) =>
      field === undefined ? [] : [[field, this.get(name as KeyName)]],
    );
    return Object.fromEntries(fields) as Fields;
  }

  /** The channel options of gRPC that the file sets. */
  channelOptions(): Readonly<Record<string, string | number>> {
    const options = Object.entries(CHANNEL_OPTIONS).flatMap(([name, { read }]) => {
      const value = read(this.#entries.get(name)?.value ?? '');
      return value === undefined ? [] : [[name, value] as const];
    });
    return Object.fromEntries(options);
  }

  /** The error for the value of a key that the file sets. `want` is a noun phrase. */
  refuse(name: string, want: string, id: string, remedy?: Advice): ConfigError {
    const entry = this.#entries.get(name);
    const shown = entry === undefined || mayHoldSecret(entry) ? '(not shown)' : quote(entry.value);
    return this.#error(entry?.line ?? 0, { id, message: `${name} is ${shown}, want ${want}`, remedy });
  }

  /** Adds a warning about the file. */
  warn(id: string, problem: string, remedy: Advice): void {
    const count = (this.#warningCounts.get(id) ?? 0) + 1;
    this.#warningCounts.set(id, count);
    if (count > MOST_WARNINGS) return;
    const last = count === MOST_WARNINGS ? ' (further warnings of this kind are not shown)' : '';
    this.warnings.push({ id, message: `Config ${quote(this.path)}: ${problem}${last}`, remedy });
  }

  /** The last of two lines with the same key counts, as in Samba's helper. */
  #set(entry: Entry, key: Key<unknown>): void {
    const earlier = this.#entries.get(entry.name);
    this.#entries.set(entry.name, entry);
    if (earlier === undefined) return;
    const where = `${entry.name} is set in lines ${earlier.line} and ${entry.line}`;
    // Somebody who searches the file for one spelling does not find the other.
    const isRespelled =
      earlier.spelling !== entry.spelling && plain(earlier.spelling) === plain(entry.spelling);
    const meaningOf = ({ value }: Entry): string => JSON.stringify([key.read(value) ?? { value }]);
    const mustAgree = key.tells !== undefined || isRespelled;
    if (mustAgree && earlier.value !== entry.value && meaningOf(earlier) !== meaningOf(entry)) {
      const message = `${where} to different values`;
      throw this.#error(earlier.line, { id: 'conf-twice', message, remedy: 'remove one of the lines' });
    }
    this.warn('warn-twice', `${where}, and the last value is used`, `remove line ${earlier.line}`);
  }

  /**
   * Templates write `username =` for "none". But an empty value never selects a default value, the default etcd or the
   * default name: the template may have lost a variable on one node.
   */
  #isUnset(name: string, key: Key<unknown>): boolean {
    const value = this.#entries.get(name)?.value;
    if (value === undefined) return false;
    if (key.none?.test(value) === true) return true;
    if (value !== '') return false;
    if (key.excludes?.some((other) => this.#entries.get(other)?.value) === true) return true;
    return key.standard === undefined && key.tells === undefined;
  }

  #check(entry: Entry): void {
    const { name, value, line, isQuoted } = entry;
    const key = ALL_KEYS.get(name);
    if (key === undefined) return;
    if (key.read(value) === undefined) {
      const remedy = mayHoldSecret(entry) ? undefined : correctionOf(entry, key, resolve(dirname(this.path)));
      throw this.refuse(name, key.want, key.refusal?.(value) ?? 'conf-refused', remedy);
    }
    const other = key.excludes?.find((one) => this.#entries.has(one));
    if (other !== undefined)
      throw this.refuse(
        name,
        `either ${name} or ${other}, not both`,
        'conf-one-of',
        'remove one of the lines',
      );
    if (key.needs?.some((one) => this.#entries.has(one)) === false) {
      const remedy = `set it (in quotes if it starts with "#"), or remove ${name}`;
      throw this.#error(line, {
        id: 'conf-partner',
        message: `${name} needs ${key.needs.join(' or ')}`,
        remedy,
      });
    }
    // Clusters may be running with such a name, so it is not refused.
    const mark = key.tells === 'lock' && !isQuoted ? /[#;=]/.exec(value)?.[0] : undefined;
    if (mark !== undefined)
      this.warn(
        'warn-name',
        `line ${line}: the "${mark}" in ${name} and what follows it are part of the lock's name`,
        'put the value in quotes if it is right, or else correct it with CTDB stopped on all nodes',
      );
  }

  /**
   * An unknown key is ignored with a warning, unless it may say which lock this is: if only one of two nodes ignored it, the
   * nodes would use two locks.
   */
  #checkUnknown({ name, value, line }: Entry, followsPassword: boolean): void {
    const meant = name.startsWith('grpc') ? undefined : meantKey(name);
    const tells = ALL_KEYS.get(meant ?? '')?.tells;
    // It may be a password in base64, or one that was wrapped to the next line.
    const unknown = followsPassword || /^=?$/.test(value) ? 'unknown key' : `unknown key "${name}"`;
    const isOwnName = OWN_NAME.test(name);
    const remedy = meant === undefined || isOwnName ? 'remove this line' : `write ${meant}`;
    if (tells !== undefined) {
      const why = isOwnName ? 'names a node or a member, not the lock' : `could select another ${tells}`;
      throw this.#error(line, { id: 'conf-key', message: `${unknown} ${why}`, remedy });
    }
    this.warn('warn-key', `line ${line}: ${unknown} is ignored`, remedy);
  }

  #error(line: number, { id, message, remedy }: Diagnostic): ConfigError {
    return new ConfigError(id, `Cannot read config ${quote(this.path)}: line ${line}: ${message}`, remedy);
  }
}
