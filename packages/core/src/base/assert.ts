/**
 * Assertions, which are active in production: what must hold before and after a step, and what must never happen
 * (decision 35). design/assertions.md lists those of the riskiest code, each with the invariant that it watches.
 */

/** An assertion failed. This is always a bug in Kvorum: invalid input is refused before it can reach an assertion. */
export class InvariantError extends Error {
  override readonly name = "InvariantError";
}

type End = (error: InvariantError) => void;

const ends = new Set<End>();

/**
 * Registers `end` to be called as soon as any assertion fails, until the returned function is called. A process that
 * runs a node uses this to exit. An exception alone could be caught, and the node would then go on acknowledging
 * writes.
 */
export function onBrokenInvariant(end: End): () => void {
  ends.add(end);
  return () => void ends.delete(end);
}

/** `invariant` says what must be true. It is the message of the error. */
export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) broken(invariant);
}

/** Makes an incomplete `switch` over a union a compile error. */
export function unreachable(value: never): never {
  broken(`unreachable: ${JSON.stringify(value)}`);
}

export function broken(invariant: string): never {
  const error = new InvariantError(invariant);
  for (const end of ends) end(error);
  throw error;
}
