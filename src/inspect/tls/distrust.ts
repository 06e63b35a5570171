import type { X509Certificate } from 'node:crypto';
import { quote } from '../../base/quote.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { faultOf, isIssuedBy, isSelfSigned, nameInLine, type Role } from './certificate.ts';

/** What is known of a member whose certificate TLS does not trust. */
interface Shown {
  /** The certificates that the member sends, its own first; empty when that is unknown. */
  readonly sent: readonly X509Certificate[];
  /** The certificates in `ca_cert`; empty without that key. */
  readonly authorities: readonly X509Certificate[];
  readonly caFile: string | undefined;
}

/** One certificate of the chain from the member's own to a CA, and its name in a message. */
interface Link {
  readonly certificate: X509Certificate;
  readonly called: string;
  readonly role: Role;
}

const nameOf = (name: string | undefined): string => quote(nameInLine(name));

/** The chain from the member's own certificate upwards, as far as it is known. */
function chainOf({ sent, authorities, caFile }: Shown): Link[] {
  const chain: Link[] = [];
  const isNew = (one: X509Certificate): boolean =>
    chain.every(({ certificate }) => !certificate.raw.equals(one.raw));
  for (let [next] = sent; next !== undefined;) {
    const certificate = next;
    const isTrusted = authorities.some(({ raw }) => raw.equals(certificate.raw));
    const called = isTrusted
      ? `the CA ${nameOf(certificate.subject)} in ca_cert "${caFile ?? ''}"`
      : `the intermediate certificate ${nameOf(certificate.subject)} that the member sends`;
    chain.push(
      chain.length === 0
        ? { certificate, called: "the member's certificate", role: 'server' }
        : { certificate, called, role: 'ca' },
    );
    const known = [...authorities, ...sent].filter(isNew);
    next = isTrusted ? undefined : known.find((one) => isIssuedBy(certificate, one));
  }
  return chain;
}

/** Names the CA that is missing at the top of the chain. */
function unknownCa(top: Link | undefined, { authorities, caFile }: Shown): Diagnostic {
  const notThere = caFile === undefined ? "not one of the system's CAs" : `not in ca_cert "${caFile}"`;
  const refuse = (found: string, missing: string, otherwise = ''): Diagnostic => ({
    id: 'tls-authority',
    message: `the member's certificate ${found}`,
    remedy:
      (caFile === undefined ? `set ca_cert to a PEM file with ${missing}` : `put ${missing} into ca_cert`) +
      otherwise,
  });
  if (top === undefined)
    return refuse('is signed by an unknown CA', 'the certificate of the CA that signed it');
  const { certificate, role } = top;
  if (role === 'server' && isSelfSigned(certificate))
    return refuse(`${nameOf(certificate.subject)} is self-signed, and is ${notThere}`, 'that certificate');
  const issuer = nameOf(certificate.issuer);
  if (authorities.some(({ subject }) => subject === certificate.issuer))
    return refuse(
      `leads to a CA ${issuer} with another key than the CA of that name in ca_cert "${caFile ?? ''}"`,
      'the current certificate of that CA',
    );
  return isSelfSigned(certificate)
    ? refuse(`leads to the CA ${issuer}, which is ${notThere}`, `the certificate of ${issuer}`)
    : refuse(
        `leads to ${issuer}, which is ${notThere}, and which the member does not send`,
        `the certificate of ${issuer}`,
        ", or append it to the member's --cert-file if it is an intermediate one",
      );
}

/**
 * Says why TLS does not trust a member's certificate: which certificate, what is wrong, what to do.
 * @param text OpenSSL's (`crypto/x509/x509_txt.c`)
 */
export function explainDistrust(text: string, shown: Shown): Diagnostic {
  const chain = chainOf(shown);
  if (/self.signed|unable to (get|verify)|signature failure/.test(text))
    return unknownCa(chain.at(-1), shown);
  if (/subtree violation|name constraint/.test(text)) {
    const names = shown.sent[0]?.subjectAltName?.replaceAll('IP Address:', 'IP:') ?? 'none';
    return {
      id: 'tls-constraints',
      message: `a CA of the member's certificate may not issue it for its names (${names}): its nameConstraints exclude them`,
      remedy: 'issue the certificate for permitted names, or from another CA',
    };
  }
  if (/path length/.test(text))
    return {
      id: 'tls-usage',
      message: "a CA of the member's certificate has a pathlen that allows fewer intermediate certificates",
      remedy: 'issue the certificate from a higher CA, or raise that pathlen',
    };
  for (const { certificate, called, role } of chain) {
    const fault = faultOf(certificate, role, called);
    if (fault !== undefined) return fault;
  }
  if (/certificate purpose/.test(text))
    return {
      id: 'tls-usage',
      message: "the key usage of the member's certificate, or of its CA, does not allow a TLS server",
      remedy: 'reissue it with keyUsage = digitalSignature and extendedKeyUsage = serverAuth, clientAuth',
    };
  return {
    id: 'tls-distrust',
    message: `TLS does not trust the member's certificate: ${text}`,
    remedy: 'reissue it',
  };
}
