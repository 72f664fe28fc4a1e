/**
 * Encodes the *position* of an item in a secondary index: a byte string that sorts in the order of the index. It
 * consists of the parts of the index key, each ended by a zero byte, then a separator byte, and then the item's id
 * without its bucket. Each byte of a part is increased by one, which UTF-8 has room for, so that no part contains a
 * zero.
 */
import type { TextCodec } from "../base/bytes.js";

const MARK = 0xf8;
const NOTHING = new Uint8Array();
/**
 * A buffer that all calls reuse. Each write of an indexed item encodes positions, and allocating an array costs more
 * than filling it.
 */
const scratch = new Uint8Array(1024);

/**
 * An item's key in a secondary index is a list of strings, its *parts*. This encodes one part without its terminating
 * zero, for use as a prefix or a bound in a query.
 */
export function partBytes(text: TextCodec, part: string): Uint8Array {
  return partsBytes(text, [part]).subarray(0, -1);
}

/**
 * An item's key in a secondary index is a list of strings, its *parts*, which are compared one after the other. This
 * returns the bytes with which an item's position in that index begins if the item's first parts are `parts`.
 */
export function partsBytes(text: TextCodec, parts: readonly string[]): Uint8Array {
  return indexPosition(text, parts, NOTHING).subarray(0, -1);
}

/**
 * Encodes an item's position in a secondary index, which sorts by `indexKey` and then by `name`. `name` is the item's
 * id without its bucket and slash. If `head`, the prefix that identifies the index, is given, the result is a complete
 * entry of the sorted index.
 */
export function indexPosition(
  text: TextCodec,
  indexKey: readonly string[],
  name: Uint8Array,
  head: Uint8Array = NOTHING,
): Uint8Array {
  let most = head.length + 1 + name.length;
  for (const part of indexKey) most += part.length * 3 + 1;
  const bytes = most > scratch.length ? new Uint8Array(most) : scratch;
  bytes.set(head);
  let end = head.length;
  for (const part of indexKey) {
    for (let left = text.encodeInto(part, bytes, end); left > 0; left--, end++) bytes[end] = (bytes[end] as number) + 1;
    bytes[end++] = 0;
  }
  bytes[end++] = MARK;
  bytes.set(name, end);
  return bytes.slice(0, end + name.length);
}

export function nameAt(position: Uint8Array): Uint8Array {
  return position.subarray(position.indexOf(MARK) + 1);
}

/** Decodes the parts of the index key from an item's position in a secondary index. */
export function indexKeyAt(text: TextCodec, position: Uint8Array): string[] {
  const parts: string[] = [];
  for (let from = 0, to; position[from] !== MARK; from = to + 1) {
    to = position.indexOf(0, from);
    const bytes = position.subarray(from, to).map((byte) => byte - 1);
    parts.push(text.decode(bytes, 0, bytes.length));
  }
  return parts;
}
