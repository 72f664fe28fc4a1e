/** Creates siblings from values, with the dots and clocks that a cluster would give them. */
import type { Sibling } from "../base/results/read-result.js";

const WRITTEN_MS = Date.UTC(2026, 0, 1);
/**
 * The milliseconds that are added to `WRITTEN_MS` for the timestamp of each test sibling, by its index. They are out of
 * order, so that of three siblings the newest is neither the first nor the last by dot. A test then notices a resolver
 * that confuses the order of dots with that of time.
 */
const AGES_MS = [2, 3, 1, 5, 4];

/**
 * Creates the sibling at index `place` of a set of concurrent versions. Each index has its own actor and timestamp, and
 * its vector clock covers none of the other siblings.
 */
export function siblingOf<T>(value: T, place: number): Sibling<T> {
  const actor = `0000000000${place.toString(16).padStart(2, "0")}`;
  return {
    value,
    dot: `${actor}:1`,
    timestamp: WRITTEN_MS + (AGES_MS[place % AGES_MS.length] as number) + 10 * Math.floor(place / AGES_MS.length),
    contentType: "application/json",
    clock: { [actor]: 1 },
    origin: { node: `n${(place % 3) + 1}`, fallback: false, context: false },
  };
}

/** Turns values into siblings, for testing your own resolver. They are sorted by dot, as a resolver gets them. */
export function siblingsOf<T>(...values: readonly T[]): Sibling<T>[] {
  return values.map((value, place) => siblingOf(value, place));
}
