/** Finds the versions that a writer had read, from its context. */
import { compareDots } from "../actor.js";
import { versionsOf, type KeyState } from "../key-state.js";
import type { Sibling } from "../sibling.js";
import { VersionVector } from "../version-vector.js";

/**
 * Reconstructs the versions, including tombstones, that a read returned, from the vector `seen` of its context. They
 * are searched in `states`, which are current or earlier states of the key, and which are iterated only until the
 * result is certain. Returns undefined if the states lack one of these versions.
 */
export function seenVersions(seen: VersionVector, states: Iterable<KeyState>): readonly Sibling[] | undefined {
  const found: Sibling[] = [];
  let explained = VersionVector.EMPTY;
  for (const state of states) {
    const covered = state.siblings.filter(({ dot }) => seen.covers(dot));
    if (covered.length === state.siblings.length && state.vector.equals(seen)) return versionsOf(state);
    for (const version of covered) {
      if (explained.covers(version.dot)) continue;
      found.push(version);
      explained = explained.union(version.clock);
    }
    if (!explained.equals(seen)) continue;
    const standing = found.filter((each) => !found.some((other) => other !== each && other.clock.covers(each.dot)));
    return versionsOf({ siblings: standing.sort((a, b) => compareDots(a.dot, b.dot)), vector: seen });
  }
  return undefined;
}
