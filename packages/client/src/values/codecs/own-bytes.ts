/**
 * Tracks which codecs return newly allocated bytes from each `encode`. A write needs its bytes until it has finished,
 * so it copies the output of all other codecs, which might reuse or modify their buffer meanwhile.
 */
import type { Codec } from "./codec.js";

type Encoding = { readonly encode: object };

/**
 * The `encode` functions that return newly allocated bytes from each call, which a write need not copy. The function is
 * tracked and not its codec, because a copy of a codec may have another `encode`.
 */
const encoders = new WeakSet<object>();

export function withOwnBytes<T>(codec: Codec<T>): Codec<T> {
  encoders.add((codec as Encoding).encode);
  return codec;
}

export function givesOwnBytes({ encode }: Encoding): boolean {
  return encoders.has(encode);
}
