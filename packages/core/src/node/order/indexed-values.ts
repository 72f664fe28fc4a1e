/**
 * Decides which values of a key with siblings are indexed. A member has index entries for every value under which a
 * query could return the item (I416).
 */
import type { Primitives } from "../../base/primitives.js";
import { valued, versionsOf, type KeyState } from "../../versions/key-state.js";
import type { IndexDefinition, IndexedValue } from "../api/ranges.js";

/**
 * The values for which a key gets index entries: each sibling, and their merge. The siblings are included because other
 * owners may have different siblings, and so a different merge. A query that finds the item through any of them reads
 * it, and thereby repairs the owners.
 */
export function indexedValues(
  primitives: Primitives,
  state: KeyState,
  definition: IndexDefinition | undefined,
): readonly IndexedValue[] {
  const merged = mergedValue(primitives, state, definition);
  return merged === undefined ? valued(state) : [...valued(state), merged];
}

/**
 * The values of a key that count when an index query checks whether the key really matches. If its siblings can be
 * merged, only the merged value counts, because that is what readers get (I1001). Otherwise each sibling's value
 * counts.
 */
export function shownValues(
  primitives: Primitives,
  state: KeyState,
  definition: IndexDefinition,
): readonly IndexedValue[] {
  const merged = mergedValue(primitives, state, definition);
  return merged === undefined ? valued(state) : [merged];
}

function mergedValue(primitives: Primitives, state: KeyState, definition?: IndexDefinition): IndexedValue | undefined {
  return valued(state).length > 1 ? definition?.mergedOf?.(primitives, versionsOf(state)) : undefined;
}
