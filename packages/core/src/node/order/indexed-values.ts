/** The values under whose index keys an item is found. Members' entries and a query's check must agree on them (I416). */
import type { Hashing } from "../../merging/types.js";
import { valued, versionsOf, type KeyState } from "../../versions/key-state.js";
import type { IndexDefinition } from "../api/ranges.js";

/** The siblings count beside their merge: owners may have different ones, and a query that reads the item repairs that. */
export function indexedValues(
  hashing: Hashing,
  state: KeyState,
  definition: IndexDefinition | undefined,
): Uint8Array[] {
  const values = valued(state).map(({ value }) => value);
  const merged = values.length > 1 ? definition?.mergedOf?.(hashing, versionsOf(state)) : undefined;
  return merged === undefined ? values : [...values, merged];
}
