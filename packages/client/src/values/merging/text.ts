/**
 * Merges texts line by line, as git does (diff3; Khanna, Kunal and Pierce 2007). The library `node-diff3` only matches
 * the lines. Its own merge is not used, because that takes only two sides, and does not tell what a change replaced.
 */
import { LCS } from "node-diff3";

/**
 * A range of whole lines in a three-way merge of texts: its content in the common ancestor, and in each of the texts
 * that were edited from that ancestor.
 */
export interface TextHunk {
  readonly ancestor: string;
  readonly texts: readonly string[];
  /** The merged lines. Undefined if two texts changed these lines in different ways. */
  readonly merged: string | undefined;
}

/**
 * The most pairs of equal lines that are examined when an edited text is compared with its ancestor for a merge. Their
 * number is quadratic in a text that repeats a few lines. Beyond the limit, the comparison is coarser, and more lines
 * count as changed. The limit counts pairs and not time, so that all readers get the same result.
 */
const PAIRS_MAX = 1_000_000;

/**
 * Merges texts that were each edited from `ancestor`. Undefined if two of them changed the same or neighboring lines in
 * different ways. The order of `texts` does not matter.
 */
export function mergeText(ancestor: string, texts: readonly string[]): string | undefined {
  const hunks = textHunks(ancestor, texts).map(({ merged }) => merged);
  return hunks.includes(undefined) ? undefined : hunks.join("");
}

/**
 * Splits the texts into alternating ranges of lines: those that no text has changed, and those that at least one has.
 * Each range is merged on its own, so that changes to different parts of a text do not conflict.
 */
export function textHunks(ancestor: string, texts: readonly string[]): TextHunk[] {
  const base = linesOf(ancestor);
  const sides = texts.map(linesOf).map((lines) => ({ lines, places: placesIn(lines, base), next: 0 }));
  const isKept = (line: number): boolean => sides.every(({ places }) => places[line] !== -1);
  const hunks: TextHunk[] = [];
  for (let from = 0, to = 0; ; from = to) {
    while (to < base.length && !isKept(to)) to++;
    const old = base.slice(from, to).join("");
    const changed = sides.map((side) =>
      side.lines.slice(side.next, (side.next = side.places[to] ?? Infinity)).join(""),
    );
    const [only = old, other] = new Set(changed.filter((text) => text !== old));
    if (old !== "" || only !== "")
      hunks.push({ ancestor: old, texts: changed, merged: other === undefined ? only : undefined });
    if (to === base.length) return hunks;
    for (from = to; sides.every(({ places, next }) => places[to] === next) && to < base.length; to++) {
      for (const side of sides) side.next++;
    }
    const kept = base.slice(from, to).join("");
    hunks.push({ ancestor: kept, texts: texts.map(() => kept), merged: kept });
  }
}

function linesOf(text: string): string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

/**
 * For each line of the original text `base`, returns its index in the edited text `lines`, or -1 if it was changed or
 * removed. If matching the whole texts would compare more than `PAIRS_MAX` pairs of equal lines, they are first split
 * at the lines that occur exactly once in each. A part that is still too expensive counts as changed from its first
 * difference to its last.
 */
function placesIn(lines: readonly string[], base: readonly string[]): Int32Array {
  const places = new Int32Array(base.length).fill(-1);
  let pairsLeft = PAIRS_MAX;
  const match = ([from, at]: Pair, [to, end]: Pair): boolean => {
    while (from < to && at < end && base[from] === lines[at]) places[from++] = at++;
    while (from < to && at < end && base[to - 1] === lines[end - 1]) places[--to] = --end;
    if (from === to || at === end) return true;
    const old = base.slice(from, to);
    const now = lines.slice(at, end);
    const counts = countsOf(now);
    const pairs = old.reduce((sum, line) => sum + (counts.get(line) ?? 0), 0);
    if (pairs > pairsLeft) return false;
    pairsLeft -= pairs;
    if (pairs > 0) for (const [a, b] of common(old, now)) places[from + a] = at + b;
    return true;
  };
  const last: Pair = [base.length, lines.length];
  if (match([0, 0], last)) return places;
  places.fill(-1);
  let start: Pair = [0, 0];
  for (const anchor of [...anchorsOf(base, lines), last]) {
    match(start, anchor);
    if (anchor !== last) places[anchor[0]] = anchor[1];
    start = [anchor[0] + 1, anchor[1] + 1];
  }
  return places;
}

/** The index of a line in the ancestor, and the index of a line in an edited text. */
type Pair = readonly [number, number];

/** The longest common subsequence of two lists of lines, as pairs of indexes. */
function common(base: readonly unknown[], lines: readonly unknown[]): Pair[] {
  const pairs: Pair[] = [];
  for (let link = LCS(base, lines); link.chain !== null; link = link.chain)
    pairs.push([link.buffer1index, link.buffer2index]);
  return pairs.reverse();
}

/**
 * The longest common subsequence of the lines that occur exactly once in each text, as pairs of indexes. Texts that are
 * too expensive to compare as a whole are split at these lines. To find them, all other lines are replaced by numbers
 * that match nothing.
 */
function anchorsOf(base: readonly string[], lines: readonly string[]): Pair[] {
  const single = (all: readonly string[], other: number): (string | number)[] => {
    const counts = countsOf(all);
    return all.map((line) => (counts.get(line) === 1 ? line : other));
  };
  return common(single(base, 0), single(lines, 1));
}

function countsOf(lines: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const line of lines) counts.set(line, (counts.get(line) ?? 0) + 1);
  return counts;
}
