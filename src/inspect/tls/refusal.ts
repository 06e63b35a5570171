import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { TlsConfig } from '../../config/config.ts';
import { quote } from '../../base/quote.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { faultOf, nameInLine } from './certificate.ts';

const KEYS = 'RSA keys of 2048 bits or more, or EC keys on P-256, P-384 or P-521';

/** The member refused the client certificate, or wants one. Says what is wrong with it, when this side can see that. */
function refusedOwn(
  alert: string,
  { certFile }: TlsConfig,
  ownChain: readonly X509Certificate[],
): Diagnostic {
  if (certFile === undefined)
    return {
      id: 'tls-wants-cert',
      message: 'the member requires a client certificate',
      remedy: 'set cert and key',
    };
  const refused = `the member refused the client certificate (${alert})`;
  for (const [index, certificate] of ownChain.entries()) {
    const called = index === 0 ? 'it' : `${quote(nameInLine(certificate.subject))}, which is sent with it,`;
    const fault = faultOf(certificate, index === 0 ? 'client' : 'ca', called);
    if (fault === undefined) continue;
    return {
      id: 'tls-refused-cert',
      message: `${refused}: ${fault.message}`,
      remedy: `cert "${certFile}": ${fault.remedy}`,
    };
  }
  return {
    id: 'tls-refused-cert',
    message: `${refused}, signed by ${quote(nameInLine(ownChain[0]?.issuer))}`,
    remedy: `replace cert "${certFile}" with one that a CA in the member's --trusted-ca-file has signed, followed by its intermediate certificates; etcd's log has the reason`,
  };
}

/** What the alert means that a member sent (RFC 8446, section 6), by OpenSSL's name of it. */
export function explainAlert(
  alert: string,
  tls: TlsConfig,
  ownChain: readonly X509Certificate[],
): Diagnostic {
  if (/certificate|unknown ca|decrypt error|access denied/.test(alert))
    return refusedOwn(alert, tls, ownChain);
  const refused = (remedy: string, id = 'tls-refused'): Diagnostic => ({
    id,
    message: `the member refused TLS (${alert})`,
    remedy,
  });
  switch (alert) {
    case 'protocol version':
      return refused("ask etcd's owner for TLS 1.2 or 1.3", 'tls-version');
    case 'unrecognized name':
      return refused('set server_name to a name that it serves');
    case 'no application protocol':
      return {
        id: 'net-http1',
        message: 'not etcd: does not speak HTTP/2 over TLS',
        remedy: 'check hosts and port',
      };
    case 'internal error':
      return {
        id: 'tls-closed',
        message: 'the member failed during the TLS handshake',
        remedy: "see etcd's log",
      };
    default:
      // A member whose own key cannot be used sends this alert, too. So do some that want a client certificate.
      return refused(
        `${tls.certFile === undefined ? 'set cert and key, or ' : ''}check the keys of both certificates (${KEYS}), and ask etcd's owner about its --cipher-suites`,
      );
  }
}

/** The certificate is for other names. */
export function wrongName(name: string, { subject, subjectAltName }: X509Certificate): Diagnostic {
  const wrong = (found: string, remedy: string): Diagnostic => ({
    id: 'tls-name',
    message: `the member's certificate is not for "${name}"${found}`,
    remedy,
  });
  const kind = isIP(name) === 0 ? 'DNS' : 'IP';
  const names = subjectAltName?.split(', ').filter((one) => /^(DNS|IP Address):/.test(one)) ?? [];
  if (names.length === 0)
    return wrong(
      `, because it has no host name or address in subjectAltName; its ${nameInLine(subject)} does not count`,
      `reissue it with subjectAltName = ${kind}:${name}`,
    );
  if (names.includes(`DNS:${name}`))
    return wrong(
      `, which it has as DNS:${name} but not as IP:${name}`,
      `reissue it with subjectAltName = IP:${name}`,
    );
  const listed = names.join(', ').replaceAll('IP Address:', 'IP:').slice(0, 200);
  return wrong(`, but for ${listed}`, 'use a name from the certificate in hosts, or set server_name to one');
}
