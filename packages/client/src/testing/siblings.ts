/** Creates siblings from values, with the dots and clocks that a cluster would give them. */
import type { Sibling } from "../results/read-result.js";

const WRITTEN_MS = Date.UTC(2026, 0, 1);
/** The newest sibling is neither first nor last in the order of dots, so that a test notices a resolver that confuses the two orders. */
const AGES_MS = [2, 3, 1, 5, 4];

/** One of several concurrent versions: each has its own writer and time, and none knows of the others. */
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

/** Siblings for the tests of your own resolver, in the order of their dots. */
export function siblingsOf<T>(...values: readonly T[]): Sibling<T>[] {
  return values.map((value, place) => siblingOf(value, place));
}
