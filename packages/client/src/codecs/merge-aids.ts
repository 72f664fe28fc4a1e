/** What merges and edits need from the codecs of this client. It is no part of {@link Codec}, where a program's own methods may have the same names. */
import type { Codec } from "./codec.js";
import type { ParsedPatch, Patchable } from "./edits/patch-start.js";
import type { Part } from "./edits/rebuild.js";
import type { Source } from "./edits/source.js";
import { givesOwnBytes } from "./own-bytes.js";
import type { ReadNumbers } from "./rounded.js";

/** A format whose numbers keep their digits: those that JavaScript would change are `Digits`. */
export interface ExactFormat {
  decode(bytes: Uint8Array): unknown;
  encode(value: unknown, read: ReadNumbers | undefined): Uint8Array;
}

interface SchemaAids {
  /** Encodes a value that the program has made from `source`. */
  edit(value: unknown, source: Source, read: ReadNumbers | undefined): Uint8Array | Promise<Uint8Array>;
  /** What a patch of these bytes starts from. Undefined if they are not JSON. */
  patchable(
    bytes: Uint8Array,
    patch: ParsedPatch,
    pointers: Source["pointers"],
  ): Patchable | undefined | Promise<Patchable | undefined>;
  /** `bytes`, which were encoded of `value`, without the defaults that vary. */
  withoutVarying(value: unknown, bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  partOf(bytes: Uint8Array): Part | Promise<Part>;
  /** Whether the schema had nothing to add or convert when it encoded `value` to these bytes. */
  isOutput(value: unknown, bytes: Uint8Array): boolean;
}

interface MergeAids {
  /** Reads a part of a JSON value, which no schema checks. */
  readonly parse?: ((json: string) => unknown) | undefined;
  readonly exact?: ExactFormat;
  readonly schema?: SchemaAids;
  /** The same codec without its schema. */
  readonly unchecked?: Codec<unknown>;
}

type Decoding = { readonly decode: object };

/** By `decode`, so that a copy of a codec has them as long as it gives the same values. */
const aids = new WeakMap<object, MergeAids>();

export function withAids<T>(own: MergeAids, codec: Codec<T>): Codec<T> {
  aids.set((codec as Decoding).decode, own);
  return codec;
}

export function aidsOf<T>(codec: Codec<T>): MergeAids {
  return aids.get((codec as Decoding).decode) ?? {};
}

/** Whether a read of the bytes may differ from the value that was just encoded to them, which may be a schema's input. */
export function mayReadOtherwise<T>(codec: Codec<T>, value: T, bytes: Uint8Array): boolean {
  return schemaOf(codec)?.isOutput(value, bytes) === false;
}

/** Undefined without a schema, and for a copy of a codec with an `encode` of the program's own, which must not be passed by. */
export function schemaOf<T>(codec: Codec<T>): SchemaAids | undefined {
  return givesOwnBytes(codec) ? aids.get((codec as Decoding).decode)?.schema : undefined;
}
