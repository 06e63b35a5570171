import type { Diagnostic } from '../../base/diagnostic.ts';
import { asDiagnostic, DiagnosticError, errorText } from '../../base/errors.ts';
import type { Config, TlsConfig } from '../../config/config.ts';
import { readPassword } from '../../config/text-file.ts';
import { readContext } from '../../etcd/tls.ts';
import { nameInLine, STRONG_KEY, weakKeyOf } from './certificate.ts';
import { type FiledCertificate, type PemFile, readPemFile } from './pem-file.ts';
import type { NamedFile } from './pem.ts';
import { readPrivateKey } from './private-key.ts';

/** The content of the files that the configuration names for TLS. */
export interface LoadedTls {
  /** The content of `ca_cert`; undefined without that key. */
  readonly authorities: PemFile | undefined;
  /** The client's own certificate, followed by those that are sent after it; empty without `cert`. */
  readonly ownChain: readonly FiledCertificate[];
}

async function readCertificates(file: NamedFile): Promise<PemFile> {
  const content = await readPemFile(file);
  if (content.certificates.length > 0) return content;
  const remedy = `set ${file.key} to a PEM file with certificates`;
  throw new DiagnosticError('tls-no-pem', `${file.key} "${file.path}" has no certificate in it`, remedy);
}

/**
 * Finds the certificate that belongs to the key. It is the client's own, and the others are sent after it. So the order
 * in the files does not matter.
 */
async function readPair(tls: TlsConfig, certFile: string): Promise<readonly FiledCertificate[]> {
  const cert = await readCertificates({ key: 'cert', path: certFile, needsKey: tls.keyFile === undefined });
  const source: NamedFile =
    tls.keyFile === undefined ? { key: 'cert', path: certFile } : { key: 'key', path: tls.keyFile };
  const { privateKeys } = tls.keyFile === undefined ? cert : await readPemFile(source);
  const where = `${source.key} "${source.path}"`;
  if (privateKeys.length === 0)
    throw new DiagnosticError(
      'tls-no-key',
      `${where} has no private key in it`,
      'set key to the PEM file with the private key of cert',
    );
  const password = tls.keyPasswordFile === undefined ? undefined : await passwordIn(tls.keyPasswordFile);
  let unusable: unknown;
  for (const block of privateKeys) {
    try {
      const key = readPrivateKey(block, source, password);
      const own = cert.certificates.find(({ certificate }) => certificate.checkPrivateKey(key));
      if (own !== undefined) return [own, ...cert.certificates.filter((other) => other !== own)];
    } catch (error) {
      unusable ??= error; // another key in the file may be the right one
    }
  }
  if (unusable !== undefined) throw unusable as Error;
  throw new DiagnosticError(
    'tls-pair',
    `the private key in ${where} does not belong to the certificate in cert "${certFile}"`,
    'set cert and key to a matching pair',
  );
}

function passwordIn(path: string): Promise<Buffer> {
  return readPassword(path, 'bytes').catch((error: unknown) => {
    const found = `cannot read key_password_file "${path}": ${errorText(error)}`;
    throw new DiagnosticError('tls-file', found, 'write the password into its first line');
  });
}

/**
 * Reads the certificates, keys and CAs of the configuration.
 * @throws {DiagnosticError} for the first file that cannot be used
 */
export async function loadTls(tls: TlsConfig): Promise<LoadedTls> {
  const { caFile, certFile } = tls;
  const authorities =
    caFile === undefined ? undefined : await readCertificates({ key: 'ca_cert', path: caFile });
  if (certFile === undefined) return { authorities, ownChain: [] };
  const ownChain = await readPair(tls, certFile);
  for (const { certificate, line } of ownChain) {
    const weak = weakKeyOf(certificate);
    if (weak === undefined) continue;
    const what = `cert "${certFile}" line ${line}: ${nameInLine(certificate.subject)}`;
    throw new DiagnosticError('tls-weak', `${what} has ${weak}, which TLS refuses`, STRONG_KEY);
  }
  return { authorities, ownChain };
}

/** The helper skips a part that it cannot read. Without that part the files may still be usable. */
export type TlsFileFacts = LoadedTls | { readonly failure: Diagnostic; readonly isUsable: boolean };

/** Undefined when no endpoint can use TLS. */
export async function inspectTlsFiles({
  tls,
  endpoints,
  srvDomain,
}: Config): Promise<TlsFileFacts | undefined> {
  if (srvDomain === undefined && !endpoints.some(({ secure }) => secure)) return undefined;
  return loadTls(tls).catch(async (error: unknown) => ({
    failure: asDiagnostic(error),
    isUsable: await readContext(tls).then(
      () => true,
      () => false,
    ),
  }));
}
