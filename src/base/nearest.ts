/** The form in which words are compared: lower case, without `-`, `_`, `.` and white space. */
export function plain(word: string): string {
  return word.toLowerCase().replace(/[-_.\s]/g, '');
}

/** How many insertions, deletions, replacements and swaps of neighbors make `word` of `known`; may be Infinity above `most`. */
function editDistance(word: string, known: string, most: number): number {
  // Three rows of the usual table: row i has the distances of i letters of `word` from each beginning of `known`.
  let [older, above]: [number[], number[]] = [[], Array.from({ length: known.length + 1 }, (_, j) => j)];
  for (let i = 0; i < word.length; i += 1) {
    const row = [i + 1];
    for (let j = 0; j < known.length; j += 1) {
      const isSwap = word[i] === known[j - 1] && word[i - 1] === known[j];
      row.push(
        Math.min(
          (row[j] ?? Infinity) + 1,
          (above[j + 1] ?? Infinity) + 1,
          (above[j] ?? Infinity) + (word[i] === known[j] ? 0 : 1),
          isSwap ? (older[j - 1] ?? Infinity) + 1 : Infinity,
        ),
      );
    }
    if (Math.min(...row) > most) return Infinity;
    [older, above] = [above, row];
  }
  return above[known.length] ?? Infinity;
}

/** `nearest` for many words: a configuration file can have thousands, and the program runs without a JIT compiler. */
export function nearestAmong(known: readonly string[]): (word: string) => string | undefined {
  const candidates = known.map((name) => {
    const text = plain(name);
    return { name, text, letters: [...new Set(text)], most: Math.max(1, Math.floor(text.length / 3)) };
  });
  return (word) => {
    const wanted = plain(word);
    let best: { name?: string; edits: number } = { edits: Infinity };
    for (const { name, text, letters, most } of candidates) {
      // Two cheap bounds: each letter more or less costs an edit, and so does each one that the word lacks.
      if (Math.abs(text.length - wanted.length) > most) continue;
      if (letters.filter((letter) => !wanted.includes(letter)).length > most) continue;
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
