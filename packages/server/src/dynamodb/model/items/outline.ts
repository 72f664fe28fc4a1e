/**
 * Reads attributes and sizes from a stored item without parsing all of it. An item may have hundreds of thousands of
 * values, and parsing it takes several times longer than scanning its text. This relies on the stored JSON having no
 * whitespace.
 */
import { equalItems } from "../values/compare.js";
import { numberSize } from "../values/number.js";
import { type AttributeValue, type Item, setAttribute } from "../values/value.js";
import { decodeItem } from "./stored.js";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_MAP = 0x7b;
const CLOSE_MAP = 0x7d;
const CLOSE_LIST = 0x5d;
const COMMA = 0x2c;
const LETTER_N = 0x4e;
const LETTER_S = 0x53;
/**
 * From this size on, `attributesIn` scans a stored item's JSON for the wanted attributes, instead of parsing it whole.
 * For a shorter one, `JSON.parse` is at least as fast. `weightOf` also scans only JSON of at least this size.
 */
const OUTLINED_FROM_BYTES = 4096;
/**
 * The closing quote of a JSON string is first searched byte by byte. After this many bytes the search tries `indexOf`,
 * which is faster for long strings.
 */
const SEARCHED_FROM_BYTES = 48;
const QUOTES_COUNTED_MAX = 32 * 1024;

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/**
 * Estimates the cost of parsing this JSON, to decide whether the work goes to a worker process. The result is the
 * length in bytes of JSON with only short values that would take as long. Long strings are nearly free to parse, so in
 * a large input the quotes are counted, as a measure of the number of values, and the length counts little. For a small
 * input, or one with very many quotes, the result is simply the length.
 */
export function weightOf(json: Uint8Array | undefined): number {
  if (json === undefined || json.length < OUTLINED_FROM_BYTES) return json?.length ?? 0;
  const bytes = bufferOf(json);
  let quotes = 0;
  for (let at = bytes.indexOf(QUOTE); at >= 0; at = bytes.indexOf(QUOTE, at + 1))
    if (++quotes > QUOTES_COUNTED_MAX) return json.length;
  return 2 * quotes + json.length / 32;
}

/**
 * Parses the attributes `names` from a stored item's JSON, as far as the item has them. A small item is parsed whole,
 * so the result may have other attributes too.
 */
export function attributesIn(stored: Uint8Array, names: readonly string[]): Item {
  return stored.length < OUTLINED_FROM_BYTES ? decodeItem(stored) : attributeReader(names)(stored);
}

/**
 * Returns a function that reads the attributes `names` from a stored item's JSON, and can be reused for many items. It
 * parses only these attributes, and stops when it has found all.
 */
export function attributeReader(names: readonly string[]): (stored: Uint8Array) => Item {
  const sought = [...new Set(names)].map((name) => ({ name, quoted: Buffer.from(JSON.stringify(name)) }));
  const byLength: (typeof sought)[] = [];
  for (const each of sought) (byLength[each.quoted.length] ??= []).push(each);
  return (stored) => {
    const bytes = bufferOf(stored);
    const item: Record<string, AttributeValue> = {};
    for (let at = 1, left = sought.length; bytes[at] === QUOTE && left > 0;) {
      const colon = endOfString(bytes, at);
      const end = endOfValue(bytes, colon + 1);
      const found = byLength[colon - at]?.find(({ quoted }) => isAt(bytes, at, quoted));
      if (found !== undefined) {
        setAttribute(item, found.name, valueAt(bytes, colon + 1, end));
        left--;
      }
      at = end + 1;
    }
    return item;
  };
}

/**
 * Parses the attribute value between these offsets. Most key attributes are strings or numbers without an escape, which
 * are sliced out without `JSON.parse`.
 */
function valueAt(bytes: Buffer, from: number, to: number): AttributeValue {
  const type = bytes[from + '{"'.length];
  const start = from + '{"S":"'.length;
  let isPlain = (type === LETTER_S || type === LETTER_N) && bytes[from + '{"S'.length] === QUOTE;
  for (let at = start; isPlain && at < to; at++) isPlain = bytes[at] !== BACKSLASH;
  if (!isPlain) return JSON.parse(bytes.toString("utf8", from, to)) as AttributeValue;
  const text = bytes.toString("utf8", start, to - '"}'.length);
  return type === LETTER_S ? { S: text } : { N: text };
}

function isAt(bytes: Uint8Array, from: number, part: Uint8Array): boolean {
  for (let at = 0; at < part.length; at++) if (bytes[from + at] !== part[at]) return false;
  return true;
}

/** The offset just after the string whose opening quote is at `from`. */
function endOfString(bytes: Uint8Array, from: number): number {
  let at = from + 1;
  for (let searchAt = at + SEARCHED_FROM_BYTES; at < bytes.length && bytes[at] !== QUOTE;) {
    at += bytes[at] === BACKSLASH ? 2 : 1;
    if (at < searchAt) continue;
    const quote = bytes.indexOf(QUOTE, at);
    if (quote >= 0 && bytes[quote - 1] !== BACKSLASH) return quote + 1;
    searchAt = bytes.length;
  }
  return at + 1;
}

/** The offset just after the object whose opening brace is at `from`. */
function endOfValue(bytes: Uint8Array, from: number): number {
  let at = from + 1;
  for (let depth = 1; depth > 0 && at < bytes.length;) {
    const byte = bytes[at];
    at = byte === QUOTE ? endOfString(bytes, at) : at + 1;
    if (byte === OPEN_MAP) depth++;
    else if (byte === CLOSE_MAP) depth--;
  }
  return at;
}

/**
 * Whether two stored items are equal, whatever the order of their attributes. Reordering does not change how often each
 * byte occurs, so the items are parsed only if those counts agree.
 */
export function equalStored(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined || a.length !== b.length) return a === b;
  if (Buffer.compare(a, b) === 0) return true;
  const surplus = new Int32Array(256);
  for (let at = 0; at < a.length; at++) {
    if (a[at] === b[at]) continue;
    (surplus[a[at] as number] as number)++;
    (surplus[b[at] as number] as number)--;
  }
  return surplus.every((count) => count === 0) && equalItems(decodeItem(a), decodeItem(b));
}

/**
 * The size of a stored item in bytes by Amazon's rules, as `itemSize` gives it, but computed from the JSON without
 * parsing it. 0 if there is no item.
 */
export function storedSize(stored: Uint8Array | undefined): number {
  return stored === undefined ? 0 : new Measure(bufferOf(stored)).parts("item");
}

/**
 * Computes an item's size by Amazon's rules in one pass over its JSON. Each method moves the read position past what it
 * measures.
 */
class Measure {
  /**
   * The JSON decoded as Latin-1, which has one character for each byte, so that an offset in `bytes` is also one in
   * this text.
   */
  readonly #text: string;
  #at = 0;

  constructor(private readonly bytes: Buffer) {
    this.#text = bytes.toString("latin1");
  }

  /**
   * The total size, by Amazon's rules, of the entries of the JSON object or array at the read position, which then
   * moves past it. `kind` says what is there: "item", "M" for a map, "L" for a list, or for a set the type of its
   * members.
   */
  parts(kind: string): number {
    const { bytes } = this;
    let size = 0;
    const first = bytes[this.#at + 1];
    if (first === CLOSE_MAP || first === CLOSE_LIST) this.#at++;
    else
      do {
        this.#at++;
        size += this.#part(kind);
      } while (bytes[this.#at] === COMMA);
    this.#at++;
    return size;
  }

  #part(kind: string): number {
    if (kind === "L") return 1 + this.#value();
    if (kind !== "M" && kind !== "item") return this.#scalar(kind);
    const ofName = this.#scalar("S");
    this.#at += ":".length;
    return ofName + this.#value() + (kind === "M" ? 1 : 0);
  }

  #value(): number {
    const from = this.#at + '{"'.length;
    const letter = this.#text.charAt(from);
    this.#at = endOfString(this.bytes, from - 1) + ":".length;
    const letters = this.#at - '":'.length - from;
    let size = 1;
    if (letter === "L" || letter === "M") size = 3 + this.parts(letter);
    else if (letters === 1) size = this.#scalar(letter);
    else if (letters === 2) size = this.parts(letter);
    else this.#at += this.#text[this.#at] === "t" ? "true".length : "false".length;
    this.#at += "}".length;
    return size;
  }

  #scalar(type: string): number {
    const from = this.#at;
    this.#at = endOfString(this.bytes, from);
    const text = this.#text.slice(from + 1, this.#at - 1);
    if (type === "N") return numberSize(text);
    if (type === "B") return Buffer.byteLength(text, "base64");
    return text.includes("\\")
      ? Buffer.byteLength(JSON.parse(this.bytes.toString("utf8", from, this.#at)) as string)
      : text.length;
  }
}
