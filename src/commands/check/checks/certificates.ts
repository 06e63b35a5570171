import type { X509Certificate } from 'node:crypto';
import { paste } from '../../../base/diagnostic.ts';
import { formatDuration } from '../../../cli/output.ts';
import { PROGRAM } from '../../../cli/table.ts';
import type { Probe } from '../../../inspect/endpoint.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { faultOf, nameInLine, shortName } from '../../../inspect/tls/certificate.ts';
import { FILES } from '../../../setup/node/layout.ts';
import { type Finding, type Findings, finding, note, ok, warning } from '../finding.ts';

// Two weeks are enough for a renewal by hand. Automatic renewals come earlier.
export const EXPIRY_WARNING_DAYS = 14;

/** Whole days; negative after the expiry. */
export function daysLeft(expiresAtMs: number, wallNowMs: number): number {
  return Math.floor((expiresAtMs - wallNowMs) / 86_400_000);
}

/** An expired certificate is only a warning, because another one may take its place. The connections show that. */
function expiry(
  what: string,
  { validToDate }: X509Certificate,
  wallNowMs: number,
  remedy: string,
  endpoint = '',
): Finding {
  const days = daysLeft(validToDate.getTime(), wallNowMs);
  if (days < 0) {
    const ago = formatDuration(wallNowMs - validToDate.getTime());
    return warning('tls-ended', `${what}, expired ${ago} ago`, remedy, endpoint);
  }
  const message = `${what}, ${days} day${days === 1 ? '' : 's'} left`;
  return days < EXPIRY_WARNING_DAYS
    ? warning('tls-ends', message, remedy, endpoint)
    : ok('tls-days', message, endpoint);
}

export function* checkTlsFiles({ config, tlsFiles, wallNowMs }: Facts): Findings {
  if (config === undefined || tlsFiles === undefined) return;
  if ('failure' in tlsFiles) {
    yield finding(tlsFiles.isUsable ? 'warning' : 'problem', tlsFiles.failure);
    return;
  }
  const { caFile = '', certFile = '' } = config.tls;
  const { authorities, ownChain } = tlsFiles;
  if (authorities === undefined) yield note('tls-system', "members are verified by the system's own CAs");
  for (const { certificate, line } of authorities?.certificates ?? []) {
    const what = `ca_cert ${nameInLine(certificate.subject)}`;
    const remedy = `put its replacement into "${caFile}", and remove it from line ${line} when no member needs it`;
    yield expiry(what, certificate, wallNowMs, remedy);
    // Its usage does not matter: a member's own certificate may be in ca_cert, too.
    const fault = faultOf(certificate, 'ca', what, wallNowMs);
    if (fault?.id === 'tls-weak') yield finding('warning', fault);
  }
  for (const line of authorities?.revocationLines ?? [])
    yield warning(
      'tls-crl',
      `ca_cert "${caFile}" line ${line} begins a certificate revocation list (CRL), which the helper ignores`,
      'remove it from that file',
    );
  const own = ownChain[0]?.certificate;
  if (own === undefined) return;
  const what = `cert ${nameInLine(own.subject)}`;
  yield expiry(what, own, wallNowMs, `renew "${certFile}"`);
  const fault = faultOf(own, 'client', what, wallNowMs);
  if (fault?.id === 'tls-usage') yield finding('warning', fault);
}

/** The certificates that one member sent. */
export function* memberCertificates({ endpoint, tls }: Probe, wallNowMs: number): Findings {
  if (tls === undefined) return;
  for (const [index, certificate] of tls.chain.entries()) {
    const names = `"${shortName(certificate.subject)}" by "${shortName(certificate.issuer)}"`;
    const [what, remedy] =
      index === 0
        ? [`${tls.protocol}, certificate of ${names}`, "renew the member's certificate"]
        : [`intermediate certificate: ${names}`, "renew it, and put it into the member's certificate file"];
    yield expiry(what, certificate, wallNowMs, remedy, endpoint);
  }
}

const RENEW = [
  "unless this host's clock is wrong, run with the directory of this cluster",
  paste(`${PROGRAM} init --out DIR`),
  'then on each node, with its new bundle:',
  paste(`${PROGRAM} join NODE.bundle`),
];

/** The certificates from `init` are renewed all at once, and none has another that could take its place. */
export function withRenewalByInit(
  findings: readonly Finding[],
  { config, tlsFiles, wallNowMs }: Facts,
): readonly Finding[] {
  if (config?.tls.certFile !== FILES.client) return findings;
  const own = tlsFiles && 'ownChain' in tlsFiles ? tlsFiles.ownChain[0]?.certificate : undefined;
  const hasExpired = own !== undefined && own.validToDate.getTime() < wallNowMs;
  return findings.map((one) => {
    if (one.id === 'tls-ended') return { ...one, verdict: 'problem', remedy: RENEW };
    const isAboutExpiry =
      ['tls-ends', 'tls-expired'].includes(one.id) || (hasExpired && one.id === 'tls-refused-cert');
    return isAboutExpiry ? { ...one, remedy: RENEW } : one;
  });
}
