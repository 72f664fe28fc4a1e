/** The options of the codecs. `kv.documents` and the other calls that open a bucket of JSON values take them too. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

export interface NumberOptions {
  /**
   * With `true`, all integers beyond `Number.MAX_SAFE_INTEGER` are read as bigints. Without it, `json()` reads only
   * those as bigints that a number would round, while `msgpack()` still does so for all of them. The option also allows
   * writing bigints that are read back as numbers. A schema that asks for a bigint gets one without this option.
   */
  readonly bigint?: boolean | undefined;
}

export interface SchemaOptions {
  /**
   * Called with a stored value that the schema rejects, and with the issues. Convert the value to the shape that the
   * schema expects now, and return it; the schema then validates that. The stored bytes do not change until a program
   * writes the key again.
   */
  readonly migrate?: ((old: unknown, issues: readonly StandardSchemaV1.Issue[]) => unknown) | undefined;
}

/** The options of a bucket whose values are JSON. */
export interface JsonOptions<T, In = unknown> extends NumberOptions, SchemaOptions {
  /**
   * A Standard Schema that validates what is read and written. Reads return its output type `T`, and writes also accept
   * its input type `In`.
   */
  readonly schema?: StandardSchemaV1<In, T> | undefined;
}
