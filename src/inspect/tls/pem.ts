import { type PemBlock, pemBlocks } from '../../base/pem.ts';
import { DiagnosticError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';

/** A file that `key` of the configuration names. */
export interface NamedFile {
  readonly key: string;
  readonly path: string;
  /** True for a `cert` that has to contain its private key, because `key` is not set. */
  readonly needsKey?: boolean;
}

/** A block, and the line of its beginning, counted from 1. */
export type FiledBlock = PemBlock & { readonly line: number };

// Dashes are missing, or are typographic ones, or the words are in another case.
const MEANT_AS_BOUNDARY =
  /\W\W\s*(begin|end) [\w ]*(certificate|key)|^\s*(begin|end) [\w ]*(certificate|key)\W\W/i;

/** A mistake in one line. `problem` follows its number. */
export function wrongLine({ key, path }: NamedFile, line: number, problem: string): DiagnosticError {
  const wanted = key === 'key' ? 'the private key' : 'certificates';
  return new DiagnosticError(
    'tls-pem-line',
    `${key} "${path}" line ${line}${problem}`,
    `set ${key} to a PEM file with ${wanted}`,
  );
}

/**
 * The blocks that the helper finds. Text between them is a comment, but not when it looks like a broken boundary: a block
 * would be missing, and TLS would fail for no visible reason.
 * @throws {DiagnosticError} that names the line
 */
export function intactBlocks(text: string, file: NamedFile): FiledBlock[] {
  const blocks: FiledBlock[] = [];
  let [offset, line] = [0, 1];
  const skipComment = (end: number): void => {
    for (const [index, part] of text.slice(offset, end).split('\n').entries()) {
      if (index > 0) line += 1;
      const [, boundary, label = ''] = /-----(BEGIN|END) ([A-Z0-9 ]+)-----/.exec(part) ?? [];
      if (boundary === 'BEGIN') throw wrongLine(file, line, ` begins a ${label} that has no end`);
      if (boundary === 'END') throw wrongLine(file, line, ` ends a ${label} that has no beginning`);
      if (MEANT_AS_BOUNDARY.test(part))
        throw wrongLine(
          file,
          line,
          ' is not a PEM boundary, want -----BEGIN CERTIFICATE----- or -----END ...',
        );
    }
  };
  for (const block of pemBlocks(text).filter(({ isClosed }) => isClosed)) {
    skipComment(block.start);
    blocks.push({ ...block, line });
    line += block.body.split('\n').length - 1;
    offset = block.end;
  }
  skipComment(text.length);
  return blocks;
}

/**
 * The bytes of a certificate's block.
 * @throws {DiagnosticError} for a character that is not base64
 */
export function bytesOf({ body, line }: FiledBlock, file: NamedFile): Buffer {
  const wrong = /[^A-Za-z0-9+/=\s]|=(?=\s*[^=\s])/.exec(body);
  if (wrong === null) return Buffer.from(body, 'base64');
  const at = line + body.slice(0, wrong.index).split('\n').length - 1;
  throw wrongLine(file, at, `: the certificate has ${quote(wrong[0])}, which is not base64`);
}
