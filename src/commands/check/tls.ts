import type { X509Certificate } from 'node:crypto';
import type { Config } from '../../config/config.ts';
import { readContext } from '../../etcd/tls.ts';
import { Cause } from '../../inspect/cause.ts';
import type { CheckReport } from './report.ts';
import { faultOf, nameInLine, type Role } from '../../inspect/tls/certificate.ts';
import { loadTls, type LoadedTls } from '../../inspect/tls/tls-files.ts';

const DAY_MS = 86_400_000;
// Two weeks are enough for a renewal by hand. Automatic renewals come earlier.
export const SHORT_DAYS = 14;

/** Whole days from `nowMs` to `endsAtMs`; negative when that has passed. */
export function daysLeft(endsAtMs: number, nowMs: number): number {
  return Math.floor((endsAtMs - nowMs) / DAY_MS);
}

/**
 * Reports for how many days a certificate is still valid. An expired one is only a warning, because another certificate
 * in the same file may be valid. The connections show whether the lock works.
 */
export function reportDaysLeft(
  report: CheckReport,
  text: string,
  days: number,
  remedy: string,
  endpoint = '',
): void {
  if (days < 0) report.warning('tls-ended', `${text}, expired ${-days} days ago`, remedy, endpoint);
  else if (days < SHORT_DAYS) report.warning('tls-ends', `${text}, ${days} days left`, remedy, endpoint);
  else report.ok('tls-days', `${text}, ${days} days left`, endpoint);
}

/** Checks the client's certificate, its key and the authorities. */
export async function checkTlsFiles(config: Config, nowMs: number, report: CheckReport): Promise<void> {
  const { tls, endpoints, srvDomain } = config;
  if (srvDomain === undefined && !endpoints.some(({ secure }) => secure)) return;
  let loaded: LoadedTls;
  try {
    loaded = await loadTls(tls);
  } catch (error) {
    if (!(error instanceof Cause)) throw error;
    // The helper skips a part that it cannot read. Without that part it may still trust the members.
    const isUsable = await readContext(tls).then(
      () => true,
      () => false,
    );
    const { id, message, remedy } = error;
    report.add({
      verdict: isUsable ? 'warning' : 'problem',
      area: 'tls',
      id,
      endpoint: '',
      text: message,
      remedy,
    });
    return;
  }
  const { caFile, certFile } = tls;
  const reportOne = (text: string, certificate: X509Certificate, role: Role, remedy: string): void => {
    reportDaysLeft(report, text, daysLeft(certificate.validToDate.getTime(), nowMs), remedy);
    const [id, clause = '', mend = ''] = faultOf(certificate, role) ?? [];
    // A member's own certificate may be in ca_cert, too, and is no authority.
    if (id === (role === 'authority' ? 'tls-weak' : 'tls-usage'))
      report.warning(id, `${text} ${clause}`, mend);
  };
  if (caFile === undefined) report.note('tls-system', "members are verified by the system's own authorities");
  for (const { certificate, line } of loaded.authorities?.certificates ?? []) {
    const remedy = `put its replacement into "${caFile ?? ''}", and remove it from line ${line} when no member needs it`;
    reportOne(`ca_cert ${nameInLine(certificate.subject)}`, certificate, 'authority', remedy);
  }
  for (const line of loaded.authorities?.revocationLines ?? []) {
    const text = `ca_cert "${caFile ?? ''}" line ${line} begins a list of revoked certificates, which the helper ignores`;
    report.warning('tls-crl', text, 'remove it from that file');
  }
  const [own] = loaded.ownChain;
  if (own !== undefined)
    reportOne(
      `cert ${nameInLine(own.certificate.subject)}`,
      own.certificate,
      'client',
      `renew "${certFile ?? ''}"`,
    );
}
