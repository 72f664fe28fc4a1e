/**
 * A cache of the signed causal contexts of recently read states. A key is usually read several times between two
 * writes, and signing its context costs more than the rest of the response. The cache is one byte array, so that it
 * causes no work for the garbage collector.
 */
import { high32, low32 } from "../../base/bytes.js";

/**
 * The size limit for a signed causal context in this cache. Longer contexts are rare, and are signed anew for each
 * read.
 */
const CONTEXT_BYTES_MAX = 79;
/**
 * A slot of the cache holds the key's hash (8 bytes), the state's digest (8 bytes), the context's length (0 if the slot
 * is free) and the context.
 */
const LENGTH_AT = 16;
const PLACE_BYTES = LENGTH_AT + 1 + CONTEXT_BYTES_MAX;
const PLACES_FIRST = 256;
const PLACES_MAX = 65_536;

export class SealedContexts {
  #places = PLACES_FIRST;
  #bytes = new Uint8Array(PLACES_FIRST * PLACE_BYTES);
  #view = new DataView(this.#bytes.buffer);
  #sealed = 0;

  /** Returns the cached context for the key's state with this digest, or undefined. */
  get(keyHash: bigint, digest: bigint): Uint8Array | undefined {
    const at = this.#placeOf(keyHash);
    const length = this.#bytes[at + LENGTH_AT] as number;
    if (length === 0 || !this.#has(at + 8, digest) || !this.#has(at, keyHash)) return undefined;
    return this.#bytes.slice(at + LENGTH_AT + 1, at + LENGTH_AT + 1 + length);
  }

  /**
   * Caches the signed causal `context` of the key's state with this `digest`. The cache is a hash table with one entry
   * in each slot, so this evicts any entry whose key hash selects the same slot.
   */
  set(keyHash: bigint, digest: bigint, context: Uint8Array): void {
    if (context.length > CONTEXT_BYTES_MAX) return;
    if (this.#places < PLACES_MAX && ++this.#sealed > this.#places) this.#grow();
    const at = this.#placeOf(keyHash);
    this.#view.setBigUint64(at, keyHash);
    this.#view.setBigUint64(at + 8, digest);
    this.#bytes[at + LENGTH_AT] = context.length;
    this.#bytes.set(context, at + LENGTH_AT + 1);
  }

  /**
   * Whether the 8 bytes at `at` equal `hash`. They are compared as two 32-bit halves, because reading a bigint would
   * allocate memory.
   */
  #has(at: number, hash: bigint): boolean {
    return this.#view.getUint32(at) === high32(hash) && this.#view.getUint32(at + 4) === low32(hash);
  }

  #placeOf(keyHash: bigint): number {
    return (low32(keyHash) & (this.#places - 1)) * PLACE_BYTES;
  }

  /** Makes the cache four times as large. It starts small, so that only a node with many reads needs the memory. */
  #grow(): void {
    const before = this.#bytes;
    this.#places *= 4;
    this.#bytes = new Uint8Array(this.#places * PLACE_BYTES);
    this.#view = new DataView(this.#bytes.buffer);
    // The cache of signed contexts is a hash table whose slot is chosen by the low bits of the key's hash. So a key's
    // new slot has the same offset as its old one, in one of the four quarters of the new table, and the old table is
    // simply copied into each quarter. The three extra copies of an entry are harmless: each entry has its key's whole
    // hash, so a lookup of another key does not match it.
    for (let at = 0; at < this.#bytes.length; at += before.length) this.#bytes.set(before, at);
  }
}
