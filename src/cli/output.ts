import { stripVTControlCharacters, styleText } from 'node:util';
import { quote, UNSEEN } from '../base/quote.ts';
import type { WriteFailure } from '../base/write-text.ts';

/** Where a command writes its text: a terminal, or a buffer in tests. */
export interface Output {
  /** Never throws. After a failure, all further text is dropped. */
  write(text: string): void;
  /** Why text was not written; undefined while all of it was. */
  readonly failure?: WriteFailure | undefined;
  readonly isTerminal: boolean;
  /** True on a terminal, unless NO_COLOR (no-color.org) is set or TERM is `dumb`. */
  readonly hasColor: boolean;
  /** Characters in a line of the terminal; undefined where that is not known, and where the output is not a terminal. */
  readonly columns?: number | undefined;
}

export type Style = 'red' | 'green' | 'yellow' | 'bold' | 'dim';

/** `text` in a color or weight, if the output shows it. */
export function paint(output: Pick<Output, 'hasColor'>, style: Style, text: string): string {
  return output.hasColor ? styleText(style, text, { validateStream: false }) : text;
}

export const widthOf = (painted: string): number => stripVTControlCharacters(painted).length;

/**
 * Escapes text that comes from etcd, so that it cannot move the cursor or change colors on the administrator's
 * terminal.
 */
export function printable(text: string): string {
  return text.replace(UNSEEN, (character) => quote(character).slice(1, -1));
}

/**
 * Lines of cells. Each column is as wide as its widest cell, two spaces separate columns, and no line ends with a
 * space.
 */
export function formatColumns(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, column) => {
      widths[column] = Math.max(widths[column] ?? 0, widthOf(cell));
    });
  }
  return rows.map((row) =>
    row
      .map((cell, column) => cell + ' '.repeat((widths[column] ?? 0) - widthOf(cell)))
      .join('  ')
      .trimEnd(),
  );
}

/**
 * Puts words, with a space between two of them, into lines of at most `width` characters. A longer word has a line of its own.
 * @param margin what each line but the first begins with
 */
export function fillLines(words: readonly string[], width: number, margin = ''): string[] {
  const lines: string[] = [];
  for (const word of words) {
    const line = lines.at(-1);
    if (line === undefined) lines.push(word);
    else if (widthOf(line) + 1 + widthOf(word) > width) lines.push(margin + word);
    else lines[lines.length - 1] = `${line} ${word}`;
  }
  return lines;
}

/** A duration in its two largest units: `1 h 5 min`, `3 min 20 s`, `12 s`. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  const parts = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ] as const;
  const first = parts.findIndex(([count]) => count > 0);
  if (first === -1) return '0 s';
  return parts
    .slice(first, first + 2)
    .filter(([count]) => count > 0)
    .map(([count, unit]) => `${count} ${unit}`)
    .join(' ');
}

/** `0.8 ms`, `12 ms`, `1.2 s` */
export function formatLatency(ms: number): string {
  if (ms >= 1_000) return `${(ms / 1000).toFixed(1)} s`;
  return ms < 10 ? `${ms.toFixed(1)} ms` : `${Math.round(ms)} ms`;
}

export const formatMebibytes = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
