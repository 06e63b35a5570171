/** Quotes `path` for a shell, for a command that is copied from a message. */
export function shellWord(path: string): string {
  if (/^[\w./@%+,:-]+$/.test(path)) return path;
  // For control characters, bash has the escapes of JSON.
  if (/\p{Cc}/u.test(path)) return `$'${JSON.stringify(path).slice(1, -1).replaceAll("'", "\\'")}'`;
  return `'${path.replaceAll("'", `'\\''`)}'`;
}
