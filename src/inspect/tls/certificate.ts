/** What a certificate says, and what OpenSSL and etcd make of it. */
import type { X509Certificate } from 'node:crypto';
import type { Diagnostic } from '../../base/diagnostic.ts';

// Extended key usages (RFC 5280, section 4.2.1.12).
const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';
const ANY_USAGE = '2.5.29.37.0';

// OpenSSL's security level 2 requires 112 bits. It refuses RSA keys below 2048 bits, curves below 224 bits, SHA-1 and
// MD5.
const SMALLEST_RSA_BITS = 2_048;
const SMALLEST_CURVE_BITS = 224;

export const STRONG_KEY = 'reissue it with an RSA key of 2048 bits or an EC key on P-256';
const STRONG_DIGEST = 'reissue it with a SHA-256 signature';

/** The common name in a distinguished name, the last one if there are several: as client, the user that etcd sees. */
export function commonNameIn(name: string | undefined): string | undefined {
  const fields = name?.split('\n') ?? [];
  const field = fields.findLast((one) => one.startsWith('CN='))?.slice('CN='.length);
  return field?.replace(/\\(.)/g, '$1'); // Node puts a backslash before characters such as " and ,
}

/** A distinguished name in one line: `CN=etcd CA, O=Example`. */
export function nameInLine(name: string | undefined): string {
  return name === undefined || name === '' ? 'without a name' : name.replaceAll('\n', ', ');
}

/** The common name, or else the whole name. */
export const shortName = (name: string | undefined): string => commonNameIn(name) ?? nameInLine(name);

/** True when `issuer` has signed it. `checkIssued` also requires a CA, which may be the mistake. */
export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.issuer === issuer.subject && certificate.verify(issuer.publicKey);
}

export function isSelfSigned(certificate: X509Certificate): boolean {
  return isIssuedBy(certificate, certificate);
}

/** Why TLS refuses the key of a certificate, as a noun phrase; undefined when it does not. */
export function weakKeyOf({ publicKey }: X509Certificate): string | undefined {
  const { modulusLength = Infinity, namedCurve = '' } = publicKey.asymmetricKeyDetails ?? {};
  if (modulusLength < SMALLEST_RSA_BITS)
    return `a ${modulusLength}-bit ${(publicKey.asymmetricKeyType ?? '').toUpperCase()} key`;
  const curveBits = Number(/\d{3}/.exec(namedCurve)?.[0] ?? Infinity);
  return curveBits < SMALLEST_CURVE_BITS ? `a key on the curve ${namedCurve}` : undefined;
}

/** The digest of a signature when TLS refuses it, such as `SHA1`. That of a self-signed certificate is not checked. */
function weakDigestOf(certificate: X509Certificate): string | undefined {
  if (isSelfSigned(certificate)) return undefined;
  return /sha-?1(?!\d)|md[245]/i.exec(certificate.signatureAlgorithm ?? '')?.[0].toUpperCase();
}

/** The key of a certificate when Go, in which etcd is written, cannot use it in TLS (`crypto/tls/auth.go`). */
function strangeKeyOf({ publicKey }: X509Certificate): string | undefined {
  const { asymmetricKeyType: type = 'unknown', asymmetricKeyDetails } = publicKey;
  const curve = asymmetricKeyDetails?.namedCurve ?? 'unknown';
  if (type === 'ec')
    return /^(prime256v1|secp384r1|secp521r1)$/.test(curve) ? undefined : `a key on the curve ${curve}`;
  return type === 'rsa' || type === 'ed25519' ? undefined : `a key of type ${type.toUpperCase()}`;
}

/**
 * True when the extended key usage allows `usage`. A certificate without that extension allows everything.
 * anyExtendedKeyUsage allows clients for etcd, and does not allow servers for OpenSSL (`crypto/x509/v3_purp.c`).
 */
function mayServe({ keyUsage }: X509Certificate, usage: string): boolean {
  // Node's type says that it is always there. Without the extension it is undefined.
  const usages = (keyUsage as string[] | undefined) ?? [usage];
  return usages.includes(usage) || (usage === CLIENT_AUTH && usages.includes(ANY_USAGE));
}

/** The part of a certificate in a TLS connection. */
export type Role = 'server' | 'client' | 'ca';

/**
 * What makes OpenSSL or etcd refuse a certificate in that role, as far as Node shows it.
 * @param called its name in the message
 */
export function faultOf(
  certificate: X509Certificate,
  role: Role,
  called: string,
  wallNowMs = Date.now(),
): (Diagnostic & { readonly remedy: string }) | undefined {
  const fault = (id: string, clause: string, remedy: string) => ({
    id,
    message: `${called} ${clause}`,
    remedy,
  });
  if (wallNowMs > certificate.validToDate.getTime())
    return fault('tls-expired', 'has expired', "renew it, or correct this host's clock");
  if (wallNowMs < certificate.validFromDate.getTime())
    return fault('tls-early', 'is not yet valid', "correct this host's clock, or the certificate");
  const key = weakKeyOf(certificate);
  if (key !== undefined) return fault('tls-weak', `has ${key}, which TLS refuses`, STRONG_KEY);
  const digest = weakDigestOf(certificate);
  if (digest !== undefined)
    return fault('tls-weak', `is signed with ${digest}, which TLS refuses`, STRONG_DIGEST);
  if (role === 'ca') {
    // `ca` is OpenSSL's X509_check_ca, which reads both extensions.
    const remedy = 'reissue it with basicConstraints = critical, CA:true and keyUsage = keyCertSign';
    return certificate.ca ? undefined : fault('tls-usage', 'may not sign certificates', remedy);
  }
  const strange = role === 'client' ? strangeKeyOf(certificate) : undefined;
  if (strange !== undefined) return fault('tls-weak', `has ${strange}, which etcd cannot use`, STRONG_KEY);
  if (mayServe(certificate, role === 'client' ? CLIENT_AUTH : SERVER_AUTH)) return undefined;
  return fault(
    'tls-usage',
    `is not for ${role}s: its extendedKeyUsage has no ${role}Auth`,
    'reissue it with extendedKeyUsage = serverAuth, clientAuth',
  );
}
