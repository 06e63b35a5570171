import { diagnosticText } from '../../base/diagnostic.ts';
import { fillLines, type Output, paint, printable } from '../../cli/output.ts';
import { type Finding, statusOf, type Verdict } from './finding.ts';

const STYLES = { ok: 'green', note: 'dim', warning: 'yellow', problem: 'red' } as const;

const VERDICT_WIDTH = 'problem'.length;
const AREA_WIDTH = 'permission'.length;

// A narrower column of text is left to the terminal to break.
const NARROWEST_TEXT = 30;

// A command, or the line for ctdb.conf, is not broken: it is there to be copied.
const UNBROKEN = /(?:etcdctl|cluster lock =) (?:(?! \[)[^,;)])*[,;)]*|\S+/g;

export function reportJson(findings: readonly Finding[]): string {
  const results = findings.map(({ verdict, area, id, endpoint, message, remedy = null }) => ({
    verdict,
    area,
    id,
    endpoint,
    text: message,
    remedy,
  }));
  const verdict = ['ok', 'warnings', 'broken'][statusOf(findings)];
  return `${JSON.stringify({ verdict, results }, undefined, 2)}\n`;
}

export function reportText(findings: readonly Finding[], out: Output): string {
  return `${findingLines(findings, out)}${summary(findings, out)}\n`;
}

/** On a terminal, wrapped to its width; elsewhere one line each, for programs that read them. */
export function findingLines(findings: readonly Finding[], out: Output): string {
  const endpointWidth = Math.max(...findings.map(({ endpoint }) => endpoint.length));
  return findings.map((finding) => `${findingLine(finding, endpointWidth, out)}\n`).join('');
}

function findingLine(finding: Finding, endpointWidth: number, out: Output): string {
  const { verdict, area, id, endpoint, remedy } = finding;
  const subject = `${area.padEnd(AREA_WIDTH)}  ${endpoint && `${endpoint.padEnd(endpointWidth)}  `}`;
  // A line with a remedy shows its identifier, under which the failure guide has an entry.
  const tag = `[${id}]`;
  const text = printable(diagnosticText(finding)) + (remedy === undefined ? '' : ` ${tag}`);
  const indent = VERDICT_WIDTH + 2 + subject.length;
  const width = (out.columns ?? Infinity) - indent;
  const lines =
    text.length <= width || width < NARROWEST_TEXT ? [text] : fillLines(text.match(UNBROKEN) ?? [], width);
  const shown = lines.join(`\n${' '.repeat(indent)}`).replace(tag, paint(out, 'dim', tag));
  return `${paint(out, STYLES[verdict], verdict.padEnd(VERDICT_WIDTH))}  ${subject}${shown}`;
}

function summary(findings: readonly Finding[], out: Output): string {
  const counted = (wanted: Verdict): string[] => {
    const count = findings.filter(({ verdict }) => verdict === wanted).length;
    return count === 0 ? [] : [`${count} ${wanted}${count === 1 ? '' : 's'}`];
  };
  const counts = [...counted('problem'), ...counted('warning')].join(', ');
  const status = statusOf(findings);
  if (status === 2) return `${paint(out, 'red', 'Not ready')}: ${counts}`;
  return status === 1
    ? `${paint(out, 'yellow', 'The lock works')}, with ${counts}`
    : paint(out, 'green', 'All is well');
}
