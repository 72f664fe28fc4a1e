/**
 * Remembers which keys of an ordered bucket a list by hash has already returned, so that each is listed only once
 * (I404). A key's items share the first 16 bits of their hashes, but are interleaved with the items of other keys that
 * have the same 16 bits. So a cursor must carry the keys already returned for the 16 bits at which it stands.
 */
import type { Reader, Writer } from "../../../base/bytes.js";
import { hashesBeside, sortStartOf } from "../../../base/key-id.js";
import type { Primitives } from "../../../base/primitives.js";

/**
 * The most keys that a cursor remembers, because it must fit into a URL. In a bucket with more than about 20 million
 * keys, a key may therefore be listed again on a later page.
 */
const REMEMBERED_MAX = 384;

export class NamedKeys {
  /**
   * The hashes of the keys that were listed, computed without sort keys. All items of a key take their first 16 bits
   * from this hash.
   */
  readonly #hashes = new Set<bigint>();

  constructor(readonly primitives: Primitives) {}

  /** Whether the key of this item has already been listed. */
  has(id: Uint8Array): boolean {
    return this.#hashes.has(this.#hashOf(id));
  }

  add(id: Uint8Array): void {
    this.#hashes.add(this.#hashOf(id));
  }

  #hashOf(id: Uint8Array): bigint {
    return this.primitives.hash64(id.subarray(0, sortStartOf(id)));
  }

  /** Writes into a cursor those listed keys that may still have items at or after `hash`. */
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
