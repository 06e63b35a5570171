import { readFileSync, writeFileSync } from 'node:fs';

const PAGE = new URL('../../../docs/reference/pauses.md', import.meta.url);

/** Rewrites a block of the manual. */
export function writeBlock(name, text) {
  const block = new RegExp(`(?<=<!-- ${name} -->\\n)[^]*?(?=<!-- end -->)`);
  writeFileSync(
    PAGE,
    readFileSync(PAGE, 'utf8').replace(block, () => text),
  );
}

export function median(times) {
  const sorted = times.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/** `2.1–3.4 s`, or one figure where they are the same. */
export function range(times) {
  const sorted = times.map(Number).sort((a, b) => a - b);
  const [first, last] = [sorted[0], sorted.at(-1)].map((time) => time.toFixed(time < 10 ? 1 : 0));
  return first === last ? `${first} s` : `${first}–${last} s`;
}

export const table = (head, rows) =>
  [head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n');
