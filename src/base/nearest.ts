/** The form in which words are compared: lower case, without `-`, `_`, `.` and white space. */
export function plain(word: string): string {
  return word.toLowerCase().replace(/[-_.\s]/g, '');
}

/**
 * Makes the function that counts the insertions, deletions, replacements and swaps of neighbors between a word and `known`,
 * which has at most 32 letters. It is Myers's bit-vector algorithm with swaps: bit i stands for row i of the usual table, and
 * says whether the distance rises or falls there.
 */
function distanceFrom(known: string): (word: string) => number {
  const places: number[] = [];
  for (let i = 0; i < known.length; i += 1)
    places[known.charCodeAt(i)] = (places[known.charCodeAt(i)] ?? 0) | (1 << i);
  const lastRow = known.length - 1;
  return (word) => {
    let distance = known.length;
    for (let j = 0, rises = -1, falls = 0, same = 0, matchedBefore = 0; j < word.length; j += 1) {
      const matched = places[word.charCodeAt(j)] ?? 0;
      const swapped = ((~same & matched) << 1) & matchedBefore;
      same = (((matched & rises) + rises) ^ rises) | matched | falls | swapped;
      const grows = falls | ~(same | rises);
      const shrinks = same & rises;
      distance += ((grows >> lastRow) & 1) - ((shrinks >> lastRow) & 1);
      rises = (shrinks << 1) | ~(same | (grows << 1) | 1);
      falls = same & ((grows << 1) | 1);
      matchedBefore = matched;
    }
    return distance;
  };
}

/** The letters of a word as a set of bits. */
function lettersOf(word: string): number {
  let letters = 0;
  for (let i = 0; i < word.length; i += 1) letters |= 1 << (word.charCodeAt(i) % 30);
  return letters;
}

function hasAtMost(most: number, bits: number): boolean {
  let rest = bits;
  for (let i = 0; i < most; i += 1) rest &= rest - 1;
  return rest === 0;
}

/** `nearest` for many words: a configuration file can have thousands, and the program runs without a JIT compiler. */
export function nearestAmong(known: readonly string[]): (word: string) => string | undefined {
  const candidates = known.map((name) => {
    const text = plain(name);
    return {
      name,
      text,
      distanceOf: distanceFrom(text),
      letters: lettersOf(text),
      most: Math.max(1, Math.floor(text.length / 3)),
    };
  });
  const byLength: (typeof candidates)[] = [];
  return (word) => {
    const wanted = plain(word);
    const own = lettersOf(wanted);
    const similar = (byLength[wanted.length] ??= candidates.filter(
      ({ text, most }) => Math.abs(text.length - wanted.length) <= most,
    ));
    let best: { name?: string; edits: number } = { edits: Infinity };
    for (const { name, distanceOf, letters, most } of similar) {
      // Each letter that the word lacks costs an edit.
      if (!hasAtMost(most, letters & ~own)) continue;
      const edits = distanceOf(wanted);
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
