/**
 * The files that the configuration names for TLS and for the login. They are read again for each connection and each
 * login, so that a renewed certificate or a changed password is used at once.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import {
  checkServerIdentity,
  type ConnectionOptions,
  createSecureContext,
  type SecureContext,
} from 'node:tls';
import { errorText } from '../base/errors.ts';
import { pemBlocks } from '../base/pem.ts';
import { readFileInTime } from '../base/read-file.ts';
import type { Config, LoginConfig, TlsConfig } from '../config/config.ts';
import { LARGEST_NAMED_FILE, readPassword } from '../config/text-file.ts';

// Where the distributions keep their trusted authorities, as in Go's crypto/x509 (root_linux.go).
const TRUST_STORES: readonly string[] = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/var/lib/ca-certificates/ca-bundle.pem',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** How long to wait before the last good result is used. A file system or a name server that answers needs a few ms. */
export const PATIENCE_MS = 100;

const CERTIFICATE = /^(X509 |TRUSTED )?CERTIFICATE$/;

/** What a connection needs to know about TLS with `host`. Rejects when the files could never be used. */
export type TlsOptions = (host: string) => Promise<ConnectionOptions>;

/** Names the file in the error of its read. */
async function named<T>(key: string, path: string, reading: Promise<T>): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    throw new Error(`cannot read ${key} "${path}": ${errorText(error)}`, { cause: error });
  }
}

/** Resolves to no bytes where the configuration names no file. */
async function read(key: string, path: string | undefined): Promise<Buffer> {
  if (path === undefined) return Buffer.alloc(0);
  return (await named(key, path, readFileInTime(path, LARGEST_NAMED_FILE))).bytes;
}

/** The certificates in a file. OpenSSL wants no indented lines, and each boundary on a line of its own. */
function certificatesIn(bytes: Buffer, key: string, path: string): readonly string[] {
  const found = pemBlocks(bytes.toString())
    .filter(({ label, body }) => CERTIFICATE.test(label) && /^[^-]+$/.test(body))
    .map(
      ({ label, body }) =>
        `-----BEGIN ${label}-----\n${body.trim().replace(/\s+/g, '\n')}\n-----END ${label}-----\n`,
    );
  if (found.length === 0) throw new Error(`${key} "${path}" has no certificate in PEM`);
  return found;
}

/** The password of the login as the configuration has it now. */
export async function readLoginPassword({ password, passwordFile }: LoginConfig): Promise<string> {
  if (passwordFile === undefined) return password ?? '';
  return (await named('password_file', passwordFile, readPassword(passwordFile, 'text'))).toString();
}

// The authorities of a system take 20 ms, and a member that is down is dialed three times a second.
let last: { readonly files: readonly Buffer[]; readonly context: SecureContext } | undefined;

/** Reads the files of TLS. Rejects with an error of Node or OpenSSL when they cannot be used. */
export async function readContext(tls: TlsConfig): Promise<SecureContext> {
  const { certFile, keyFile = certFile, keyPasswordFile } = tls;
  const caFile = tls.caFile ?? TRUST_STORES.find((path) => existsSync(path));
  const ca = await read('ca_cert', caFile);
  const cert = await read('cert', certFile);
  const key = await read('key', keyFile);
  const passphrase =
    keyPasswordFile === undefined
      ? undefined
      : await named('key_password_file', keyPasswordFile, readPassword(keyPasswordFile, 'bytes'));
  const files = [ca, cert, key, passphrase ?? Buffer.alloc(0)];
  if (last?.files.every((bytes, index) => files[index]?.equals(bytes)) === true) return last.context;

  const context = createSecureContext({
    // Each certificate in ca_cert is trusted, also an intermediate authority or a member's own, as by etcdctl.
    allowPartialTrustChain: true,
    ...(caFile === undefined ? {} : { ca: certificatesIn(ca, 'ca_cert', caFile).join('') }),
    ...(certFile === undefined ? {} : identityFrom(certificatesIn(cert, 'cert', certFile), key, passphrase)),
  });
  last = { files, context };
  return context;
}

/** The client's own certificate has to be the first. Some tools write the authorities first. */
function identityFrom(
  certificates: readonly string[],
  key: Buffer,
  passphrase: Buffer | undefined,
): { readonly cert: string; readonly key: string | Buffer } {
  const privateKey = createPrivateKey({ key, ...(passphrase === undefined ? {} : { passphrase }) });
  const isOwn = (pem: string): boolean => new X509Certificate(pem).checkPrivateKey(privateKey);
  const cert = certificates.toSorted((a, b) => Number(isOwn(b)) - Number(isOwn(a))).join('');
  return { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) };
}

/**
 * Makes of `readNow` a function that answers with the last good result while the files cannot be used, for example
 * because only one of a pair has been replaced, and while their file system hangs.
 */
function orLast<T>(readNow: () => Promise<T>): () => Promise<T> {
  let last: T | undefined;
  return async () => {
    const fresh = readNow().then((result) => (last = result));
    if (last === undefined) return fresh;
    const known = last;
    return Promise.race([fresh.catch(() => known), delay(PATIENCE_MS, known, { ref: false })]);
  };
}

/** Each reads its files anew, and falls back on its last good result. */
export interface Secrets {
  readonly context: () => Promise<SecureContext>;
  readonly password: () => Promise<string>;
}

export const keepSecrets = ({ tls, login }: Pick<Config, 'tls' | 'login'>): Secrets => ({
  context: orLast(() => readContext(tls)),
  password: orLast(() => (login === undefined ? Promise.resolve('') : readLoginPassword(login))),
});

/** Only subjectAltName counts, as for etcdctl. Node would take the CN where there is no DNS name. */
const checkNames: NonNullable<ConnectionOptions['checkServerIdentity']> = (name, certificate) =>
  checkServerIdentity(name, { ...certificate, subject: { ...certificate.subject, CN: '' } });

export function makeTlsOptions(tls: TlsConfig, context = orLast(() => readContext(tls))): TlsOptions {
  return async (host) => {
    // Without a dot at the end (RFC 6066), and without the zone of an IPv6 address, which is known on this host only.
    const name = (tls.serverName ?? host).replace(/%.*$|\.$/, '');
    return {
      host: name,
      ...(isIP(name) === 0 ? { servername: name } : {}),
      secureContext: await context(),
      rejectUnauthorized: !tls.insecureSkipVerify,
      checkServerIdentity: checkNames,
    };
  };
}
