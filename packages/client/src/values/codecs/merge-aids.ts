/**
 * Extra functions that this package's own codecs offer to merges and edits. They are kept out of {@link Codec}, because
 * a program's own codec may have methods with the same names.
 */
import type { Outcome } from "@kvorum/core/client";
import type { Codec } from "./codec.js";
import type { Assigned, Assignment } from "./edits/assigned.js";
import type { Patched } from "./edits/patch-result.js";
import type { ParsedPatch } from "./edits/patch-start.js";
import type { Pointer } from "./edits/defaults.js";
import type { Filling } from "./edits/filling.js";
import type { Part } from "./edits/rebuild.js";
import type { Source } from "./edits/source.js";
import { givesOwnBytes } from "./own-bytes.js";
import type { ReadNumbers } from "./rounded.js";

/**
 * A variant of a codec that preserves the digits of every number. Edits use it, so that the numbers which a program has
 * not changed are written back as they were. In JSON, a number that JavaScript would print differently is decoded as a
 * bigint, or as a `Digits` object that holds its text.
 */
export interface ExactFormat {
  decode(bytes: Uint8Array): unknown;
  encode(value: unknown, read: ReadNumbers | undefined): Uint8Array;
}

export interface Patchable {
  /** The value to which the patch must be applied. */
  readonly bytes: Uint8Array;
  /** Applies the patch. It fails if the patch does not fit the value, and throws if the schema refuses the result. */
  apply(): Outcome<Patched> | Promise<Outcome<Patched>>;
}

interface SchemaAids {
  /**
   * Encodes `value` as an edit of the stored value in `source`, so that the parts which the program has not changed
   * stay as stored. There are two exceptions. A conversion by the option `migrate` is stored. So are the schema's
   * defaults that differ on each read, such as random IDs, and those at the paths that a merge rule or an index names.
   */
  edit(value: unknown, source: Source, read: ReadNumbers | undefined): Uint8Array | Promise<Uint8Array>;
  /**
   * Prepares the stored value `bytes` for a patch: converts it with the option `migrate` if the schema rejects it, and
   * adds the schema's defaults that the patch needs. Undefined if the bytes cannot be decoded.
   */
  patchable(
    bytes: Uint8Array,
    patch: ParsedPatch,
    pointers: Source["pointers"],
  ): Patchable | undefined | Promise<Patchable | undefined>;
  /** Returns the value to store if a program writes single paths of a value. */
  assigned(assignment: Assignment): Assigned | Promise<Assigned>;
  /**
   * Returns `bytes`, the encoding of `value`, without the defaults that differ on each run of the schema, such as
   * random IDs. It is used for the `initial` value of documents, so that all clients start from the same bytes.
   */
  withoutVarying(value: unknown, bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  partOf(bytes: Uint8Array): Part | Promise<Part>;
  /** The schema as the program has given it. */
  readonly schema: object;
  /** Whether the program has given the option `migrate`. */
  readonly migrates: boolean;
  /** Returns the stored value after `migrate`, and with all defaults that can be stored: `bytes` itself if it has them. */
  backfilled(bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /** Finds out what a read shows at a path that a value lacks, by trying that with some stored values. */
  fillingAt(names: Pointer, samples: readonly Part[]): Filling | Promise<Filling>;
  /**
   * Whether `value` equals the output that the schema gave when `value` was encoded to `bytes`. If so, the schema has
   * added and converted nothing, and an update can return `value` without decoding `bytes`.
   */
  isOutput(value: unknown, bytes: Uint8Array): boolean;
}

interface MergeAids {
  /**
   * Parses a part of a JSON value, such as one side of a conflict, without validating it against the schema, which
   * describes only whole values. Only the JSON codec has this function.
   */
  readonly parse?: ((json: string) => unknown) | undefined;
  readonly exact?: ExactFormat;
  readonly schema?: SchemaAids;
  /**
   * The same codec without its schema. An update uses it to read a stored value that the schema rejects, so that the
   * program's function can repair that value.
   */
  readonly unchecked?: Codec<unknown>;
}

type Decoding = { readonly decode: object };

/**
 * The extra functions that each of this package's codecs offers to merges and edits. The key is the codec's `decode`
 * function, so that a copy of the codec still has them, unless the copy replaces `decode`.
 */
const aids = new WeakMap<object, MergeAids>();

export function withAids<T>(own: MergeAids, codec: Codec<T>): Codec<T> {
  aids.set((codec as Decoding).decode, own);
  return codec;
}

export function aidsOf<T>(codec: Codec<T>): MergeAids {
  return aids.get((codec as Decoding).decode) ?? {};
}

/**
 * Whether decoding `bytes` may give something other than `value`, which was just encoded to them. That is so if a
 * schema has added defaults or converted something, and an update must then decode the bytes to return what a read
 * would. It is always false for a codec without a schema, and for a copy of a codec whose `encode` or `decode` the
 * program has replaced.
 */
export function mayReadOtherwise<T>(codec: Codec<T>, value: T, bytes: Uint8Array): boolean {
  return schemaOf(codec)?.isOutput(value, bytes) === false;
}

/**
 * Returns the functions that edit and patch values through the codec's schema, or undefined if the codec has no schema.
 * The result is also undefined if the program has copied the codec and replaced its `encode`, because those functions
 * would bypass the replacement. `givesOwnBytes` detects that, since it is true only for the `encode` functions of this
 * package.
 */
export function schemaOf<T>(codec: Codec<T>): SchemaAids | undefined {
  return givesOwnBytes(codec) ? aids.get((codec as Decoding).decode)?.schema : undefined;
}
