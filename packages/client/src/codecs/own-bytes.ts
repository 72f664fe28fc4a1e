/** Which codecs give new memory from each `encode`. A write keeps its bytes until it ends, so it copies those of all others. */
import type { Codec } from "./codec.js";

type Encoding = { readonly encode: object };

/** By `encode`, because a copy of a codec may have another one. */
const encoders = new WeakSet<object>();

export function withOwnBytes<T>(codec: Codec<T>): Codec<T> {
  encoders.add((codec as Encoding).encode);
  return codec;
}

export function givesOwnBytes({ encode }: Encoding): boolean {
  return encoders.has(encode);
}
