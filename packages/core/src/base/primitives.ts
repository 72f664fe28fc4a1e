/** Functions that the core needs and plain ES2023 lacks. The runtime supplies them. */
import type { TextCodec } from "./bytes.js";
import type { Outcome } from "./failure.js";

export interface Primitives {
  readonly text: TextCodec;
  /** XXH64, as an unsigned 64-bit integer. */
  hash64(bytes: Uint8Array, seed?: bigint): bigint;
  /** A keyed hash of 16 bytes, which can't be computed without the key. */
  keyedHash(this: void, key: Uint8Array, bytes: Uint8Array): Uint8Array;
  /** Merges changes of a text by lines; undefined if they overlap. Without it, a node takes such changes for a conflict. */
  readonly mergeText?: ((ancestor: string, texts: readonly string[]) => string | undefined) | undefined;
  /** Runs a computation outside of the event loop, as `compute` describes. Without it, all run at once. */
  readonly offload?: Offload | undefined;
  /** Is told what the function with this name has thrown. */
  readonly onMistake?: ((name: string, error: unknown) => void) | undefined;
}

/** A pure function. Its input and its result are plain data, except for version vectors in the input. */
export interface Computation<Input, Result> {
  /** Unique. Errors use it as a noun. */
  readonly name: string;
  /** How many bytes of JSON would take as long. */
  weightOf(input: Input): number;
  run(input: Input, primitives: Primitives): Outcome<Result>;
}

/** Never calls `done` before it returns. */
export type Offload = <Input, Result>(
  computation: Computation<Input, Result>,
  input: Input,
  done: (outcome: Outcome<Result>) => void,
) => () => void;
