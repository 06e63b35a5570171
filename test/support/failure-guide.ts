import { readFileSync } from 'node:fs';

const GUIDE = readFileSync(new URL('../../docs/reference/messages.md', import.meta.url), 'utf8');

/** The identifiers that docs/reference/messages.md explains, each as a heading or in the first cell of a row. */
export const GUIDE_IDS = [
  ...GUIDE.matchAll(/^(?:#{3,4} ([a-z][a-z0-9-]*)$|\|((?: `[a-z][a-z0-9-]*`,?)+) \|)/gm),
].flatMap(([, heading, cell = '']) => heading ?? [...cell.matchAll(/`([^`]+)`/g)].map(([, id]) => id));
