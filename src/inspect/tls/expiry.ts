import type { X509Certificate } from 'node:crypto';
import type { TlsConfig } from '../../config/config.ts';
import { DiagnosticError } from '../../base/errors.ts';
import { shortName } from './certificate.ts';
import { readPemFile } from './pem-file.ts';

/** A certificate that the lock needs, and when it expires. */
export interface CertificateExpiry {
  /** `ca_cert` and `cert` are files of the configuration. `member` is a certificate that a member sent. */
  readonly kind: 'ca_cert' | 'cert' | 'member';
  /** The path of the file, or the endpoint of the member. */
  readonly where: string;
  /** The common name, or the whole subject when there is no common name. */
  readonly subject: string;
  /** Milliseconds of wall-clock time since 1970. */
  readonly expiresAtMs: number;
}

/**
 * The certificates in the files of the configuration. A file that cannot be read gives none; `check` reports the
 * reason.
 */
export async function certificatesOf({ caFile, certFile }: TlsConfig): Promise<CertificateExpiry[]> {
  return [
    ...(caFile === undefined ? [] : await inFile('ca_cert', caFile)),
    // Only the first certificate is the client's own. Intermediate CAs follow it.
    ...(certFile === undefined ? [] : (await inFile('cert', certFile)).slice(0, 1)),
  ];
}

async function inFile(kind: 'ca_cert' | 'cert', path: string): Promise<CertificateExpiry[]> {
  try {
    const { certificates } = await readPemFile({ key: kind, path });
    return certificates.map(({ certificate }) => expiryOf(kind, path, certificate));
  } catch (error) {
    if (error instanceof DiagnosticError) return [];
    throw error;
  }
}

export function expiryOf(
  kind: CertificateExpiry['kind'],
  where: string,
  certificate: X509Certificate,
): CertificateExpiry {
  const subject = shortName(certificate.subject);
  return { kind, where, subject, expiresAtMs: certificate.validToDate.getTime() };
}
