/** What a certificate says, and what OpenSSL and etcd make of it. */
import type { X509Certificate } from 'node:crypto';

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

/** A distinguished name in one line: `CN=etcd authority, O=Example`. */
export function nameInLine(name: string | undefined): string {
  return name === undefined || name === '' ? 'without a name' : name.replaceAll('\n', ', ');
}

/** True when `issuer` has signed it. `checkIssued` also requires an authority, which may be the mistake. */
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

// id-ce-keyUsage (RFC 5280, section 4.2.1.3) in DER: the identifier, `critical` or not, and in an OCTET STRING the BIT
// STRING, whose first byte of bits is taken.
const KEY_USAGE = /0603551d0f(?:0101ff)?04..03....(..)/;
const FOR_TLS = 0x80 | 0x20 | 0x08; // digitalSignature, keyEncipherment, keyAgreement
const FOR_CERTIFICATES = 0x04; // keyCertSign

function allows({ raw }: X509Certificate, bits: number): boolean {
  const found = KEY_USAGE.exec(raw.toString('hex'))?.[1];
  return found === undefined || (Number.parseInt(found, 16) & bits) !== 0;
}

/** The part of a certificate in a TLS connection. */
export type Role = 'server' | 'client' | 'authority';

/** Something that is wrong with a certificate: the identifier, a clause that follows its name, and the remedy. */
type Fault = readonly [id: string, clause: string, remedy: string];

/** What makes OpenSSL or etcd refuse a certificate in that role; undefined when nothing does. */
export function faultOf(certificate: X509Certificate, role: Role, now = new Date()): Fault | undefined {
  if (now > certificate.validToDate)
    return ['tls-expired', 'has expired', "renew it, or correct this host's clock"];
  if (now < certificate.validFromDate)
    return ['tls-early', 'is not yet valid', "correct this host's clock, or the certificate"];
  const key = weakKeyOf(certificate);
  if (key !== undefined) return ['tls-weak', `has ${key}, which TLS refuses`, STRONG_KEY];
  const digest = weakDigestOf(certificate);
  if (digest !== undefined) return ['tls-weak', `is signed with ${digest}, which TLS refuses`, STRONG_DIGEST];
  return role === 'authority' ? faultOfAuthority(certificate) : faultOfPeer(certificate, role);
}

function faultOfPeer(certificate: X509Certificate, role: 'server' | 'client'): Fault | undefined {
  const strange = role === 'client' ? strangeKeyOf(certificate) : undefined;
  if (strange !== undefined) return ['tls-weak', `has ${strange}, which etcd cannot use`, STRONG_KEY];
  if (!mayServe(certificate, role === 'client' ? CLIENT_AUTH : SERVER_AUTH)) {
    const clause = `is not for ${role}s: its extendedKeyUsage has no ${role}Auth`;
    return ['tls-usage', clause, 'reissue it with extendedKeyUsage = serverAuth, clientAuth'];
  }
  return allows(certificate, FOR_TLS)
    ? undefined
    : [
        'tls-usage',
        'is not for TLS: its keyUsage has no digitalSignature',
        'reissue it with keyUsage = digitalSignature',
      ];
}

function faultOfAuthority(certificate: X509Certificate): Fault | undefined {
  if (!allows(certificate, FOR_CERTIFICATES)) {
    const clause = 'may not sign certificates: its keyUsage has no keyCertSign';
    return ['tls-usage', clause, 'reissue it with keyUsage = keyCertSign'];
  }
  return certificate.ca
    ? undefined
    : [
        'tls-usage',
        'is no authority: its basicConstraints have no CA:true',
        'reissue it with basicConstraints = critical, CA:true',
      ];
}
