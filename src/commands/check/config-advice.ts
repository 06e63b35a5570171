import { nameOfCharacter } from '../../base/character.ts';
import type { ConfigError } from '../../base/errors.ts';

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
export function explainRefusal({
  message: text,
  remedy = 'correct the file',
}: ConfigError): [text: string, remedy: string] {
  const codes = [...text.matchAll(/\\u([0-9a-f]{4})/g)].map(([, hex = '']) => Number.parseInt(hex, 16));
  const names = [...new Set(codes)].map((code) => nameOfCharacter(String.fromCharCode(code)));
  return [names.length === 0 ? text : `${text}; it has ${names.join(', ')}`, remedy];
}
