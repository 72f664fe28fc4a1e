/**
 * Describes an old value's JSON as a diff against the value that replaced it, its *successor*: ranges that are copied
 * from the successor's JSON, and the old value's own text between them (deltas.ts).
 *
 *     old         ["tea","milk","rice"]
 *     successor   ["tea","rice","salt"]
 *     difference  copy ["tea","   own milk","   copy rice"   own ]      if copies could be that short
 */
import { printJson, type Json } from "../values/json.js";

/**
 * One step in rebuilding an old text from the text that replaced it. First take the next `gap` characters of those that
 * only the old text has (`Difference.own`). Then copy `count` characters from the offset `from` in the new text.
 */
export interface Range {
  readonly gap: number;
  readonly from: number;
  readonly count: number;
}

export interface Difference {
  readonly ranges: readonly Range[];
  /**
   * The characters that are not copied from the new text, concatenated: those before each range, and those after the
   * last.
   */
  readonly own: string;
}

/**
 * To find what an old text has in common with the new one, the diff cuts pieces of this length from the old text, and
 * searches for them in the new. Common stretches that are much shorter are not found.
 */
const PROBE_CHARS = 32;
/**
 * A match is extended in blocks of this many characters, because comparing strings is many times faster than comparing
 * their characters one by one.
 */
const BLOCK_CHARS = 512;
/**
 * Limits the time for a diff: its searches may scan the new text this many times in total. Old text that is not found
 * by then counts as removed.
 */
const SEARCHES_MAX = 128;
/**
 * Limits how much text the ranges of a diff may copy, as a multiple of the new text's length. The limit for reading
 * keeps a faulty record from filling the memory.
 */
const COPIES_MAX = { written: 4, read: 64 };

export class Successor {
  #json: string | undefined;
  #searched = 0;
  #copied = 0;
  /**
   * The offset in the new text at which the last copied range ended. The next search starts there, because the next
   * match usually follows closely.
   */
  #cursor = 0;

  constructor(private readonly value: Json | undefined) {}

  get json(): string {
    return (this.#json ??= this.value === undefined ? "" : printJson(this.value));
  }

  differenceOf(text: string): Difference {
    const { json } = this;
    const ranges: Range[] = [];
    const last = text.length - PROBE_CHARS;
    let own = "";
    let done = 0;
    // The first piece to search for starts at offset 1, and not 0. `text` may be one line of a longer string, printed
    // as JSON. It then begins with a quote, which the JSON of the whole string does not have before that line.
    for (let at = 1, step = PROBE_CHARS; at <= last;) {
      const found = this.#find(text.slice(at, at + PROBE_CHARS));
      if (found < 0) {
        at = at === last ? Infinity : Math.min(last, at + step);
        if (step < text.length / 32) step *= 2;
        continue;
      }
      const shift = found - at;
      let start = at;
      let end = at + PROBE_CHARS;
      while (start > done && text.charCodeAt(start - 1) === json.charCodeAt(start - 1 + shift)) start--;
      while (
        end < text.length &&
        json.slice(end + shift, end + shift + BLOCK_CHARS) === text.slice(end, end + BLOCK_CHARS)
      )
        end = Math.min(text.length, end + BLOCK_CHARS);
      while (end < text.length && text.charCodeAt(end) === json.charCodeAt(end + shift)) end++;
      // The text between the ranges is stored as UTF-8, which cannot hold half of a surrogate pair. So a range must not
      // split one.
      if (isSecondHalf(text, start)) start++;
      if (isSecondHalf(text, end)) end--;
      if ((this.#copied += end - start) > COPIES_MAX.written * json.length) break;
      ranges.push({ gap: start - done, from: start + shift, count: end - start });
      own += text.slice(done, start);
      this.#cursor = end + shift;
      at = end;
      done = end;
      step = PROBE_CHARS;
    }
    return { ranges, own: own + text.slice(done) };
  }

  /**
   * Cuts these ranges out of the new value's JSON and concatenates them, as the first step in rebuilding an old value
   * from its diff. Undefined if the ranges add up to many times the JSON's length (`COPIES_MAX`), which only happens
   * with a faulty change record.
   */
  copied(ranges: readonly Range[]): string | undefined {
    const { json } = this;
    for (const { count } of ranges) this.#copied += count;
    if (this.#copied > COPIES_MAX.read * json.length) return undefined;
    return ranges.map(({ from, count }) => json.slice(from, from + count)).join("");
  }

  #find(probe: string): number {
    const { json } = this;
    if (this.#searched >= SEARCHES_MAX * json.length) return -1;
    const ahead = json.indexOf(probe, this.#cursor);
    this.#searched += ahead < 0 ? json.length : ahead - this.#cursor;
    return ahead < 0 ? json.slice(0, this.#cursor + PROBE_CHARS).indexOf(probe) : ahead;
  }
}

/** Rebuilds an old text from its diff. `copied` is the text of all ranges, as {@link Successor.copied} returns it. */
export function textFrom({ ranges, own }: Difference, copied: string): string {
  let text = "";
  let inOwn = 0;
  let inCopied = 0;
  for (const { gap, count } of ranges)
    text += own.slice(inOwn, (inOwn += gap)) + copied.slice(inCopied, (inCopied += count));
  return text + own.slice(inOwn);
}

function isSecondHalf(text: string, at: number): boolean {
  return (text.charCodeAt(at) & 0xfc00) === 0xdc00;
}
