/**
 * The keys of an ordered bucket that a list has named already (I404). Their items come in the order of their hashes, mixed
 * with those of other keys with the same first 16 bits. So a cursor must remember the keys with its own 16 bits.
 */
import type { Reader, Writer } from "../../../base/bytes.js";
import { hashesBeside, sortStartOf } from "../../../base/key-id.js";
import type { Primitives } from "../../../base/primitives.js";

/** A cursor must fit into a URL. With more than about 20 million keys, one may therefore be named again on a later page. */
const REMEMBERED_MAX = 384;

export class NamedKeys {
  /** The hashes from which items get their first 16 bits. */
  readonly #hashes = new Set<bigint>();

  constructor(readonly primitives: Primitives) {}

  /** Whether the item's key was named already. */
  has(id: Uint8Array): boolean {
    return this.#hashes.has(this.#hashOf(id));
  }

  add(id: Uint8Array): void {
    this.#hashes.add(this.#hashOf(id));
  }

  #hashOf(id: Uint8Array): bigint {
    return this.primitives.hash64(id.subarray(0, sortStartOf(id)));
  }

  /** Writes those that may have items from `hash` on. */
  write(writer: Writer, hash: bigint): void {
    const { from, to } = hashesBeside(hash);
    const hashes = [...this.#hashes].filter((each) => each >= from && each <= to).slice(0, REMEMBERED_MAX);
    writer.uvarint(hashes.length);
    for (const each of hashes) writer.u64(each);
  }

  /** @throws MalformedError */
  read(reader: Reader): void {
    for (let left = reader.count(); left > 0; left--) this.#hashes.add(reader.u64());
  }
}
