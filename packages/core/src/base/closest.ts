/** Finds the word that a user probably meant, for messages such as "did you mean gossip-interval?". */

/** The largest edit distance at which a word is still suggested. */
const MISTAKES_MAX = 3;

/**
 * Returns the one of `words` that is most similar to `text`, or undefined if none is similar. Letter case, hyphens,
 * underscores and spaces are ignored.
 */
export function closest(text: string, words: readonly string[]): string | undefined {
  const meant = plain(text.slice(0, 100));
  let best: string | undefined;
  let fewest = Math.min(MISTAKES_MAX, Math.floor(meant.length / 3)) + 1;
  for (const word of words) {
    const mistakes = distance(meant, plain(word));
    if (mistakes >= fewest) continue;
    best = word;
    fewest = mistakes;
  }
  return best;
}

/** Normalizes a name for comparison, so that `gossip_interval`, `gossipInterval` and `gossip-interval` are equal. */
function plain(name: string): string {
  return name.toLowerCase().replaceAll(/[-_ ]/g, "");
}

/** How many characters must be inserted, deleted, replaced or swapped with their neighbour to turn `a` into `b`. */
function distance(a: string, b: string): number {
  let before: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = (row[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? (before[j - 2] as number) + 1 : replaced;
      next.push(Math.min(replaced, swapped, (row[j] as number) + 1, (next[j - 1] as number) + 1));
    }
    before = row;
    row = next;
  }
  return row[b.length] as number;
}
