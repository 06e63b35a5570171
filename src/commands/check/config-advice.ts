import { nameOfCharacter } from '../../base/character.ts';
import type { ConfigError } from '../../base/errors.ts';
import type { Notice } from '../../base/log.ts';
import { quote } from '../../base/quote.ts';
import { readFileInTime } from '../../base/read-file.ts';
import type { Config } from '../../config/config.ts';
import { ConfigFile } from '../../config/file.ts';
import { KEYS, type KeyName } from '../../config/keys.ts';

/** What to do about a refusal, by its identifier. The message says what was found and what is wanted. */
const REMEDIES: Readonly<Record<string, string>> = {
  'conf-missing': 'create it, or correct the path after -c in ctdb.conf',
  'conf-permission': 'run as root; if that is refused too, look at SELinux',
  'conf-line':
    'write one "key = value" on each line, without "export", sections and ";", and "#" in front of a comment',
  'conf-quotes': 'remove the quotes, which a value does not need',
  'conf-bytes': 'save the file as UTF-8, for example with iconv -f latin1 -t utf8',
  'conf-key': 'remove this line',
  'conf-name': 'correct it; if it looks right, type it again instead of copying it',
  'conf-host':
    'write it like etcd1.example.com, etcd2.example.com:2379; DNS allows 63 characters between two dots',
  'conf-srv': 'write the domain alone',
};

/**
 * Splits a message `text; remedy` into its two parts.
 * @param otherwise the remedy of a message that has none
 */
export function split(message: string, otherwise: string): [text: string, remedy: string] {
  // For an unknown key, the remedy is the known key that the message suggests.
  const [hint = '', guess, wanted] =
    /, did you mean (\S+)$|(?<=unknown key .*), want (\w+)$/.exec(message) ?? [];
  const meant = guess ?? wanted;
  if (meant !== undefined) return [message.slice(0, -hint.length), `write ${meant}`];
  const at = message.lastIndexOf('; ');
  return at === -1 ? [message, otherwise] : [message.slice(0, at), message.slice(at + 2)];
}

/** The text and the remedy for a refused configuration. Characters that a reader cannot see are named. */
export function explainRefusal({ id, message }: ConfigError): [text: string, remedy: string] {
  const [text, remedy] = split(message, REMEDIES[id] ?? 'correct the file');
  const codes = [...text.matchAll(/\\u([0-9a-f]{4})/g)].map(([, hex = '']) => Number.parseInt(hex, 16));
  const names = [...new Set(codes)].map((code) => nameOfCharacter(String.fromCharCode(code)));
  return [names.length === 0 ? text : `${text}; it has ${names.join(', ')}`, remedy];
}

/** Lines of the file that have no effect, or another one than a reader may think. */
export async function notesAbout({ file, endpoints }: Config): Promise<Notice[]> {
  if (file === undefined) return [];
  const note = (text: string): Notice => ({ id: 'info-key', text: `Config ${quote(file)}: ${text}` });
  const settings = new ConfigFile(file, (await readFileInTime(file, 65_536)).bytes);
  const names = Object.keys(KEYS) as KeyName[];
  const notes = names
    .filter((name) => KEYS[name].want === 'anything' && settings.has(name))
    .map((name) => note(`${name} has no effect with etcd v3`));
  const plain = endpoints.filter(({ secure }) => !secure).map(({ host, port }) => `${host}:${port}`);
  if (plain.length > 0 && plain.length < endpoints.length)
    notes.push(note(`not encrypted, unlike the other hosts: ${plain.join(', ')}`));
  return notes;
}
