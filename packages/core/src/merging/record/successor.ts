/**
 * Describes an old value's JSON as a diff against the value that replaced it, its *successor* (deltas.ts). The diff
 * consists of ranges to copy from the successor's JSON, and between them the text that only the old value has, its
 * *own* text. The example uses short ranges for illustration; real ones have about 32 characters or more.
 *
 * ```
 * old         ["tea","milk","rice"]
 * successor   ["tea","rice","salt"]
 * ```
 *
 * To rebuild the old JSON, copy `["tea","`, add the own text `milk","`, copy `rice"`, and add the own text `]`.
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
   * A diff rebuilds an old text by copying `ranges` from the text that replaced it. This string has all other
   * characters of the old text, concatenated: those before each copied range, and those after the last.
   */
  readonly own: string;
}

/**
 * To find what an old text has in common with the new one, the diff cuts pieces of this length from the old text, and
 * searches for them in the new. Common stretches that are much shorter are not found.
 */
const PROBE_CHARS = 32;
/**
 * Once the diff has found a piece of the old text in the new text, it checks how far the two texts continue to agree.
 * It compares blocks of this many characters, which is many times faster than comparing characters one by one.
 */
const BLOCK_CHARS = 512;
/**
 * Limits the time for the diff between an old value's JSON and the JSON that replaced it. The diff searches the new
 * JSON for pieces of the old, and all these searches together may scan it this many times. Pieces that are not found by
 * then count as removed, and are stored in full.
 */
const SEARCHES_MAX = 128;
/**
 * A diff rebuilds an old text by copying parts of the new text, possibly the same part several times. These are two
 * limits on the total copied, as multiples of the new text's length. `written` applies when a diff is computed. `read`
 * applies when a stored diff is used, and keeps a faulty change record from filling the memory.
 */
const COPIES_MAX = { written: 4, read: 64 };

export class Successor {
  #json: string | undefined;
  #searched = 0;
  #copied = 0;
  /**
   * The diff searches the new JSON for pieces of the old JSON. This is the offset in the new JSON at which the last
   * common stretch ended. The next search starts there, because the next piece usually follows closely.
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
    // To find what the old JSON (`text`) has in common with the new `json`, take short pieces of `text` and search for
    // them in `json`. The first piece starts at offset 1, and not 0, because `text` may be one line of a longer string,
    // printed as JSON. It then begins with a quote, which `json` does not have before that line.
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
      // The diff copies the characters from `start` to `end` out of the new JSON, and stores the old characters around
      // them as UTF-8. UTF-8 cannot hold half of a surrogate pair, so neither boundary may split a pair.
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

/**
 * Rebuilds an old text from its diff against the text that replaced it. The old text alternates between characters that
 * the diff stores itself (`own`) and `ranges` of the new text. `copied` has the characters of all those ranges,
 * concatenated, as {@link Successor.copied} returns them.
 */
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
