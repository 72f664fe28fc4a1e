/**
 * The two entries in the sorted index by which range queries, scans and lists find an item. One is sorted by the upper
 * 16 bits of the item's hash and then by its name, which is the order of scans. The other is sorted by name alone.
 */
import { compareBytes, startsWith } from "../base/bytes.js";
import { keyStartOf, slashOf, type KeyId } from "../base/key-id.js";
import { GROUP_BYTES, groupOfHash, idAt } from "./item-positions.js";
import { bucketEntry, gapOf, spaces } from "./spaces.js";
import { concat, spanUnder, type Span } from "./span.js";

export function itemEntries({ id, hash }: KeyId): Uint8Array[] {
  const item = bucketEntry(spaces.item, id, 2);
  const gap = gapOf(id);
  const group = groupOfHash(hash);
  item[gap] = group >>> 8;
  item[gap + 1] = group;
  return [item, bucketEntry(spaces.name, id)];
}

/**
 * Translates between the *positions* of one bucket's items (see item-positions.ts), which queries and cursors use, and
 * their entries in the sorted index. Both sort in the same order.
 */
export class ItemSpace {
  /** The common prefix of the ids of these items: the bucket's name, the slash, and the byte for the kind of key. */
  readonly idHead: Uint8Array;
  readonly #head: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.idHead = prefix.slice(0, keyStartOf(prefix, slashOf(prefix)));
    this.#head = bucketEntry(spaces.item, this.idHead);
  }

  entriesIn({ from, to, reverse }: Span): Span {
    return { from: this.#boundOf(from), to: this.#boundOf(to), reverse };
  }

  positionOf(entry: Uint8Array): Uint8Array {
    const { idHead } = this;
    const gap = this.#head.length;
    const shift = gap - idHead.length;
    const position = new Uint8Array(entry.length - shift);
    position[0] = entry[gap] as number;
    position[1] = entry[gap + 1] as number;
    position.set(idHead, GROUP_BYTES);
    for (let at = gap + GROUP_BYTES; at < entry.length; at++) position[at - shift] = entry[at] as number;
    return position;
  }

  /**
   * Converts a bound on item positions into a bound on entries of the sorted index. The bound may come from a client's
   * cursor, so it can be any bytes, and need not name an item of this bucket.
   */
  #boundOf(bound: Uint8Array): Uint8Array {
    const group = concat(this.#head, bound.subarray(0, GROUP_BYTES));
    const id = idAt(bound);
    if (startsWith(id, this.idHead)) return concat(group, id.subarray(this.idHead.length));
    return compareBytes(id, this.idHead) < 0 ? group : spanUnder(group).to;
  }
}
