/**
 * Remembers which keys of an ordered bucket a list by hash has already returned, so that each is listed only once
 * (I404). A key's items share the first 16 bits of their hashes, but are interleaved with the items of other keys that
 * have the same 16 bits. So a cursor must carry the keys already returned for the 16 bits at which it stands.
 */
import type { Reader, Writer } from "../../../base/bytes.js";
import { hashesBeside, sortStartOf } from "../../../base/key-id.js";
import type { Primitives } from "../../../base/primitives.js";

/**
 * When the keys of an ordered bucket are listed by hash, the paging cursor names the keys that were already returned
 * and may have further items. It names at most this many, because it must fit into a URL. In a bucket with more than
 * about 20 million keys, a key may therefore be listed again on a later page.
 */
const REMEMBERED_MAX = 384;

export class NamedKeys {
  /**
   * The hashes of the keys that the list has already returned, computed without a sort key. The hash of each item of
   * such a key has the same first 16 bits as the key's own.
   */
  readonly #hashes = new Set<bigint>();

  constructor(readonly primitives: Primitives) {}

  /** Whether the list has already returned the key to which the item with this ID belongs. */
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
   * Writes into a paging cursor the keys that the list has already returned, as far as they may have further items on
   * later pages. The next page begins at `hash`, so those are the keys whose hashes have the same first 16 bits.
   */
  write(writer: Writer, hash: bigint): void {
    const { from, to } = hashesBeside(hash);
    const hashes = [...this.#hashes].filter((each) => each >= from && each <= to).slice(0, REMEMBERED_MAX);
    writer.uvarint(hashes.length);
    for (const each of hashes) writer.u64(each);
  }

  /**
   * Restores the listed keys from a cursor.
   *
   * @throws MalformedError if the cursor is invalid
   */
  read(reader: Reader): void {
    for (let left = reader.count(); left > 0; left--) this.#hashes.add(reader.u64());
  }
}
