/** Functions that the core needs and plain ES2023 lacks. The runtime supplies them. */
import type { TextCodec } from "./bytes.js";

export interface Primitives {
  readonly text: TextCodec;
  /** XXH64, as an unsigned 64-bit integer. */
  hash64(bytes: Uint8Array, seed?: bigint): bigint;
  /** A keyed hash of 16 bytes, which can't be computed without the key. */
  keyedHash(this: void, key: Uint8Array, bytes: Uint8Array): Uint8Array;
  /** Merges changes of a text by lines; undefined if they overlap. Without it, a node takes such changes for a conflict. */
  readonly mergeText?: ((ancestor: string, texts: readonly string[]) => string | undefined) | undefined;
}
