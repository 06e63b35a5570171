import type { Advice, Diagnostic } from '../../base/diagnostic.ts';
import type { Facts } from '../../inspect/facts.ts';

export type Verdict = 'ok' | 'note' | 'warning' | 'problem';

/** A diagnostic with its verdict: one line of the report. */
export interface Finding extends Diagnostic {
  readonly verdict: Verdict;
  /** What it is about, such as `tls` or `ctdb`. By default the first word of the identifier. */
  readonly area: string;
  /** Empty when it is not about one endpoint. */
  readonly endpoint: string;
  /** Printed only with -v, and in JSON. */
  readonly isDetail?: true;
}

export type Findings = Iterable<Finding>;

/** Judges facts. It reads no file, clock or network, and says nothing about a fact that is missing. */
export type Check = (facts: Facts) => Findings;

export function finding(
  verdict: Verdict,
  { id, message, remedy, endpoint = '' }: Diagnostic & { readonly endpoint?: string },
  area = id.replace(/-.*/, ''),
): Finding {
  return { verdict, area, id, endpoint, message, remedy };
}

export const ok = (id: string, message: string, endpoint = ''): Finding =>
  finding('ok', { id, message, endpoint });

/** A fact that needs no action. */
export const note = (id: string, message: string, endpoint = ''): Finding =>
  finding('note', { id, message, endpoint });

export const detail = (id: string, message: string): Finding => ({ ...note(id, message), isDetail: true });

/** Something needs attention, and does not keep this node from taking the lock. */
export const warning = (id: string, message: string, remedy: Advice, endpoint = ''): Finding =>
  finding('warning', { id, message, remedy, endpoint });

/** The lock does not work or would not, or not on every node. */
export const problem = (id: string, message: string, remedy: Advice, endpoint = ''): Finding =>
  finding('problem', { id, message, remedy, endpoint });

/** Gives a remedy to a finding that has none of its own. */
export const orRemedy = (found: Finding, remedy: Advice): Finding => ({
  ...found,
  remedy: found.remedy ?? remedy,
});

export const needsAction = ({ verdict }: Finding): boolean => verdict === 'warning' || verdict === 'problem';

/** The exit status: 0 all is well, 1 warnings, 2 not ready. */
export function statusOf(findings: readonly Finding[]): 0 | 1 | 2 {
  if (findings.some(({ verdict }) => verdict === 'problem')) return 2;
  return findings.some(needsAction) ? 1 : 0;
}
