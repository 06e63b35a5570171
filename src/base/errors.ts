import { type Advice, type Diagnostic, diagnosticText } from './diagnostic.ts';

/** A diagnostic that is thrown. Any other exception is a bug of this program. */
export class DiagnosticError extends Error implements Diagnostic {
  readonly id: string;
  readonly remedy: Advice | undefined;

  constructor(id: string, message: string, remedy?: Advice) {
    super(message);
    this.id = id;
    this.remedy = remedy;
  }
}

/** For `catch`: makes a value of a diagnostic, and lets every other exception pass. */
export function asDiagnostic(error: unknown): DiagnosticError {
  if (error instanceof DiagnosticError) return error;
  throw error;
}

/** A mistake in the configuration. The message names the file, the line, the key, the value and what was expected. */
export class ConfigError extends DiagnosticError {
  override readonly name = 'ConfigError';
}

/** A mistake on the command line. The program prints the usage text and exits with status 2. */
export class UsageError extends DiagnosticError {
  override readonly name = 'UsageError';
}

/** The lock cannot be taken for a reason outside etcd, such as a missing lock name. */
export class SetupError extends DiagnosticError {
  override readonly name = 'SetupError';
}

/**
 * What a failed call to one member means, and its entry in docs/reference/messages.md when the failure has none of its own.
 *
 * - No answer, so ask again: `unavailable`, `timeout`, `noLeader`, `unproven` (the renewal proves nothing yet), `unknown`.
 * - This endpoint cannot be used, others may be: `tls`, `auth`, `permission`, `wrongCluster`, `notEtcd`, `proxy` (the
 *   endpoint spreads the calls of one connection over members, or answers calls itself).
 * - The endpoints lead to more than one store, so no helper may hold the lock through them: `otherStore`.
 * - The whole cluster refuses: `noSpace`, `rejected`.
 * - An answer about a lease: `leaseNotFound`, `leaseExists`.
 */
const ENTRY_OF = {
  unavailable: 'net-closed',
  timeout: 'net-silent',
  noLeader: 'etcd-election',
  unproven: 'etcd-unproven',
  unknown: 'net-other',
  tls: 'tls-other',
  wrongCluster: 'etcd-cluster',
  notEtcd: 'net-http',
  proxy: 'etcd-proxy',
  otherStore: 'etcd-stores',
  auth: 'auth-wanted',
  permission: 'auth-permission',
  noSpace: 'etcd-full',
  rejected: 'etcd-ttl',
  leaseNotFound: 'etcd-lease',
  leaseExists: 'etcd-lease',
};
export type EtcdErrorKind = keyof typeof ENTRY_OF;

/**
 * One failed call to one endpoint. `message` says what happened, without the endpoint. `remedy`, if set, says what to
 * do.
 */
export class EtcdError extends DiagnosticError {
  override readonly name = 'EtcdError';
  readonly kind: EtcdErrorKind;
  readonly endpoint: string;

  constructor(kind: EtcdErrorKind, endpoint: string, message: string, remedy?: Advice, id = ENTRY_OF[kind]) {
    super(id, message, remedy);
    this.kind = kind;
    this.endpoint = endpoint;
  }
}

/** With the endpoint in its message, if it is a failure of etcd. */
export function withEndpoint(failure: Diagnostic): Diagnostic {
  if (!(failure instanceof EtcdError)) return failure;
  const { id, endpoint, message, remedy } = failure;
  return { id, message: `etcd at ${endpoint && `${endpoint}: `}${message}`, remedy };
}

/** The error as part of a line: endpoint, message and remedy. */
export const etcdErrorText = (error: EtcdError): string => diagnosticText(withEndpoint(error));

/** The stack or the text of an unexpected error, for one line of the log. */
export function describeFault(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

// The text can come from a server, so it is cut to what fits into a log line, in characters.
const LONGEST_TEXT = 300;

/** The text of an error of any type: one line of printable characters, at most 300. */
export function errorText(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return text
    .replace(/[\s\p{C}]+/gu, ' ')
    .trim()
    .slice(0, LONGEST_TEXT);
}

/**
 * Why the system refused a call, in a few words: `permission denied (EACCES)`. A path is left out because the caller names
 * it. The code is `unknown` for an error that has none.
 */
export function systemReason(error: unknown): { readonly code: string; readonly reason: string } {
  const code = error instanceof Error && 'code' in error ? String(error.code) : 'unknown';
  const text = error instanceof Error ? error.message : String(error);
  const words = /^[A-Z0-9]+: ([^,]+)/.exec(text)?.[1];
  return { code, reason: words === undefined ? code : `${words} (${code})` };
}
