/** A command, or a line for a file. On a terminal it has a line to itself, and is never broken. */
export interface Paste {
  readonly paste: string;
}

export const paste = (text: string): Paste => ({ paste: text });

/**
 * What to do: words, and the things to paste between them. A condition comes before what it applies to. The words after a
 * thing to paste begin without punctuation.
 */
export type Advice = string | Paste | readonly Advice[];

export const partsOf = (advice: Advice): (string | Paste)[] =>
  typeof advice === 'string' || 'paste' in advice ? [advice] : advice.flatMap(partsOf);

/** One line, for logs and programs. Where more follows a thing to paste, a `;` between spaces shows its end. */
export function adviceText(advice: Advice): string {
  return partsOf(advice)
    .flatMap((part, index, { length }) =>
      typeof part === 'string' ? part : [part.paste, ...(index < length - 1 ? [';'] : [])],
    )
    .join(' ');
}

/** A fault or a fact. Its parts stay apart from where it is found to where it is printed. */
export interface Diagnostic {
  /** Its entry in docs/reference/messages.md. An identifier never changes; the words may. */
  readonly id: string;
  /** What was found: one line without a final period. */
  readonly message: string;
  /** What to do about it. */
  readonly remedy?: Advice | undefined;
}

/** `message; remedy`, for a log that adds the identifier itself. */
export function diagnosticText({ message, remedy }: Omit<Diagnostic, 'id'>): string {
  return remedy === undefined ? message : `${message}; ${adviceText(remedy)}`;
}

/** `message; remedy [id]` */
export function diagnosticLine(diagnostic: Diagnostic): string {
  return `${diagnosticText(diagnostic)} [${diagnostic.id}]`;
}
