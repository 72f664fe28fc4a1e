/**
 * The contexts of the states that were read last. A key is usually read several times between two writes, and sealing its
 * context costs more than the rest of the answer. They are kept as bytes, so that the garbage collector has no work with them.
 */
import { high32, low32 } from "../../base/bytes.js";

/** Longer contexts are not kept: they are rare. */
const CONTEXT_BYTES_MAX = 79;
/** A place has the key's hash, the state's digest, the context's length (0 if it is free) and the context. */
const LENGTH_AT = 16;
const PLACE_BYTES = LENGTH_AT + 1 + CONTEXT_BYTES_MAX;
const PLACES_FIRST = 256;
const PLACES_MAX = 65_536;

export class SealedContexts {
  #places = PLACES_FIRST;
  #bytes = new Uint8Array(PLACES_FIRST * PLACE_BYTES);
  #view = new DataView(this.#bytes.buffer);
  #sealed = 0;

  /** `digest`: that of the state that the context covers. */
  get(keyHash: bigint, digest: bigint): Uint8Array | undefined {
    const at = this.#placeOf(keyHash);
    const length = this.#bytes[at + LENGTH_AT] as number;
    if (length === 0 || !this.#has(at + 8, digest) || !this.#has(at, keyHash)) return undefined;
    return this.#bytes.slice(at + LENGTH_AT + 1, at + LENGTH_AT + 1 + length);
  }

  /** The context takes the place of an older one. */
  set(keyHash: bigint, digest: bigint, context: Uint8Array): void {
    if (context.length > CONTEXT_BYTES_MAX) return;
    if (this.#places < PLACES_MAX && ++this.#sealed > this.#places) this.#grow();
    const at = this.#placeOf(keyHash);
    this.#view.setBigUint64(at, keyHash);
    this.#view.setBigUint64(at + 8, digest);
    this.#bytes[at + LENGTH_AT] = context.length;
    this.#bytes.set(context, at + LENGTH_AT + 1);
  }

  /** Compares the halves, because reading a bigint would allocate it. */
  #has(at: number, hash: bigint): boolean {
    return this.#view.getUint32(at) === high32(hash) && this.#view.getUint32(at + 4) === low32(hash);
  }

  #placeOf(keyHash: bigint): number {
    return (low32(keyHash) & (this.#places - 1)) * PLACE_BYTES;
  }

  /** Moves the contexts to a table with more places. So only a node with many reads needs the memory. */
  #grow(): void {
    const before = this.#bytes;
    this.#places *= 4;
    this.#bytes = new Uint8Array(this.#places * PLACE_BYTES);
    this.#view = new DataView(this.#bytes.buffer);
    // A key's new place is its old one in one of the four quarters. In the other three, no read finds the copy.
    for (let at = 0; at < this.#bytes.length; at += before.length) this.#bytes.set(before, at);
  }
}
