/** Work on values that may take too long for a node's event loop, and can be done elsewhere (decision 80). */
import { InvariantError } from "./assert.js";
import { fail, type Failure, type Outcome } from "./failure.js";
import { limits } from "./limits.js";
import type { Computation, Primitives } from "./primitives.js";

/** Of work that was given up, or that found no room to wait. */
export const NOT_COMPUTED = fail(
  "overloaded",
  "this node is busy with large values; try again, or give a longer timeout",
).failure;

/** A merge compares each version with each other one. */
export function weightOfVersions(versions: readonly { readonly value: Uint8Array }[]): number {
  return versions.reduce((bytes, { value }) => bytes + value.length, 0) * Math.max(1, versions.length / 4);
}

export function isOffloaded({ offload }: Primitives, weight: number): boolean {
  return offload !== undefined && weight > limits.inlineWorkBytesMax;
}

/** Calls `done` once: at once for light work. The returned function gives the work up, and `done` gets {@link NOT_COMPUTED} in a later turn. */
export function compute<Input, Result>(
  primitives: Primitives,
  computation: Computation<Input, Result>,
  input: Input,
  done: (outcome: Outcome<Result>) => void,
): (() => void) | undefined {
  if (isOffloaded(primitives, computation.weightOf(input))) return primitives.offload?.(computation, input, done);
  done(computedHere(primitives, computation, input));
  return undefined;
}

export function computedHere<Input, Result>(
  primitives: Primitives,
  computation: Computation<Input, Result>,
  input: Input,
): Outcome<Result> {
  try {
    return computation.run(input, primitives);
  } catch (error) {
    return { ok: false, failure: failureOfThrown(primitives, computation.name, error) };
  }
}

/** A pure function has changed nothing when it throws, and would throw again. So its operation is refused (I511). */
export function failureOfThrown({ onMistake }: Primitives, name: string, error: unknown): Failure {
  if (error instanceof InvariantError) throw error;
  // A string, a list or the stack has reached its greatest size.
  if (error instanceof RangeError)
    return fail("too-large", `this value is too large or too deep for a ${name}`).failure;
  onMistake?.(name, error);
  return fail(
    "unpatchable",
    `an internal error occurred in the ${name} of this value, and nothing was changed; see the node's log for ` +
      "details",
  ).failure;
}
