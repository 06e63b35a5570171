import { type Advice, paste } from '../../base/diagnostic.ts';
import { shellWord } from '../../base/shell-word.ts';
import { DiagnosticError } from '../../base/errors.ts';
import type { NamedFile } from './pem.ts';

/** The options of the command that takes the wanted part from a PKCS#12 file, by the key of the configuration. */
const PKCS12_PARTS: Readonly<Record<string, string>> = {
  ca_cert: '-cacerts -nokeys',
  cert: '-nokeys',
  key: '-nocerts -nodes',
};

// The beginning of base64 of `-----BEGIN `, as in a Secret of Kubernetes.
const PEM_IN_BASE64 = 'LS0tLS1CRUdJTi';

// Object identifiers in DER: signedData of PKCS#7 (RFC 2315), and RC2 with 40 bits, which OpenSSL 3 reads only with
// -legacy. Old programs encrypt PKCS#12 with it (RFC 7292, appendix C).
const SIGNED_DATA = '06092a864886f70d010702';
const RC2_40 = '060a2a864886f70d010c0106';

const DER_SEQUENCE = 0x30;

/**
 * Sends the output of `command`, which can have a private key, into a new file with mode 600. A file that exists is
 * refused: it would keep its mode, also with `openssl -out`, and may be in use. The `chmod` is for a directory with a default
 * ACL, where the umask does not count (acl(5)).
 */
export const intoPrivateFile = (command: string): string =>
  `(umask 077; set -C; { chmod 600 OUT && ${command}; } > OUT)`;

/** The format of bytes that are not PEM, and the command that makes PEM of them; undefined when they may be PEM. */
function formatOf(
  bytes: Buffer,
  { key, needsKey }: NamedFile,
): readonly [name: string, command: string, suffix?: string] | undefined {
  // These two keep all that is in the file, and also one that ca_cert names can have a key.
  // A mark, or a letter with its zero byte.
  if (/^(fffe|feff|00..|..00)$/.test(bytes.toString('hex', 0, 2)))
    return ['UTF-16 text', intoPrivateFile('iconv -f UTF-16 -t UTF-8 IN')];
  if (bytes.toString('latin1', 0, PEM_IN_BASE64.length) === PEM_IN_BASE64)
    return ['a PEM file in base64', intoPrivateFile('base64 -d IN')];
  const [tag, length = 0] = bytes;
  if (tag !== DER_SEQUENCE) return undefined;
  // For ca_cert, the others write only certificates.
  const intoFile = (command: string): string =>
    key === 'ca_cert' ? `${command} > OUT` : intoPrivateFile(command);
  const content = bytes.subarray(length < 0x80 ? 2 : 2 + (length & 0x7f)).toString('hex');
  // PFX ::= SEQUENCE { version INTEGER (3), ... } (RFC 7292, section 4)
  if (content.startsWith('020103')) {
    const legacy = content.includes(RC2_40) ? ' -legacy' : '';
    const part = needsKey ? '-nodes' : (PKCS12_PARTS[key] ?? '');
    // One such file can serve all three keys, so each part gets a name of its own.
    return ['PKCS#12', intoFile(`openssl pkcs12${legacy} -in IN ${part}`), `.${key}.pem`];
  }
  if (content.startsWith(SIGNED_DATA))
    return ['PKCS#7', 'openssl pkcs7 -inform DER -in IN -print_certs -out OUT'];
  return ['DER, not PEM', intoFile(`openssl ${key === 'key' ? 'pkey' : 'x509'} -inform DER -in IN`)];
}

/** The remedy with a command, in which `IN` stands for the file and `OUT` for a new one beside it. */
export function converted(command: string, path: string, suffix = '.pem'): Advice {
  const filledIn = command.replace(/\b(IN|OUT)\b/g, (place) =>
    shellWord(place === 'IN' ? path : path + suffix),
  );
  return ['convert it, and use the new file:', paste(filledIn)];
}

/** @throws {DiagnosticError} for a file that is not PEM */
export function refuseOtherFormats(bytes: Buffer, file: NamedFile): void {
  const { key, path } = file;
  const found = formatOf(bytes, file);
  if (found === undefined) return;
  const [format, command, suffix] = found;
  throw new DiagnosticError('tls-format', `${key} "${path}" is ${format}`, converted(command, path, suffix));
}
