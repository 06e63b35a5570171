/**
 * Lays text out for people. On a terminal, lines break between words, once, and each thing to paste has a line to itself.
 * Elsewhere a message is one line, for the programs that read it.
 */
import { type Advice, adviceText, type Diagnostic, diagnosticLine, partsOf } from '../base/diagnostic.ts';
import { fillLines, type Output, paint, printable, widthOf } from './output.ts';

export type Screen = Pick<Output, 'isTerminal' | 'hasColor' | 'columns'>;

// In characters: what a line is indented by, below the one that it continues.
const STEP = 2;

/** Text that stays on one line if it fits, with its spaces. */
function filled(lead: string, text: string, indent: number, columns: number): string[] {
  if (widthOf(lead + text) <= columns) return [lead + text];
  const [first = '', ...words] = text.match(/[^ ]+/g) ?? [];
  return fillLines([lead + first, ...words], columns, ' '.repeat(indent));
}

/**
 * @param lead what the first line begins with
 * @param indent of the other lines
 */
export function formatAdvice(out: Screen, lead: string, advice: Advice, indent = STEP): string {
  if (!out.isTerminal) return `${lead}${adviceText(advice)}\n`;
  const { columns = Infinity } = out;
  const lines: string[] = [];
  let words: string[] = [];
  const endParagraph = (): void => {
    if (lines.length === 0 || words.length > 0)
      lines.push(...filled(lines.length === 0 ? lead : ' '.repeat(indent), words.join(' '), indent, columns));
    words = [];
  };
  for (const part of partsOf(advice)) {
    if (typeof part === 'string') {
      words.push(part);
      continue;
    }
    endParagraph();
    // A line that the terminal itself has to wrap is harder to select, so a long one begins further left.
    const fits = indent + STEP + part.paste.length <= columns;
    lines.push(' '.repeat(fits ? indent + STEP : 2 * STEP) + part.paste);
  }
  endParagraph();
  return `${lines.join('\n')}\n`;
}

/** On a terminal: the cause with its identifier, and the remedy below it. The text can come from etcd, so it is escaped. */
export function formatDiagnostic(out: Screen, lead: string, diagnostic: Diagnostic, indent = STEP): string {
  if (!out.isTerminal) return `${lead}${printable(diagnosticLine(diagnostic))}\n`;
  const { id, message, remedy } = diagnostic;
  const cause = formatAdvice(out, lead, [printable(message), paint(out, 'dim', `[${id}]`)], indent);
  if (remedy === undefined) return cause;
  const parts = partsOf(remedy).map((part) =>
    typeof part === 'string' ? printable(part) : { paste: printable(part.paste) },
  );
  return cause + formatAdvice(out, `${' '.repeat(indent)}${paint(out, 'bold', 'fix:')} `, parts, indent);
}

/** Each label with its value, and the values below each other. */
export function formatFields(
  out: Screen,
  fields: readonly (readonly [label: string, value: Advice])[],
): string {
  const indent = Math.max(...fields.map(([label]) => label.length)) + STEP;
  return fields.map(([label, value]) => formatAdvice(out, label.padEnd(indent), value, indent)).join('');
}

/** Writes lines that have nothing to paste. Each keeps its indentation. */
export function say(out: Output, text: string): void {
  const lines = text.split('\n').map((line) => {
    const margin = line.length - line.trimStart().length;
    return formatAdvice(out, line.slice(0, margin), line.slice(margin), margin + STEP);
  });
  out.write(lines.join(''));
}
