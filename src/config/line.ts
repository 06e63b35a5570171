/** The syntax of one line of the configuration file. No message quotes a line, because it may hold a password. */
import type { Diagnostic } from '../base/diagnostic.ts';
import { plain } from '../base/nearest.ts';
import { quote } from '../base/quote.ts';
import { ALL_KEYS } from './keys.ts';
import { meantKey } from './meant-key.ts';

/** A line `key = value`. */
export interface Assignment {
  /** The key as the table of keys has it. An unknown key stays as it is written. */
  readonly name: string;
  /** The key as it is written. */
  readonly spelling: string;
  readonly value: string;
  readonly isQuoted: boolean;
}

// As in smb.conf, case and spaces in a key have no meaning. Samba documents `refresh`, and its helper reads `lock_refresh`.
const NAMES = new Map([...ALL_KEYS.keys()].map((name) => [plain(name), name])).set('lockrefresh', 'refresh');

// A lost line end leaves nothing between a value and the next key, so a key counts wherever it stands before a "=".
const SECOND_KEY = new RegExp(`(${[...NAMES.keys(), 'passwd', 'pass'].join('|')})=`, 'g');

// Words such as `key` and `host` also occur in passwords and paths.
const LONGEST_COMMON_WORD = 4;

// eslint-disable-next-line no-control-regex -- control characters other than the tab are what it looks for
const CONTROL_CHARACTER = /[\u0000-\u0008\u000a-\u001f\u007f]/;
const NOT_UTF8 = '\ufffd';

// Quotes, and what word processors and web pages write instead of them.
const QUOTE = /^\s*["'\u00ab\u00bb\u2018-\u201f\u2039\u203a\u300c-\u300f\uff02\uff07]/;

/** Returns undefined for a blank line or a comment, and a diagnostic for a line that is refused. */
export function parseLine(text: string): Assignment | Diagnostic | undefined {
  if (CONTROL_CHARACTER.test(text))
    return {
      id: 'conf-bytes',
      message: 'a control character',
      remedy: 'save the file as plain text in UTF-8',
    };
  if (/^\s*([#;]|$)/.test(text)) return undefined;
  const equals = text.indexOf('=');
  const spelling = text.slice(0, Math.max(equals, 0)).trim();
  const rest = text.slice(equals + 1);
  const quoted = /^\s*("[^"]*"|'[^']*')\s*(?:#.*)?$/.exec(rest)?.[1];
  const value = quoted?.slice(1, -1) ?? rest.replace(/\s#.*/, '').trim();
  if ((spelling + value).includes(NOT_UTF8)) {
    const remedy = 'save the file in UTF-8';
    return { id: 'conf-bytes', message: 'bytes that are not UTF-8', remedy };
  }
  // `-- hosts` or `_watchdog` is a line that somebody meant to disable.
  const known = /^[a-z]/i.test(spelling) ? NAMES.get(plain(spelling)) : undefined;
  if (known === undefined && !/^[\w.-]{1,64}$/.test(spelling)) return malformed(text, spelling);
  const assignment = { name: known ?? spelling, spelling, value, isQuoted: quoted !== undefined };
  if (assignment.isQuoted) return assignment;
  const second = secondKeyIn(assignment);
  if (second !== undefined)
    return {
      id: 'conf-joined',
      message: `two lines are joined: ${second} is set inside the value of ${known ?? 'an unknown key'}`,
      remedy: `start a new line before ${second}, or put the value in quotes if it is right`,
    };
  if (!QUOTE.test(rest)) return assignment;
  return {
    id: 'conf-quotes',
    message: `the quotes of ${known ?? 'an unknown key'} are not one pair of " or '`,
    remedy: 'remove the quotes, or put one pair around the whole value',
  };
}

function secondKeyIn({ name, value }: Assignment): string | undefined {
  if (!value.includes('=')) return undefined;
  const allowsCommonWords = ALL_KEYS.get(name)?.isFreeText === true && !/\s=/.test(value);
  for (const [, word = ''] of plain(value).matchAll(SECOND_KEY))
    if (!allowsCommonWords || word.length > LONGEST_COMMON_WORD) return NAMES.get(word) ?? word;
  return undefined;
}

function malformed(text: string, spelling: string): Diagnostic {
  const id = 'conf-line';
  const want = 'want "key = value"';
  const stranger = /[^\t -~]/u.exec(spelling)?.[0];
  if (stranger !== undefined)
    return { id, message: `a key with ${quote(stranger)}, ${want}`, remedy: 'type the key again' };
  if (/^\s*\[[\w ]*\]/.test(text))
    return { id, message: `a section header, ${want}`, remedy: 'remove it: this file has no sections' };
  const meant = meantKey(spelling);
  return {
    id,
    message: `${text.includes('=') ? 'no known key before the "="' : 'no "="'}, ${want}`,
    remedy:
      meant === undefined
        ? 'write each setting on one line, and "#" before a comment'
        : `if you mean ${meant}, write only that before the "="`,
  };
}
