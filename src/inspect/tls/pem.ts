import { nameOfCharacter } from '../../base/character.ts';
import { Cause } from '../cause.ts';

/** A file that `key` of the configuration names. */
export interface NamedFile {
  readonly key: string;
  readonly path: string;
}

/** One block of a PEM file (RFC 7468). */
export interface PemBlock {
  /** The text between `-----BEGIN ` and `-----`. */
  readonly label: string;
  /** The line of its beginning, counted from 1. */
  readonly line: number;
  /** The text between the two boundaries. */
  readonly body: string;
}

const BOUNDARY = /^(.*)-----(BEGIN|END) ([A-Z0-9 #./+]+)-----\s*$/;

// Dashes are missing, or are typographic ones, or the words are in another case.
const MEANT_AS_BOUNDARY =
  /\W\W\s*(begin|end) [\w ]*(certificate|key)|^\s*(begin|end) [\w ]*(certificate|key)\W\W/i;

// Files are often joined without a line end between them, and a block can be on one line.
const INSIDE_LINES = /(?<=-----)(?=-----BEGIN )|(?<=-----BEGIN [^-]+-----)(?=.)/;

/** A mistake in one line. `problem` follows its number. */
export function wrongLine({ key, path }: NamedFile, line: number, problem: string): Cause {
  const wanted = key === 'key' ? 'the private key' : 'certificates';
  return new Cause(
    'tls-pem-line',
    `${key} "${path}" line ${line}${problem}`,
    `set ${key} to a PEM file with ${wanted}`,
  );
}

/**
 * Splits a text into its blocks. Text between them is a comment, but not when it looks like a broken boundary: a block
 * would be missing, and TLS would fail for no visible reason.
 * @throws {Cause} that names the line
 */
export function pemBlocks(text: string, file: NamedFile): PemBlock[] {
  const blocks: PemBlock[] = [];
  let open: PemBlock | undefined;
  const unended = ({ label, line }: PemBlock): Cause =>
    wrongLine(file, line, ` begins a ${label} that has no end`);
  const parts = text
    .split('\n')
    .flatMap((whole, index) => whole.split(INSIDE_LINES).map((part) => ({ part, line: index + 1 })));
  for (const { part, line } of parts) {
    const [, before = part, boundary, label = ''] = BOUNDARY.exec(part) ?? [];
    if (boundary === undefined && MEANT_AS_BOUNDARY.test(part))
      throw wrongLine(file, line, ' is not a PEM boundary, want -----BEGIN CERTIFICATE----- or -----END ...');
    if (boundary === 'BEGIN') {
      if (open !== undefined) throw unended(open);
      open = { label, line, body: '' };
    } else if (open !== undefined) {
      open = { ...open, body: `${open.body}${before}\n` };
      if (boundary === undefined) continue;
      if (open.label !== label) throw unended(open);
      blocks.push(open);
      open = undefined;
    } else if (boundary === 'END') {
      throw wrongLine(file, line, ` ends a ${label} that has no beginning`);
    }
  }
  if (open !== undefined) throw unended(open);
  return blocks;
}

/**
 * The bytes of a certificate's block.
 * @throws {Cause} for a character that is not base64
 */
export function bytesOf({ body, line }: PemBlock, file: NamedFile): Buffer {
  const wrong = /[^A-Za-z0-9+/=\s]|=(?=\s*[^=\s])/.exec(body);
  if (wrong === null) return Buffer.from(body, 'base64');
  const at = line + body.slice(0, wrong.index).split('\n').length;
  throw wrongLine(file, at, `: the certificate has ${nameOfCharacter(wrong[0])}, which is not base64`);
}
