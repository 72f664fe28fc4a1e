/**
 * Diffs conflicting versions for display in the console or at a terminal, within a budget of work. The time of a diff
 * grows with the length of the texts times the number of their differences, so all comparisons of one conflict share
 * one budget. Once it is used up, everything between the first and the last difference is shown as one changed piece.
 */

/** One piece of a diff, in the form that the npm package `diff` returns. */
export interface Change {
  readonly value: string;
  readonly added: boolean;
  readonly removed: boolean;
  readonly count?: number;
}
export type Diff = (old: string, now: string, bounds: { maxEditLength: number }) => readonly Change[] | undefined;

/**
 * A piece of a text, for highlighting its differences from another text. A piece with `differs` and an empty `text`
 * marks a position where only the other text has something.
 */
export interface TextPart {
  readonly text: string;
  readonly differs: boolean;
}

const STEPS = 100_000_000;
const EDITS_MAX = 1_000;
/**
 * All diffs for one conflict share a budget of `STEPS` units of work, and these are the estimated costs. `PAIR_STEPS`
 * is charged for each pair of differences, because the diff algorithm is quadratic in their number. `SPLIT_STEPS` is
 * charged for each word or line into which the texts are split.
 */
const PAIR_STEPS = 20;
const SPLIT_STEPS = 20;

export class Comparer {
  #steps = STEPS;

  constructor(readonly diffWords: Diff) {}

  /**
   * Splits `text` into pieces for highlighting. The pieces that the other text, `beside`, lacks are marked with
   * `differs`.
   */
  parts(text: string, beside: string): readonly TextPart[] {
    if (text === beside) return [{ text, differs: false }];
    const [head, tail] = equalEnds(text, beside);
    const own = text.slice(head, text.length - tail);
    const other = beside.slice(head, beside.length - tail);
    return [
      { text: text.slice(0, head), differs: false },
      ...this.changes(this.diffWords, other, own, own.length + other.length).map(({ value, added, removed }) => ({
        text: removed ? "" : value,
        differs: added || removed,
      })),
      { text: text.slice(text.length - tail), differs: false },
    ];
  }

  /**
   * Runs `diff` on the two texts, with as much effort as the remaining budget allows. If that is not enough, it reports
   * all of `old` as replaced by all of `now`. `pieces` is an upper bound on the number of words or lines in both texts.
   */
  changes(diff: Diff, old: string, now: string, pieces: number): readonly Change[] {
    // All diffs that are shown for one conflict share a budget of computing steps. This diff may spend at most half of
    // what is left, so that later ones get some too.
    const affordable = Math.floor((this.#steps / 2 - pieces * SPLIT_STEPS) / (pieces + EDITS_MAX * PAIR_STEPS));
    const bound = Math.min(EDITS_MAX, affordable);
    const found = bound > 0 ? diff(old, now, { maxEditLength: bound }) : undefined;
    const edits =
      found?.reduce((sum, { added, removed, count = 1 }) => sum + (added || removed ? count : 0), 0) ?? bound;
    if (bound > 0) this.#steps -= pieces * SPLIT_STEPS + edits * (pieces + edits * PAIR_STEPS);
    return (
      found ?? [
        { value: old, added: false, removed: true },
        { value: now, added: true, removed: false },
      ]
    );
  }
}

const WORD_CHARS_MAX = 30;
const OF_WORD = /[\p{L}\p{N}\p{M}]/u;

/**
 * The lengths of the common prefix and the common suffix of two texts. Both are shortened so that they do not split a
 * word or a surrogate pair.
 */
function equalEnds(a: string, b: string): [head: number, tail: number] {
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && a[head] === b[head]) head++;
  for (let n = 0; n < WORD_CHARS_MAX && head > 0 && OF_WORD.test(a.charAt(head - 1)); n++) head--;
  if (/[\ud800-\udbff]/.test(a.charAt(head - 1))) head--;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  for (let n = 0; n < WORD_CHARS_MAX && tail > 0 && OF_WORD.test(a.charAt(a.length - tail)); n++) tail--;
  if (/[\udc00-\udfff]/.test(a.charAt(a.length - tail))) tail--;
  return [head, tail];
}
