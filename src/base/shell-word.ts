import { UNSEEN } from './quote.ts';

/** Quotes `path` for a shell, for a command that is copied from a message. */
export function shellWord(path: string): string {
  if (/^[\w./@%+,:-]+$/.test(path)) return path;
  // A message shows an invisible character as an escape of JSON, which bash reads only in these quotes.
  if (path.search(UNSEEN) >= 0) return `$'${JSON.stringify(path).slice(1, -1).replaceAll("'", "\\'")}'`;
  return `'${path.replaceAll("'", `'\\''`)}'`;
}
