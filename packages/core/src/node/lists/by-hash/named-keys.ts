/**
 * Remembers which keys of an ordered bucket a list by hash has already returned, so that each is listed only once
 * (I404). A key's items share the first 16 bits of their hashes, but are interleaved with the items of other keys that
 * have the same 16 bits. So a cursor must carry the keys already returned for the 16 bits at which it stands.
 */
import type { Reader, Writer } from "../../../base/bytes.js";
import { hashesBeside, sortStartOf } from "../../../base/key-id.js";
import type { Primitives } from "../../../base/primitives.js";

/**
 * The most keys that a paging cursor can remember, since it must fit into a URL.
 *
 * When an ordered bucket's keys are listed by hash, the items of all keys whose hashes begin with the same 16 bits are
 * interleaved. If a page ends among them, the cursor must remember which of those keys were already returned. With more
 * than about 20 million keys, one of the 65,536 prefixes can have more keys than this, and a key may then be listed
 * again on a later page.
 */
const REMEMBERED_MAX = 384;

export class NamedKeys {
  /**
   * The keys of an ordered bucket that the current listing has already returned, as their hashes. A hash is computed
   * without the sort key, so that all items of one key give the same one.
   */
  readonly #hashes = new Set<bigint>();

  constructor(readonly primitives: Primitives) {}

  /**
   * Whether the current listing of an ordered bucket's keys has already returned the key to which the item with this ID
   * belongs.
   */
  has(id: Uint8Array): boolean {
    return this.#hashes.has(this.#hashOf(id));
  }

  add(id: Uint8Array): void {
    this.#hashes.add(this.#hashOf(id));
  }

  #hashOf(id: Uint8Array): bigint {
    return this.primitives.hash64(id.subarray(0, sortStartOf(id)));
  }

  /**
   * Writes into a paging cursor those of the keys already returned that may have further items on later pages. Items
   * are listed in the order of their hashes, and all items of a key share the first 16 bits of the key's own hash. The
   * next page begins at `hash`, so only keys with the same first 16 bits as `hash` can have items on both sides of it.
   */
  write(writer: Writer, hash: bigint): void {
    const { from, to } = hashesBeside(hash);
    const hashes = [...this.#hashes].filter((each) => each >= from && each <= to).slice(0, REMEMBERED_MAX);
    writer.uvarint(hashes.length);
    for (const each of hashes) writer.u64(each);
  }

  /**
   * Reads from a paging cursor the keys that earlier pages have returned, and that may have further items, so that they
   * are not returned again.
   *
   * @throws MalformedError if the cursor is invalid
   */
  read(reader: Reader): void {
    for (let left = reader.count(); left > 0; left--) this.#hashes.add(reader.u64());
  }
}
