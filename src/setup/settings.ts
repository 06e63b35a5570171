import { utf8Of } from '../config/text-file.ts';

/** Values by key. An undefined value removes the key. */
export type Settings = Readonly<Record<string, string | number | undefined>>;

interface Syntax {
  /** Between key and value in a new line. */
  readonly separator: string;
  /** The section of an INI file that has the settings. */
  readonly section?: string;
  /** The key that a line sets, for a file in which keys have several names. */
  readonly keyOf?: (line: string) => string;
}

/** Sets keys in a file of `key = value` lines. Other lines keep their bytes, except for a byte order mark and UTF-16. */
export function withSettings(
  file: Buffer | undefined,
  settings: Settings,
  { separator, section, keyOf }: Syntax,
): Buffer {
  if (file !== undefined && Object.keys(settings).length === 0) return file;
  // Latin-1 maps each byte to one character, so comments in any encoding survive.
  const text = utf8Of(file ?? Buffer.alloc(0)).toString('latin1');
  const newline = text.includes('\r\n') ? '\r\n' : '\n';
  const linesOf = (key: string): string[] =>
    settings[key] === undefined
      ? []
      : [`${section === undefined ? '' : '\t'}${key}${separator}${settings[key]}${newline}`];

  const unseen = new Set(Object.keys(settings));
  const lines: string[] = [];
  let current: string | undefined;
  let sectionEnd = 0;
  for (const line of text.match(/[^\n]*\n|[^\n]+/g) ?? []) {
    if (section !== undefined) current = /^\s*\[([^\]]*)\]/.exec(line)?.[1] ?? current;
    const [name = '', ...value] = line.split('=');
    const spelling = keyOf?.(line) ?? name.trim().replace(/\s+/g, ' ');
    const key = Object.keys(settings).find((one) => one.toLowerCase() === spelling.toLowerCase());
    if (current !== section || key === undefined) lines.push(line);
    else if (unseen.delete(key)) {
      const isRight = spelling === key && value.join('=').trim() === settings[key]?.toString();
      lines.push(...(isRight ? [line] : linesOf(key)));
    }
    if (current === section && line.trim() !== '') sectionEnd = lines.length;
  }

  const added = [...unseen].flatMap(linesOf);
  if (added.length > 0) {
    if (section !== undefined && sectionEnd === 0) {
      added.unshift(`[${section}]${newline}`);
      sectionEnd = lines.length;
    }
    if (lines[sectionEnd - 1]?.endsWith('\n') === false) added.unshift(newline);
    lines.splice(sectionEnd, 0, ...added);
  }
  return Buffer.from(lines.join(''), 'latin1');
}
