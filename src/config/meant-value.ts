import { resolve } from 'node:path';
import { type Advice, paste } from '../base/diagnostic.ts';
import type { Key } from './keys.ts';
import type { Assignment } from './line.ts';

// In characters. CTDB cuts log lines at about 1,000 bytes.
const LONGEST_CORRECTED = 250;

/** `a:1, b:2` for a list as Python, YAML or JSON write it, such as `(('a', 1), ('b', 2))`, or with semicolons. */
function plainList(value: string): string {
  return value
    .replace(/(?<!\w)u(?=['"])/g, '') // strings of Python 2
    .replace(/['"]([\w.]*:[\w.]*:[\w.:%]*)['"]/g, "'[$1]'")
    .replace(/['"], *([0-9]+)/g, ':$1')
    .replace(/^\[(?![0-9a-f]*:[0-9a-f]*:)(.*)\]$/i, '$1')
    .split(/[\s,;()'"]+/)
    .filter((part) => part !== '')
    .join(', ');
}

/**
 * The remedy for a refused value. A line that it proposes is one that the key accepts.
 * @param directory of the configuration file, where a relative path most likely points
 */
export function correctionOf(
  { name, value }: Assignment,
  key: Key<unknown>,
  directory: string,
): Advice | undefined {
  if (value === '') return 'give it a value, or remove the line';
  if (/[^\t -~]/.test(value)) return 'if it looks right, type it again instead of pasting it';
  if (value.length > LONGEST_CORRECTED) return undefined;
  const [, cert, privateKey] = /^[([] *['"]([ -~]+)['"], *['"]([ -~]+)['"] *[)\]]$/.exec(value) ?? [];
  if (name === 'cert' && cert !== undefined && privateKey !== undefined)
    return [
      'write the two lines',
      paste(`cert = ${resolve(directory, cert)}`),
      paste(`key = ${resolve(directory, privateKey)}`),
    ];
  const isList = name === 'host' || name === 'hosts';
  const candidates = [
    value.replace(isList ? /#.*|\s;.*/ : /[#;].*/, '').trim(),
    value.replace(/^_etcd[\w-]*\._(tcp|udp)\./, ''),
    ...(isList ? [plainList(value)] : []),
    ...(key.isFreeText === true && /^[\w./-]+$/.test(value) ? [resolve(directory, value)] : []),
  ];
  const corrected = candidates.find((one) => key.read(one) !== undefined);
  return corrected === undefined
    ? undefined
    : ['write', paste(`${name} = ${corrected.replaceAll('\t', ' ')}`)];
}
