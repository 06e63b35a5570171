import { adviceText } from '../../base/diagnostic.ts';
import { clusterIdText } from '../../base/ids.ts';
import { formatAdvice, formatDiagnostic } from '../../cli/layout.ts';
import { fillLines, type Output, paint, printable, widthOf } from '../../cli/output.ts';
import type { Facts } from '../../inspect/facts.ts';
import { clusterIdsOf } from './checks/cluster.ts';
import { type Finding, needsAction, statusOf, type Verdict } from './finding.ts';

const STYLES = { ok: 'green', note: 'dim', warning: 'yellow', problem: 'red' } as const;

const VERDICT_WIDTH = 'problem'.length;
const AREA_WIDTH = 'permission'.length;

// A narrower column of text is hard to read, so the text then goes below its subject.
const NARROWEST_TEXT = 30;
const NARROW_INDENT = 2;

/** What has to be the same on all nodes. Null is unknown. */
function identityOf(facts: Facts): { lock: string | null; clusterId: string | null } {
  const [id, other] = clusterIdsOf(facts);
  return { lock: facts.directory?.slice(0, -1) ?? null, clusterId: id && !other ? clusterIdText(id) : null };
}

export function reportJson(findings: readonly Finding[], facts: Facts, version: string): string {
  const results = findings.map(({ verdict, area, id, endpoint, message, remedy }) => ({
    verdict,
    area,
    id,
    endpoint,
    text: message,
    remedy: remedy === undefined ? null : adviceText(remedy),
  }));
  const verdict = ['ok', 'warnings', 'broken'][statusOf(findings)];
  const { lock, clusterId } = identityOf(facts);
  return `${JSON.stringify({ verdict, lock, cluster_id_hex: clusterId, version, results }, undefined, 2)}\n`;
}

export function reportText(findings: readonly Finding[], withDetails: boolean, out: Output): string {
  const shown = findings.filter(({ isDetail }) => withDetails || !isDetail);
  return `${findingLines(shown, out)}${summary(findings, out)}\n`;
}

/** Healthy nodes of one cluster print the same single line, so that a node that differs stands out. */
export function reportBrief(
  findings: readonly Finding[],
  facts: Facts,
  version: string,
  out: Output,
): string {
  const { lock, clusterId } = identityOf(facts);
  const parts = [
    `${summary(findings, out)};`,
    `lock ${lock ?? 'unknown'},`,
    `cluster ID ${clusterId ?? 'unknown'},`,
    `version ${version}`,
  ];
  return `${findingLines(findings.filter(needsAction), out)}${fillLines(parts, out.columns ?? Infinity).join('\n')}\n`;
}

/** On a terminal, wrapped to its width; elsewhere one line each, for programs that read them. */
export function findingLines(findings: readonly Finding[], out: Output): string {
  const endpointWidth = Math.max(...findings.map(({ endpoint }) => endpoint.length));
  return findings.map((finding) => findingLine(finding, endpointWidth, out)).join('');
}

function findingLine(finding: Finding, endpointWidth: number, out: Output): string {
  const { verdict, area, endpoint, remedy } = finding;
  const subject = `${area.padEnd(AREA_WIDTH)}  ${endpoint && `${endpoint.padEnd(endpointWidth)}  `}`;
  const head = `${paint(out, STYLES[verdict], verdict.padEnd(VERDICT_WIDTH))}  ${subject}`;
  const text = printable(finding.message);
  // A line with a remedy shows its identifier, under which docs/reference/messages.md has an entry.
  const format = (lead: string): string =>
    remedy === undefined
      ? formatAdvice(out, lead, text, widthOf(lead))
      : formatDiagnostic(out, lead, finding, widthOf(lead));
  const leastWidth = remedy === undefined ? Math.min(NARROWEST_TEXT, text.length) : NARROWEST_TEXT;
  const isBeside = (out.columns ?? Infinity) - widthOf(head) >= leastWidth;
  return isBeside ? format(head) : `${head.trimEnd()}\n${format(' '.repeat(NARROW_INDENT))}`;
}

/** With warnings it promises nothing: some say that the lock is not in use, or that something is not known. */
function summary(findings: readonly Finding[], out: Output): string {
  const counted = (wanted: Verdict): string[] => {
    const count = findings.filter(({ verdict }) => verdict === wanted).length;
    return count === 0 ? [] : [`${count} ${wanted}${count === 1 ? '' : 's'}`];
  };
  const counts = [...counted('problem'), ...counted('warning')].join(', ');
  const status = statusOf(findings);
  if (status === 2) return `${paint(out, 'red', 'Not ready')}: ${counts}`;
  return status === 1
    ? `${paint(out, 'yellow', 'Needs attention')}: ${counts}`
    : paint(out, 'green', 'All is well');
}
