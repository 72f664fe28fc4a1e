/** Describes one write through a schema: its values, and the functions with which it tries out what to store. */

/**
 * The steps that a value goes through in a bucket with a schema. A write uses them to try out a value before storing
 * it. `check` runs the schema and returns its output, and `encode` converts a value to bytes. Each function throws if
 * it rejects the value.
 */
export interface Form {
  readonly check: (input: unknown) => unknown;
  readonly encode: (stored: unknown) => Uint8Array;
  /**
   * Returns what a later read would return if the value `stored` were written: it encodes, decodes and validates it.
   */
  readonly reread: (stored: unknown) => unknown;
  readonly decode: (bytes: Uint8Array) => unknown;
  /** Whether the program has agreed, with the option `bigint`, that a bigint may be read back as an equal number. */
  readonly mixesIntegers: boolean;
}

export interface Checked {
  /** The value that the program wrote. */
  readonly next: unknown;
  /**
   * The input for the schema. It is `next`, the program's value, except that each part which the program has not
   * changed since its read is as it was stored, before the schema converted it.
   */
  readonly input: unknown;
  readonly output: unknown;
  /**
   * The stored fields that the schema drops from its output, by the object of `input` that they belong to. The write
   * must keep them in each object that the program has changed: the program has never seen them, and another program
   * may need them. Each field name maps to the field's values in the stored versions.
   */
  readonly hidden?: ReadonlyMap<unknown, ReadonlyMap<string, readonly unknown[]>> | undefined;
  /**
   * Set if the program has written only some paths, as a patch does: nested objects that have `true` at those paths.
   * All other parts of `input` are stored as they are.
   */
  readonly written?: unknown;
}
