import { X509Certificate } from 'node:crypto';
import type { Advice } from '../../base/diagnostic.ts';
import { DiagnosticError, errorText } from '../../base/errors.ts';
import { readFileInTime } from '../../base/read-file.ts';
import { converted, refuseOtherFormats } from './file-format.ts';
import { bytesOf, type NamedFile, type FiledBlock, intactBlocks, wrongLine } from './pem.ts';

/** A certificate, and its line in the file. */
export interface FiledCertificate {
  readonly certificate: X509Certificate;
  readonly line: number;
}

/** The content of a PEM file. */
export interface PemFile {
  readonly certificates: readonly FiledCertificate[];
  readonly privateKeys: readonly FiledBlock[];
  /** The first lines of lists of revoked certificates, which nothing reads. */
  readonly revocationLines: readonly number[];
}

// Ten times the size of a distribution's trust store.
const LARGEST_FILE_BYTES = 4 * 1024 * 1024;

const CERTIFICATE = /^(X509 )?CERTIFICATE$/;

// They may be in the file beside certificates, and are read elsewhere or not at all.
const BESIDE = /(PRIVATE|PUBLIC) KEY$|PARAMETERS$|^X509 CRL$/;

/** What to do with a block that may have been meant as a certificate. */
function remedyFor(label: string, path: string): Advice {
  if (label === 'TRUSTED CERTIFICATE') return converted('openssl storeutl -certs -out OUT IN', path);
  if (/^(PKCS|CMS)/.test(label)) return converted('openssl pkcs7 -in IN -print_certs -out OUT', path);
  return label.endsWith('REQUEST')
    ? 'it is a request: use the certificate that the CA issued for it'
    : 'remove that block, or label it CERTIFICATE if it is one';
}

function certificateIn(block: FiledBlock, file: NamedFile): FiledCertificate {
  const { line } = block;
  const bytes = bytesOf(block, file);
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(bytes);
  } catch {
    throw wrongLine(file, line, ': the certificate cannot be read');
  }
  // Two blocks that were joined without their boundaries, for example. TLS ignores what follows the first.
  if (certificate.raw.length < bytes.length)
    throw wrongLine(file, line, ': the certificate is followed by other data in its block');
  return { certificate, line };
}

/**
 * Reads a whole PEM file. A block that may have been meant as a certificate is never skipped: without it TLS refuses
 * members, and no message says why.
 * @throws {DiagnosticError}
 */
export async function readPemFile(file: NamedFile): Promise<PemFile> {
  const { key, path } = file;
  const { bytes } = await readFileInTime(path, LARGEST_FILE_BYTES).catch((error: unknown) => {
    throw new DiagnosticError(
      'tls-file',
      `cannot read ${key} "${path}": ${errorText(error)}`,
      `correct ${key}`,
    );
  });
  refuseOtherFormats(bytes, file);
  const blocks = intactBlocks(bytes.toString('latin1'), file);
  const strange = blocks.find(({ label }) => !CERTIFICATE.test(label) && !BESIDE.test(label));
  if (strange !== undefined) {
    const { label, line } = strange;
    const found = `${key} "${path}" line ${line} begins a ${label}, want a CERTIFICATE`;
    throw new DiagnosticError('tls-pem-line', found, remedyFor(label, path));
  }
  return {
    certificates: blocks
      .filter(({ label }) => CERTIFICATE.test(label))
      .map((block) => certificateIn(block, file)),
    privateKeys: blocks.filter(({ label }) => label.endsWith('PRIVATE KEY')),
    revocationLines: blocks.filter(({ label }) => label === 'X509 CRL').map(({ line }) => line),
  };
}
