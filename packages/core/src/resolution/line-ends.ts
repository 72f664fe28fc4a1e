/**
 * A browser's text area and a JSON printer end all lines with LF. These functions restore the line endings of the
 * original text after such an edit.
 */

const BYTE_ORDER_MARK = "\uFEFF";
const LINE_END = /\r\n|\r|\n/g;

/** The text as an editor gets it: with line feeds, and without a byte order mark. */
export function withPlainLineEnds(text: string): string {
  return text.replace(/^\uFEFF/, "").replace(LINE_END, "\n");
}

/**
 * Gives the edited text `changed` the byte order mark and the line endings of `original`. If the original mixes
 * different endings, an unchanged line keeps its own, a changed line gets that of the line it replaces, and a new line
 * gets that of the line before it.
 */
export function withLineEndsOf(original: string, changed: string): string {
  const mark = original.startsWith(BYTE_ORDER_MARK) || changed.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK : "";
  const ends: readonly string[] = original.match(LINE_END) ?? [];
  const lines = withPlainLineEnds(changed).split("\n");
  const places = placesIn(withPlainLineEnds(original).split("\n"), lines);
  let end = ends[0] ?? "\n";
  const ended = lines.map((line, at) => {
    // If a line ends with CR, and the next is empty and ends with LF, the two would be read as one CRLF. So the empty
    // line gets a CRLF of its own.
    const own = ends[places[at] ?? -1] ?? end;
    end = end === "\r" && line === "" && own === "\n" ? "\r\n" : own;
    return at === lines.length - 1 ? line : line + end;
  });
  return mark + ended.join("");
}

/**
 * After a difference, how many consecutive lines must match to show that two texts are aligned again. A match of three
 * lines is searched first, and then a match of one.
 */
const IN_STEP = [3, 1];
/**
 * How many lines ahead to search for the point at which two texts match again. This limit keeps the time linear in
 * their length.
 */
const LOOK_AHEAD = 200;

/**
 * For each of the edited `lines`, the index of the line in `original` that it equals or replaces. Undefined for a new
 * line.
 */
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

/**
 * Classifies a difference between line `old` of the original text and line `at` of the edited one, by looking for where
 * the texts match again. A positive result n means that the edit removed n lines of the original, starting with `old`.
 * A result of -n means that it inserted n lines, starting with `at`. 0 means that it only changed the line.
 */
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
