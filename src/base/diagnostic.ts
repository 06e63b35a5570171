/** A fault or a fact. Its parts stay apart from where it is found to where it is printed. */
export interface Diagnostic {
  /** Its entry in docs/reference/messages.md. An identifier never changes; the words may. */
  readonly id: string;
  /** What was found: one line without a final period. */
  readonly message: string;
  /** What to do about it. */
  readonly remedy?: string | undefined;
}

/** `message; remedy`, for a log that adds the identifier itself. */
export function diagnosticText({ message, remedy }: Diagnostic): string {
  return remedy === undefined ? message : `${message}; ${remedy}`;
}

/** `message; remedy [id]` */
export function diagnosticLine(diagnostic: Diagnostic): string {
  return `${diagnosticText(diagnostic)} [${diagnostic.id}]`;
}
