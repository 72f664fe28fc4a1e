/**
 * Packs versions of a key that never coexisted, such as overwritten ones, into one state, so that they can be sent and
 * shown like siblings.
 */
import type { KeyState } from "../key-state.js";
import { compareSiblings, type Sibling } from "../sibling.js";
import { VersionVector } from "../version-vector.js";

/**
 * A state that has each of the given past versions once, for sending and showing them. It must never be stored as the
 * key's state, because that would bring replaced versions back.
 */
export function stateOfPast(versions: readonly Sibling[]): KeyState {
  const siblings = [...versions].sort(compareSiblings).filter((version, at, all) => {
    const before = all[at - 1];
    return before === undefined || compareSiblings(before, version) !== 0;
  });
  const vector = siblings.reduce((seen, { clock }) => seen.union(clock), VersionVector.EMPTY);
  return { siblings, vector };
}
