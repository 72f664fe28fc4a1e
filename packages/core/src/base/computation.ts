/** Work on values that may take too long for a node's event loop, and can be done elsewhere (decision 80). */
import { InvariantError } from "./assert.js";
import { fail, type Failure, type Outcome } from "./failure.js";
import { limits } from "./limits.js";
import type { Computation, MergeInput, Primitives } from "./primitives.js";

/** The failure of a computation that was cancelled, or that did not fit into the queue for the worker processes. */
export const NOT_COMPUTED = fail(
  "overloaded",
  "this node is busy with large values; try again, or give a longer timeout",
).failure;

/**
 * Estimates the cost of merging these versions, in bytes. A merge compares each version with each other one, so with
 * more than four versions their total size counts several times.
 */
export function weightOfVersions(versions: readonly { readonly value: Uint8Array }[]): number {
  return versions.reduce((bytes, { value }) => bytes + value.length, 0) * Math.max(1, versions.length / 4);
}

export function isOffloaded({ offload }: Primitives, weight: number): boolean {
  return offload !== undefined && weight > limits.inlineWorkBytesMax;
}

/**
 * Runs a computation, and calls `done` once with its outcome. Light work runs synchronously, and the result is
 * undefined. Heavy work is passed to a worker process if there is one, and the result is a function that cancels it.
 * After a cancellation, `done` gets {@link NOT_COMPUTED} in a later turn of the event loop.
 */
export function compute<Input, Result>(
  primitives: Primitives,
  computation: Computation<Input, Result>,
  input: Input,
  done: (outcome: Outcome<Result>) => void,
): (() => void) | undefined {
  if (isOffloaded(primitives, computation.weightOf(input, primitives)))
    return primitives.offload?.(computation, input, done);
  done(computedHere(primitives, computation, input));
  return undefined;
}

export function computedHere<Input, Result>(
  primitives: Primitives,
  computation: Computation<Input, Result>,
  input: Input,
): Outcome<Result> {
  try {
    const { keptMerges } = primitives;
    if (keptMerges?.covers(computation) !== true) return computation.run(input, primitives);
    return keptMerges.merged(computation.name, input as Input & MergeInput, () => computation.run(input, primitives));
  } catch (error) {
    return { ok: false, failure: failureOfThrown(primitives, computation.name, error) };
  }
}

/** Runs a merge on this thread, unless its result is kept. See `MergeCache.merged`. */
export function mergedOnce<Input extends MergeInput, Result>(
  { keptMerges }: Pick<Primitives, "keptMerges">,
  name: string,
  input: Input,
  merge: (input: Input) => Result,
): Result {
  return keptMerges === undefined ? merge(input) : keptMerges.merged(name, input, merge);
}

/**
 * Turns an exception from a computation into a failure for the client. Computations are pure, so one that throws has
 * changed nothing, and would throw again on a retry. Its operation is therefore refused (I511). A failed assertion is
 * rethrown.
 */
export function failureOfThrown({ onMistake }: Primitives, name: string, error: unknown): Failure {
  if (error instanceof InvariantError) throw error;
  // A `RangeError` means that a string, an array or the call stack has reached its maximum size.
  if (error instanceof RangeError)
    return fail("too-large", `this value is too large or too deep for a ${name}`).failure;
  onMistake?.(name, error);
  return fail(
    "unpatchable",
    `an internal error occurred in the ${name} of this value, and nothing was changed; see the node's log for ` +
      "details",
  ).failure;
}
