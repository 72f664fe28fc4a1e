/**
 * A shortcut for computing a write's change record. Most updates change a few values and leave all names in place. For
 * those, one pass over the old and the new JSON bytes finds what differs, and only that is parsed. Comparing these
 * narrowed values gives the same record entries as comparing the whole ones.
 *
 * ```
 * old   {"name":"pen","stock":{"rome":1,"oslo":2}}   narrowed to   { "stock": { "oslo": 2 } }
 * new   {"name":"pen","stock":{"rome":1,"oslo":3}}   narrowed to   { "stock": { "oslo": 3 } }
 * ```
 */
import type { TextCodec } from "../../base/bytes.js";
import { isJsonList, isJsonObject, memberOf, parseJson, type Json } from "../values/json.js";
import { isWholeRule, type RulesAt } from "../values/rules.js";
import type { ChangeNode } from "../record/record.js";
import type { Trail } from "../record/trail.js";
import { isKeyed, takeApart, type Parts } from "../values/shapes.js";

/** The old value and the new value at one path. */
type Pair = readonly [Json, Json];

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const ZERO = 0x30;
const COLON = 0x3a;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
/**
 * The byte-by-byte comparison of the old and the new JSON descends only this many levels into nested objects and lists.
 * A deeper value that differs is parsed in full. So is each list element that differs, because the change record needs
 * its id.
 */
const DEPTH_MAX = 8;

/**
 * Parses the old and the new JSON object of a write, leaving out the members and elements that are equal in both.
 * Returns undefined if this fast path does not apply, for example because a top-level member was added, removed or
 * moved. `record` is the change record of `old`. `parsed` is the value of `next`, if the caller has parsed it already.
 */
export function narrowed(
  old: Uint8Array,
  next: Uint8Array,
  trail: Trail,
  record: ChangeNode | undefined,
  parsed?: Json,
): Pair | undefined {
  if (old[0] !== OPEN_OBJECT || next[0] !== OPEN_OBJECT || isWholeRule(trail.rules.rule)) return undefined;
  const scan = new Scan(old, next, trail.hashing.text);
  const pair = scan.parts(trail.rules, 0, parsed);
  return pair && scan.isRestSame && scan.hasReliableIds(pair, trail, record) ? pair : undefined;
}

class Scan {
  /**
   * This class compares the JSON bytes of a value before and after a write. `#at` is the offset that it has reached in
   * the old bytes. The corresponding offset in the new bytes is `#at + #shift`.
   */
  #at = 0;
  #shift = 0;
  /**
   * Where the equal bytes end: the offset in the old JSON of the next byte that differs from the new JSON. A byte at
   * offset `i` in the old JSON is compared with the one at `i + #shift` in the new.
   */
  #sameEnd = 0;
  /**
   * Saves work in the search for where a write's old and new JSON differ. While `#endOfPart` skips over a nested object
   * or list, up to the first differing byte, it notes here the offset of the last child that it has reached. The
   * children before that one are equal in the old and the new JSON, so the search inside the nested value can start
   * there.
   */
  #innerPart = 0;
  /**
   * This class parses only the parts of a JSON value that a write has changed. These are the lists from which it has
   * left out unchanged elements. That gives a correct change record only for a list that is merged by its elements'
   * ids, and not by their positions, which {@link hasReliableIds} checks later.
   */
  readonly #partialLists: Json[] = [];
  readonly #oldWords: DataView;
  readonly #nextWords: DataView;

  constructor(
    private readonly old: Uint8Array,
    private readonly next: Uint8Array,
    private readonly text: TextCodec,
  ) {
    this.#oldWords = new DataView(old.buffer, old.byteOffset, old.length);
    this.#nextWords = new DataView(next.buffer, next.byteOffset, next.length);
    this.#resumeAt(0, 0);
  }

  get isRestSame(): boolean {
    return this.#sameEnd === this.old.length && this.#sameEnd + this.#shift === this.next.length;
  }

  /**
   * Compares the object or the list at the current offset in the JSON from before a write with that from after it.
   * Returns its old and its new form, with only the members or elements that differ, because the change record needs no
   * others. Returns undefined if the two cannot be compared in one pass, for example because a member was added or
   * removed.
   *
   * The bytes before the offset `equalUpTo` are known to be equal. `known` is the new value at this path, if it is
   * parsed already.
   */
  parts(rules: RulesAt, depth: number, known: Json | undefined, equalUpTo = 0): Pair | undefined {
    const { old } = this;
    const isList = old[this.#at] === OPEN_LIST;
    this.#at = Math.max(this.#at + 1, equalUpTo);
    const olds = (isList ? [] : {}) as Record<string, Json>;
    const nexts = (isList ? [] : {}) as Record<string, Json>;
    let count = 0;
    for (let isLast = false; !isLast && !this.isRestSame; isLast = old[this.#at++] !== COMMA) {
      const start = this.#at;
      this.#innerPart = 0;
      this.#at = this.#endOfPart(old, start, this.#sameEnd);
      if (this.#at < this.#sameEnd) continue;
      this.#at = isList ? start : this.#endOfPart(old, start, this.#sameEnd, COLON) + 1;
      if (this.#at > this.#sameEnd) return undefined;
      const name = isList ? count++ : this.#parsed(old, start, this.#at - 1);
      const pair =
        typeof name === "string"
          ? this.#differing(rules.below(name), depth, isJsonObject(known) ? memberOf(known, name) : undefined)
          : this.#differing(rules, DEPTH_MAX);
      const isName = isList || (typeof name === "string" && name !== "__proto__");
      if (!isName || pair === undefined) return undefined;
      this.#at = this.#endOfPart(old, this.#at, this.isRestSame ? this.#at : this.#sameEnd);
      if (this.#at >= this.#sameEnd && !this.isRestSame) return undefined;
      [olds[name as string], nexts[name as string]] = pair;
    }
    if (isList) this.#partialLists.push(olds);
    return [olds, nexts];
  }

  /**
   * This class scans two JSON texts side by side: a document before a write (`old`), and after it (`next`). The scan
   * has reached a member or element that differs. This parses it in both texts, moves the scan past it, and returns its
   * old and its new value. Nested members and elements that are equal in both values are left out where possible.
   */
  #differing(rules: RulesAt, depth: number, known?: Json): Pair | undefined {
    const { old, next } = this;
    while (isSpace(old[this.#at]) && this.#at < this.#sameEnd) this.#at++;
    const from = this.#at;
    const shift = this.#shift;
    const sameEnd = this.#sameEnd;
    const innerPart = this.#innerPart;
    const first = old[from];
    const hasParts = first === OPEN_OBJECT || (first === OPEN_LIST && firstAfterSpace(old, from + 1) === OPEN_OBJECT);
    if (depth < DEPTH_MAX && hasParts && from < this.#sameEnd && !isWholeRule(rules.rule)) {
      const pair = this.parts(rules, depth + 1, known, innerPart);
      if (pair !== undefined) return pair;
    }
    if (depth < DEPTH_MAX && first === OPEN_LIST && from < sameEnd)
      return this.#lists(from, Math.max(from + 1, innerPart), shift, known);
    const end = this.#endOfPart(old, from, old.length);
    const nextEnd = this.#endOfPart(next, from + shift, next.length);
    const was = this.#parsed(old, from, end);
    const is = known ?? this.#parsed(next, from + shift, nextEnd);
    this.#resumeAt(end, nextEnd - end);
    return was === undefined || is === undefined ? undefined : [was, is];
  }

  /**
   * Parses a list that differs between a document's JSON before a write (`old`) and after it (`next`), and moves the
   * scan of both texts past that list. Returns the old and the new list, each with all its elements. The list begins at
   * the offset `from` in the old bytes, and at `from + shift` in the new. Its elements before the offset `rest` in the
   * old bytes are known to be unchanged.
   *
   * Unchanged elements at the start and at the end are parsed only once. The two returned lists share those objects, so
   * that a later comparison can tell by reference that they are equal.
   */
  #lists(from: number, rest: number, shift: number, known: Json | undefined): Pair | undefined {
    const { old, next } = this;
    const olds = this.#elementStarts(old, rest);
    const nexts = this.#elementStarts(next, rest + shift);
    const end = olds.at(-1) as number;
    const nextEnd = nexts.at(-1) as number;
    const is = known ?? this.#parsed(next, from + shift, nextEnd);
    this.#resumeAt(end, nextEnd - end);
    if (!isJsonList(is) || old[end - 1] !== CLOSE_LIST) return undefined;
    let sameBytes = 0;
    while (sameBytes < end - rest && old[end - 1 - sameBytes] === next[nextEnd - 1 - sameBytes]) sameBytes++;
    const isShared = (count: number): boolean => {
      const bytes = end - (olds.at(-1 - count) ?? -Infinity);
      return count <= is.length && bytes <= sameBytes && bytes === nextEnd - (nexts.at(-1 - count) ?? Infinity);
    };
    let last = 0;
    while (last + 2 < olds.length && isShared(last + 1)) last++;
    const source = this.text.decode(old, rest, (olds.at(-1 - last) as number) - 1);
    const middle = source.includes("\ufffd") ? undefined : parseJson(`[${source}]`);
    if (middle?.ok !== true) return undefined;
    const first = rest === from + 1 ? [] : is.slice(0, Math.max(0, is.length - nexts.length + 1));
    return [first.concat(middle.value as Json[], is.slice(is.length - last)), is];
  }

  /**
   * The offsets in the JSON `bytes` at which the elements of a list begin, starting with the element at `start`. The
   * last number is the offset just after the list's closing bracket.
   */
  #elementStarts(bytes: Uint8Array, start: number): number[] {
    const starts = [start];
    for (let at = start; bytes[at - 1] === COMMA || at === start;)
      starts.push((at = this.#endOfPart(bytes, at, bytes.length) + 1));
    return starts;
  }

  /**
   * `old` and `next` are a value before and after a write, reduced to the parts that differ. Some lists in them
   * (`#partialLists`) lack their unchanged elements. This checks that they will still give the same change record as
   * the complete lists. For each of those lists:
   *
   * - It must be merged by ids, and its remaining elements must have the same ids before and after the write.
   * - The ids of the complete list must be unique. That cannot be seen without the omitted elements. But the old change
   *   record (`node`) proves it, if it has the list's elements under the same id field.
   */
  hasReliableIds([old, next]: Pair, trail: Trail, node: ChangeNode | undefined): boolean {
    if (this.#partialLists.length === 0) return true;
    if (isJsonObject(old) && isJsonObject(next)) {
      return Object.keys(old).every((name) => {
        const below = trail.below(name);
        return this.hasReliableIds([old[name] as Json, next[name] ?? null], below, node?.children?.get(below.token));
      });
    }
    if (!this.#partialLists.includes(old)) return true;
    const apart = takeApart([old, next], trail.rules.rule);
    if (apart === undefined || !isKeyed(apart.shape) || node?.shape !== apart.shape) return false;
    const [before, after] = (apart.parts as Parts[]).map((parts) => [...parts.keys()]) as [string[], string[]];
    return before.every((key, at) => key === after[at]);
  }

  /**
   * The offset of the `stop` byte or the closing bracket that ends this member or element; `length` if neither comes
   * before that.
   */
  #endOfPart(bytes: Uint8Array, start: number, length: number, stop = COMMA): number {
    let depth = 0;
    for (let at = start; at < length; at++) {
      const byte = bytes[at];
      if (byte === QUOTE) {
        for (at++; at < length && bytes[at] !== QUOTE; at++) if (bytes[at] === BACKSLASH) at++;
      } else if (byte === OPEN_OBJECT || byte === OPEN_LIST) depth++;
      else if (byte === CLOSE_OBJECT || byte === CLOSE_LIST ? depth-- === 0 : byte === stop && depth === 0) return at;
      else if (byte === COMMA && depth === 1) this.#innerPart = at + 1;
    }
    return length;
  }

  /**
   * Continues the scan at the offset `from` in the old bytes, which corresponds to `from + shift` in the new bytes.
   * Finds the next difference, comparing four bytes at a time.
   */
  #resumeAt(from: number, shift: number): void {
    const { old, next } = this;
    const end = Math.min(old.length, next.length - shift);
    let at = from;
    while (at + 4 <= end && this.#oldWords.getInt32(at, true) === this.#nextWords.getInt32(at + shift, true)) at += 4;
    while (at < end && old[at] === next[at + shift]) at++;
    this.#at = from;
    this.#shift = shift;
    this.#sameEnd = at;
  }

  #parsed(bytes: Uint8Array, from: number, end: number): Json | undefined {
    const plain = plainIn(bytes, from, end, this.text);
    if (plain !== undefined) return plain;
    const source = this.text.decode(bytes, from, end);
    const parsed = source.includes("\ufffd") ? undefined : parseJson(source);
    return parsed?.ok === true ? parsed.value : undefined;
  }
}

/**
 * Reads a small non-negative integer, or an ASCII string without escapes, without calling the JSON parser. Most names
 * and changed values are of that kind. Returns undefined for anything else.
 */
function plainIn(bytes: Uint8Array, from: number, end: number, text: TextCodec): string | number | undefined {
  const isText = bytes[from] === QUOTE && bytes[end - 1] === QUOTE && end - from > 1;
  let number = 0;
  for (let at = from + Number(isText); at < end - Number(isText); at++) {
    const byte = bytes[at] as number;
    if (isText ? byte < 0x20 || byte >= 0x80 || byte === QUOTE || byte === BACKSLASH : byte < ZERO || byte > ZERO + 9) {
      return undefined;
    }
    number = isText ? 0 : number * 10 + byte - ZERO;
  }
  if (isText) return text.decode(bytes, from + 1, end - 1);
  return end - from === 1 || (end > from && end - from <= 15 && bytes[from] !== ZERO) ? number : undefined;
}

function isSpace(byte: number | undefined): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}

function firstAfterSpace(bytes: Uint8Array, from: number): number | undefined {
  let at = from;
  while (isSpace(bytes[at])) at++;
  return bytes[at];
}
