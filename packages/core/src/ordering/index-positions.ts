/**
 * The order of an index. A position has the parts of the index key, each with a zero behind it, then a mark, and the
 * item's id without its bucket. The bytes of the parts are raised by one, which UTF-8 has room for, so none is zero.
 */
import type { TextCodec } from "../base/bytes.js";
import { concat } from "./span.js";

const MARK = 0xf8;

/** The beginning of a part, for bounds on it. */
export function partBytes(text: TextCodec, part: string): Uint8Array {
  return partsBytes(text, [part]).subarray(0, -1);
}

/** What the positions of all index keys with these first parts begin with. */
export function partsBytes(text: TextCodec, parts: readonly string[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length * 3 + 1, 0));
  let end = 0;
  for (const part of parts) {
    for (let left = text.encodeInto(part, bytes, end); left > 0; left--, end++) bytes[end] = (bytes[end] as number) + 1;
    end++;
  }
  return bytes.subarray(0, end);
}

/** `name`: the id behind its slash. */
export function indexPosition(text: TextCodec, indexKey: readonly string[], name: Uint8Array): Uint8Array {
  return concat(concat(partsBytes(text, indexKey), Uint8Array.of(MARK)), name);
}

export function nameAt(position: Uint8Array): Uint8Array {
  return position.subarray(position.indexOf(MARK) + 1);
}
