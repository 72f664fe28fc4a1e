/** The values under whose index keys an item is found. A member has entries for all at which a query can show the item (I416). */
import type { Hashing } from "../../merging/types.js";
import { valued, versionsOf, type KeyState } from "../../versions/key-state.js";
import type { IndexDefinition, IndexedValue } from "../api/ranges.js";

/** For the entries. The siblings count beside their merge: owners may have different ones, and a query that reads the item repairs that. */
export function indexedValues(
  hashing: Hashing,
  state: KeyState,
  definition: IndexDefinition | undefined,
): readonly IndexedValue[] {
  const merged = mergedValue(hashing, state, definition);
  return merged === undefined ? valued(state) : [...valued(state), merged];
}

/** For a query's check. An item stands only where the value belongs that its readers get (I1001). */
export function shownValues(hashing: Hashing, state: KeyState, definition: IndexDefinition): readonly IndexedValue[] {
  const merged = mergedValue(hashing, state, definition);
  return merged === undefined ? valued(state) : [merged];
}

function mergedValue(hashing: Hashing, state: KeyState, definition?: IndexDefinition): IndexedValue | undefined {
  return valued(state).length > 1 ? definition?.mergedOf?.(hashing, versionsOf(state)) : undefined;
}
