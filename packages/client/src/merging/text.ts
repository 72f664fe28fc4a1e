/**
 * Merges texts by lines, as git does (diff3; Khanna, Kunal and Pierce 2007). `node-diff3` matches the lines. Its own grouping of them is not
 * used, because it takes only two sides, and does not tell what a change replaced.
 */
import { LCS } from "node-diff3";

/** A run of whole lines, as it stands in the ancestor and in each text. */
export interface TextHunk {
  readonly ancestor: string;
  readonly texts: readonly string[];
  /** Undefined if two texts changed these lines in different ways. */
  readonly merged: string | undefined;
}

/**
 * Matching costs up to one step for each pair of equal lines, which is quadratic in texts that repeat a few lines. The limit counts steps
 * and not time, so that all readers get the same result.
 */
const PAIRS_MAX = 1_000_000;

/** Undefined if two texts changed the same or neighbouring lines in different ways. The order of `texts` does not matter. */
export function mergeText(ancestor: string, texts: readonly string[]): string | undefined {
  const hunks = textHunks(ancestor, texts).map(({ merged }) => merged);
  return hunks.includes(undefined) ? undefined : hunks.join("");
}

/** Cuts the texts into runs of lines that none of them changed, and the runs between those. */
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
 * For each line of `base`, its place in `lines`, or -1. Texts that would cost too much are first cut at the lines that each has only
 * once. A part that still costs too much counts as changed from its first difference to its last.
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

/** A place in the ancestor, and one in a text. */
type Pair = readonly [number, number];

/** The longest series of lines that both have in the same order. */
function common(base: readonly unknown[], lines: readonly unknown[]): Pair[] {
  const pairs: Pair[] = [];
  for (let link = LCS(base, lines); link.chain !== null; link = link.chain)
    pairs.push([link.buffer1index, link.buffer2index]);
  return pairs.reverse();
}

/** As {@link common}, for the lines that each has only once. The others become numbers, which match nothing. */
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
