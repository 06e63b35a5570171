import { readdirSync, readFileSync } from 'node:fs';

const DOCS = new URL('../../docs/', import.meta.url);

/** The text of every page of docs/, by its path there. */
export const PAGES = new Map(
  readdirSync(DOCS, { recursive: true })
    .filter((name) => name.endsWith('.md'))
    .map((name) => [name, readFileSync(new URL(name, DOCS), 'utf8')]),
);

/** The one block in docs/ that begins with "```" and `info`, such as `sh users`. */
export function pageBlock(info) {
  const found = [...PAGES.values()].flatMap((text) => text.split(`\n\`\`\`${info}\n`).slice(1));
  if (found.length !== 1) throw new Error(`docs/ has ${found.length} blocks "${info}", want 1`);
  return found[0].slice(0, found[0].indexOf('\n```') + 1);
}

/** What a link can name in a page: its headings, and each `<a id="…">`. */
export const anchorsIn = (text) =>
  [...text.matchAll(/^#+ (.+)$|<a id="([^"]+)">/gm)].map(
    ([, title, id]) =>
      id ??
      title
        .toLowerCase()
        .replace(/[^\w\- ]/g, '')
        .replaceAll(' ', '-'),
  );
