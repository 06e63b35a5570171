/** Files of `key = value` lines. Their texts are in Latin-1, which maps each byte to one character, so any comment survives. */
import { utf8Of } from '../../config/text-file.ts';

/** Values by key. An undefined value removes the key, and a list stands for whole lines, as `linesSetting` gives them. */
export type Settings = Readonly<Record<string, string | number | readonly string[] | undefined>>;

export interface Syntax {
  /** Between key and value in a new line. */
  readonly separator: string;
  /** The section of an INI file that has the settings. */
  readonly section?: string;
  /** The key that a line sets, for a file in which keys have several names. */
  readonly keyOf?: (line: string) => string;
}

interface Line {
  /** With its line ending. */
  readonly text: string;
  readonly isInSection: boolean;
  readonly spelling: string;
}

function parse(file: Buffer | undefined, { section, keyOf }: Syntax): Line[] {
  const content = utf8Of(file ?? Buffer.alloc(0)).toString('latin1');
  let current: string | undefined;
  return (content.match(/[^\n]*\n|[^\n]+/g) ?? []).map((text) => {
    if (section !== undefined) current = /^\s*\[([^\]]*)\]/.exec(text)?.[1] ?? current;
    const spelling = keyOf?.(text) ?? text.replace(/=.*/s, '').trim().replace(/\s+/g, ' ');
    return { text, isInSection: current === section, spelling };
  });
}

const sets = ({ isInSection, spelling }: Line, key: string): boolean =>
  isInSection && spelling.toLowerCase() === key.toLowerCase();

/** What follows the first `=` of a line. */
export const valueIn = (line: string): string => line.replace(/^[^=]*=?/, '').trim();

/** The lines that set a key, without their line endings. */
export const linesSetting = (file: Buffer | undefined, key: string, syntax: Syntax): string[] =>
  parse(file, syntax)
    .filter((line) => sets(line, key))
    .map(({ text }) => text.replace(/\r?\n$/, ''));

/** Sets keys. Other lines keep their bytes, except for a byte order mark and UTF-16. */
export function withSettings(file: Buffer | undefined, settings: Settings, syntax: Syntax): Buffer {
  if (file !== undefined && Object.keys(settings).length === 0) return file;
  const { separator, section } = syntax;
  const present = parse(file, syntax);
  const newline = present.some(({ text }) => text.endsWith('\r\n')) ? '\r\n' : '\n';
  const linesOf = (key: string): string[] => {
    const value = settings[key] ?? [];
    const indent = section === undefined ? '' : '\t';
    const texts = typeof value === 'object' ? value : [`${indent}${key}${separator}${value}`];
    return texts.map((text) => text + newline);
  };

  const unseen = new Set(Object.keys(settings));
  const lines: string[] = [];
  let sectionEnd = 0;
  for (const line of present) {
    const key = Object.keys(settings).find((one) => sets(line, one));
    if (key === undefined) lines.push(line.text);
    else if (unseen.delete(key)) {
      const value = settings[key] ?? [];
      const isRight = typeof value !== 'object' && line.spelling === key && valueIn(line.text) === `${value}`;
      lines.push(...(isRight ? [line.text] : linesOf(key)));
    }
    if (line.isInSection && line.text.trim() !== '') sectionEnd = lines.length;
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
