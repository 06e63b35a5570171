import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const CHECKOUT = fileURLToPath(new URL('../../', import.meta.url));

/** The text of all files that match the patterns, without comments that fill a line. */
export function codeOf(patterns, tree = CHECKOUT) {
  return globSync(patterns, { cwd: tree })
    .map((name) => readFileSync(join(tree, name), 'utf8').replace(/^\s*(\/\/|\/?\*).*$/gm, ''))
    .join('\n');
}

/** Those of `ids` that the code has as a word of its own, and not as part of a path. */
export function namedIn(code, ids) {
  const named = new Set(code.match(/[\w./-]+/g));
  return ids.filter((id) => named.has(id));
}
