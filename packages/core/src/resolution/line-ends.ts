/** A text area or a JSON printer gives line feeds only. This gives a changed text the line ends of its original back. */

const BYTE_ORDER_MARK = "\uFEFF";
const LINE_END = /\r\n|\r|\n/g;

/** The text as an editor gets it: with line feeds, and without a byte order mark. */
export function withPlainLineEnds(text: string): string {
  return text.replace(/^\uFEFF/, "").replace(LINE_END, "\n");
}

/**
 * `changed` with the byte order mark and the line ends of `original`. Where those are mixed, an unchanged line keeps its
 * end, a changed one gets that of the line in whose place it stands, and a new one that of the line before it.
 */
export function withLineEndsOf(original: string, changed: string): string {
  const mark = original.startsWith(BYTE_ORDER_MARK) || changed.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK : "";
  const ends: readonly string[] = original.match(LINE_END) ?? [];
  const lines = withPlainLineEnds(changed).split("\n");
  const places = placesIn(withPlainLineEnds(original).split("\n"), lines);
  let end = ends[0] ?? "\n";
  const ended = lines.map((line, at) => {
    // A carriage return and the line feed of an empty line after it would read as one line end.
    const own = ends[places[at] ?? -1] ?? end;
    end = end === "\r" && line === "" && own === "\n" ? "\r\n" : own;
    return at === lines.length - 1 ? line : line + end;
  });
  return mark + ended.join("");
}

/** How many lines must follow each other in both texts to show where these are in step again. */
const IN_STEP = [3, 1];
/** How far that place is searched, so that the time grows only with the length of the texts. */
const LOOK_AHEAD = 200;

/** For each of `lines`, the line of `original` that it stems from; undefined for a new one. */
function placesIn(original: readonly string[], lines: readonly string[]): (number | undefined)[] {
  const places = new Array<number | undefined>(lines.length);
  let oldEnd = original.length;
  let newEnd = lines.length;
  while (oldEnd > 0 && newEnd > 0 && original[oldEnd - 1] === lines[newEnd - 1]) places[--newEnd] = --oldEnd;
  const agree = (old: number, at: number, count: number): boolean => {
    for (let next = 0; next < count; next++) {
      if (old + next >= oldEnd || at + next >= newEnd || original[old + next] !== lines[at + next]) return false;
    }
    return true;
  };
  for (let old = 0, at = 0; old < oldEnd && at < newEnd;) {
    const shift = agree(old, at, 1) ? 0 : shiftAt(old, at, agree);
    if (shift > 0) old += shift;
    else if (shift < 0) at -= shift;
    else places[at++] = old++;
  }
  return places;
}

/** How many lines were removed (above 0) or added (below 0) here; 0 if the line was changed. */
function shiftAt(old: number, at: number, agree: (old: number, at: number, count: number) => boolean): number {
  for (const count of IN_STEP) {
    for (let by = 1; by <= LOOK_AHEAD; by++) {
      if (agree(old + by, at + by, count)) return 0;
      if (agree(old + by, at, count)) return by;
      if (agree(old, at + by, count)) return -by;
    }
  }
  return 0;
}
