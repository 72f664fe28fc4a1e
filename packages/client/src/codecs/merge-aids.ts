/** What a merge needs from the codecs of this client. It is no part of {@link Codec}, where a program's own methods may have the same names. */
import type { Codec } from "./codec.js";

interface MergeAids<T> {
  /** Reads a part of a JSON value, which no schema checks. */
  readonly parse?: ((json: string) => unknown) | undefined;
  /** Applies the schema to a value that was put together from decoded ones. */
  readonly check?: ((value: unknown) => T | Promise<T>) | undefined;
}

type Decoding = { readonly decode: object };

/** By `decode`, so that a copy of a codec has them as long as it gives the same values. */
const aids = new WeakMap<object, MergeAids<unknown>>();

export function withAids<T>(own: MergeAids<T>, codec: Codec<T>): Codec<T> {
  aids.set((codec as Decoding).decode, own);
  return codec;
}

export function aidsOf<T>(codec: Codec<T>): MergeAids<T> {
  return (aids.get((codec as Decoding).decode) ?? {}) as MergeAids<T>;
}
