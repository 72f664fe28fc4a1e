/** Functions that the core needs and plain JavaScript lacks. The runtime supplies them. */
import type { TextCodec } from "./bytes.js";
import type { Issue, Outcome } from "./failure.js";

/** A part of a value that its bucket does not allow. */
export interface Violation extends Issue {
  /** The same for the same violation in two values, even if its element has moved. Without it, no edit may keep it. */
  readonly kind?: string;
  /** How far a number or a size is beyond its bound. */
  readonly excess?: number;
  /**
   * A value that matches no alternative of a union has the violations of the closest one. A `summary` counts those, and
   * is reported only if nothing else is. An `alternative` is a violation of another one, which an edit may keep too.
   */
  readonly role?: "summary" | "alternative";
}

/** Schemas and values are JSON text. */
export interface SchemaValidator {
  /**
   * Why the schema cannot be set, or undefined if it can. With `isStored`, it comes from a backup or a linked site, and
   * passes if any release has accepted it.
   */
  problemOf(schema: string, isStored?: boolean): string | undefined;
  /** A keyword of the schema that members of release 0.7 cannot read, if it has one. */
  unknownToRelease07(schema: string): string | undefined;
  violationsOf(schema: string, json: string): readonly Violation[];
}

export interface Primitives {
  readonly text: TextCodec;
  /** XXH64, as an unsigned 64-bit integer. */
  hash64(bytes: Uint8Array, seed?: bigint): bigint;
  /** A keyed hash of 16 bytes, which can't be computed without the key. */
  keyedHash(this: void, key: Uint8Array, bytes: Uint8Array): Uint8Array;
  /**
   * A three-way merge of texts by lines, which returns undefined if the changes overlap. If this function is missing, a
   * node treats all concurrent changes of a text as a conflict.
   */
  readonly mergeText?: ((ancestor: string, texts: readonly string[]) => string | undefined) | undefined;
  /**
   * Runs a heavy computation outside of the event loop (see `compute` in computation.ts). If this function is missing,
   * all computations run synchronously.
   */
  readonly offload?: Offload | undefined;
  /** Whether the node has memory for a client's request of so many bytes. Without it, the node always has. */
  readonly admits?: ((bytes: number) => boolean) | undefined;
  /** Without it, each reader of a state merges that state itself. */
  readonly keptMerges?: MergeCache | undefined;
  /** Without it, no bucket can get a schema. */
  readonly schemas?: SchemaValidator | undefined;
  /**
   * Called when a piece of work on a value, such as a patch or a merge, has thrown an unexpected error, so that the
   * error can be logged. `name` says which kind of work it was.
   */
  readonly onMistake?: ((name: string, error: unknown) => void) | undefined;
}

/**
 * A pure function that may be run in a worker process, such as a patch or a merge. So its input and its result must be
 * plain data, except that the input may contain version vectors.
 */
export interface Computation<Input, Result> {
  /** A unique name for the computation. Error messages use it as a noun, as in "too large for a merge". */
  readonly name: string;
  /**
   * Estimates how expensive `run` is for this input, as the number of bytes of JSON that would take as long to process.
   * With `primitives`, the estimate may look into the values, and can then be lower.
   */
  weightOf(input: Input, primitives?: Primitives): number;
  run(input: Input, primitives: Primitives): Outcome<Result>;
}

/** All that a merge depends on, as plain data: the versions, and further fields such as the rules. */
export interface MergeInput {
  readonly versions: readonly { readonly value: Uint8Array }[];
}

/** The results of earlier merges (kept-merges.ts). */
export interface MergeCache {
  /** Whether the results of this computation are kept. */
  covers(computation: Computation<never, unknown>): boolean;
  /**
   * Calls `merge`, or returns a copy of what it has returned for an equal name and input. `merge` must depend on nothing
   * but its input, and return plain data.
   */
  merged<Input extends MergeInput, Result>(name: string, input: Input, merge: (input: Input) => Result): Result;
}

/**
 * Runs a computation outside of the event loop, and returns a function that cancels it. It never calls `done` before it
 * returns.
 */
export type Offload = <Input, Result>(
  computation: Computation<Input, Result>,
  input: Input,
  done: (outcome: Outcome<Result>) => void,
) => () => void;
