/**
 * Rebuilds an old value's JSON from a diff against the value that replaced it, its *successor* (deltas.ts). The diff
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
 * A diff may copy the same part of the new text several times. The total is limited to this multiple of the new text's
 * length, so that a faulty change record cannot fill the memory.
 */
const COPIES_MAX = 64;

export class Successor {
  #json: string | undefined;
  #copied = 0;

  constructor(private readonly value: Json | undefined) {}

  get json(): string {
    return (this.#json ??= this.value === undefined ? "" : printJson(this.value));
  }

  /**
   * Cuts these ranges out of the new value's JSON and concatenates them, as the first step in rebuilding an old value
   * from its diff. Undefined if the ranges add up to many times the JSON's length (`COPIES_MAX`), which only happens
   * with a faulty change record.
   */
  copied(ranges: readonly Range[]): string | undefined {
    const { json } = this;
    for (const { count } of ranges) this.#copied += count;
    if (this.#copied > COPIES_MAX * json.length) return undefined;
    return ranges.map(({ from, count }) => json.slice(from, from + count)).join("");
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
