/**
 * Remembers, by key, clients' writes that this node has met and that its copy does not name: it could not store their
 * versions because its disk was full, or it kept them as a fallback until a version that does not name them replaced them.
 * The owners may never see these versions. So this node names the writes in versions that replace them, and when it hands
 * the key over. Otherwise a duplicate of such a write could come back (I13).
 */
import type { PastOperation } from "./past-operation.js";

const KEYS_MAX = 1_024;
const OPERATIONS_MAX = 16;
const NONE: readonly never[] = [];

export class UnheldOperations {
  /** By the key's hash, the newest operation last. When there are too many keys, the one whose last write is oldest is forgotten. */
  readonly #byKey = new Map<bigint, readonly PastOperation[]>();

  add(keyHash: bigint, { operation: { id, check }, dot, stamp }: PastOperation): void {
    const known = this.#byKey.get(keyHash) ?? NONE;
    this.#byKey.delete(keyHash);
    // The id must be copied, because it is a slice of a receive buffer.
    const added = { operation: { id: id.slice(), check }, dot, stamp };
    this.#byKey.set(keyHash, [...known.slice(1 - OPERATIONS_MAX), added]);
    const [oldest] = this.#byKey.keys();
    if (this.#byKey.size > KEYS_MAX && oldest !== undefined) this.#byKey.delete(oldest);
  }

  of(keyHash: bigint): readonly PastOperation[] {
    return this.#byKey.get(keyHash) ?? NONE;
  }
}
