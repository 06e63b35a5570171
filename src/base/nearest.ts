/** The form in which words are compared: lower case, without `-`, `_`, `.` and white space. */
export function plain(word: string): string {
  return word.toLowerCase().replace(/[-_.\s]/g, '');
}

/**
 * The number of insertions, deletions, replacements and swaps of neighbors that make `b` of `a` (optimal string
 * alignment). Any result above `most` only says that more than `most` are needed.
 */
function editDistance(a: string, b: string, most: number): number {
  const far = most + 1;
  let older: number[] = [];
  let above: number[] = [];
  for (let j = 0; j <= most; j += 1) above[j] = j;
  for (let i = 1; i <= a.length; i += 1) {
    const row = [i];
    let least = i;
    // Cells that are further from the diagonal need more than `most` edits.
    for (let j = Math.max(1, i - most); j <= b.length && j <= i + most; j += 1) {
      const isSwap = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const replaced = (isSwap ? older[j - 2] : above[j - 1]) ?? far;
      const edits =
        a[i - 1] === b[j - 1]
          ? (above[j - 1] ?? far)
          : 1 + Math.min(replaced, above[j] ?? far, row[j - 1] ?? far);
      row[j] = edits;
      if (edits < least) least = edits;
    }
    if (least > most) return far;
    older = above;
    above = row;
  }
  return above[b.length] ?? far;
}

/** The letters of a word as a set of bits. */
function lettersOf(word: string): number {
  let letters = 0;
  for (let i = 0; i < word.length; i += 1) letters |= 1 << (word.charCodeAt(i) % 30);
  return letters;
}

function hasAtMost(most: number, bits: number): boolean {
  return bits === 0 || (most > 0 && hasAtMost(most - 1, bits & (bits - 1)));
}

/** `nearest` for many words: a configuration file can have thousands, and the program runs without a JIT compiler. */
export function nearestAmong(known: readonly string[]): (word: string) => string | undefined {
  const candidates = known.map((name) => {
    const text = plain(name);
    return { name, text, letters: lettersOf(text), most: Math.max(1, Math.floor(text.length / 3)) };
  });
  const byLength: (typeof candidates)[] = [];
  return (word) => {
    const wanted = plain(word);
    const own = lettersOf(wanted);
    const similar = (byLength[wanted.length] ??= candidates.filter(
      ({ text, most }) => Math.abs(text.length - wanted.length) <= most,
    ));
    let best: { name?: string; edits: number } = { edits: Infinity };
    for (const { name, text, letters, most } of similar) {
      // Each letter that only one of the two words has costs an edit.
      if (!hasAtMost(most, letters & ~own) || !hasAtMost(most, own & ~letters)) continue;
      const edits = editDistance(wanted, text, most);
      if (edits <= most && edits < best.edits) best = { name, edits };
    }
    return best.name;
  };
}

/**
 * The known word that `word` was most likely meant to be. Undefined when more than a third of the letters of every
 * known word differ, compared in the form of `plain`.
 */
export function nearest(word: string, known: readonly string[]): string | undefined {
  return nearestAmong(known)(word);
}
