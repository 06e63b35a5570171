/** One block of a PEM file (RFC 7468). */
export interface PemBlock {
  /** The text between `-----BEGIN ` and `-----`. */
  readonly label: string;
  /** The text between the two boundaries. */
  readonly body: string;
  /** Offsets in the text, with the boundaries. */
  readonly start: number;
  readonly end: number;
  /** False when the last boundary is damaged, or has another label. */
  readonly isClosed: boolean;
}

// Single dashes are in the headers of encrypted keys.
const BLOCK = /-----BEGIN ([A-Z0-9 #./+]+)-----([^-]*(?:-[^-]+){0,8})-----END( \1-----)?/g;

/** Finds the blocks, also when they are indented, on one line, or joined without a line end. Skips all other text. */
export function pemBlocks(text: string): PemBlock[] {
  return [...text.matchAll(BLOCK)].map((match) => {
    const [whole, label = '', body = '', closing] = match;
    return {
      label,
      body,
      start: match.index,
      end: match.index + whole.length,
      isClosed: closing !== undefined,
    };
  });
}
