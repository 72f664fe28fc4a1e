/**
 * The JSON of a value, as a source of copies for the value that it has replaced (deltas.ts).
 *
 *     old         ["tea","milk","rice"]
 *     successor   ["tea","rice","salt"]
 *     difference  copy ["tea","   own milk","   copy rice"   own ]      if copies could be that short
 */
import { printJson, type Json } from "../values/json.js";

/** The text has `gap` characters of its own, and then `count` characters that the successor has at `from`. */
export interface Range {
  readonly gap: number;
  readonly from: number;
  readonly count: number;
}

export interface Difference {
  readonly ranges: readonly Range[];
  /** The characters of all gaps, and those after the last range. */
  readonly own: string;
}

/** The shortest copy. */
const PROBE_CHARS = 32;
/** Comparing whole strings is many times faster than comparing their characters. */
const BLOCK_CHARS = 512;
/** A writer searches the successor at most this many times from end to end. What it has not found by then counts as removed. */
const SEARCHES_MAX = 128;
/** A writer copies at most this many times the successor. A reader stops at the second number, so a faulty record cannot fill its memory. */
const COPIES_MAX = { written: 4, read: 64 };

export class Successor {
  #json: string | undefined;
  #searched = 0;
  #copied = 0;
  /** Where the last copy has ended. The next is usually just behind it. */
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
    // A line begins with a quote that its text lacks, so the search starts behind that.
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
      // The rest is stored as UTF-8, which cannot hold half of a surrogate pair.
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

  /** What these ranges copy, without their gaps. Undefined if that is more than any writer copies. */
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

/** The text of a difference. `copied`: see {@link Successor.copied}. */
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
