/**
 * A purge writes its tombstone even if the key has never had a value, as for a prefix (decision 112). Such a tombstone
 * is *void*: it is no change for a watch or a subscription (I2753).
 */
import type { CausalContext } from "./context.js";
import type { KeyState } from "./key-state.js";
import { purgeScopeOf } from "./operation.js";
import { VersionVector } from "./version-vector.js";

/** The content type of a void tombstone. A version vector cannot tell, because it forgets departed members. */
const VOID = "void";

/** Whether the state is empty, or has seen nothing but void tombstones. */
export function isVoid({ siblings, vector }: KeyState): boolean {
  return (
    siblings.every((each) => each.deleted && each.contentType === VOID && purgeScopeOf(each.operation) !== undefined) &&
    // Under last-write-wins, a tombstone also removes concurrent values, of which only the vector then knows.
    siblings.reduce((seen, { clock }) => seen.union(clock), VersionVector.EMPTY).dominates(vector)
  );
}

/** The content type for a purge's tombstone. `states` are all that its coordinator knows of the key. */
export function contentTypeOfPurge(states: readonly KeyState[], context: CausalContext): string {
  const known = states.reduce((seen, { vector }) => seen.union(vector), VersionVector.EMPTY);
  return states.every(isVoid) && known.dominates(context.vector) ? VOID : "";
}
