/**
 * The order of an index. A position has the parts of the index key, each with a zero behind it, then a mark, and the
 * item's id without its bucket. The bytes of the parts are raised by one, which UTF-8 has room for, so none is zero.
 */
import type { TextCodec } from "../base/bytes.js";

const MARK = 0xf8;
const NOTHING = new Uint8Array();
/** Each write of an indexed item makes positions, and a new array costs more than filling it. */
const scratch = new Uint8Array(1024);

/** The beginning of a part, for bounds on it. */
export function partBytes(text: TextCodec, part: string): Uint8Array {
  return partsBytes(text, [part]).subarray(0, -1);
}

/** What the positions of all index keys with these first parts begin with. */
export function partsBytes(text: TextCodec, parts: readonly string[]): Uint8Array {
  return indexPosition(text, parts, NOTHING).subarray(0, -1);
}

/** `name`: the id behind its slash. With the `head` of its index, a position is an entry. */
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

/** The parts of the index key with which a position begins. */
export function indexKeyAt(text: TextCodec, position: Uint8Array): string[] {
  const parts: string[] = [];
  for (let from = 0, to; position[from] !== MARK; from = to + 1) {
    to = position.indexOf(0, from);
    const bytes = position.subarray(from, to).map((byte) => byte - 1);
    parts.push(text.decode(bytes, 0, bytes.length));
  }
  return parts;
}
