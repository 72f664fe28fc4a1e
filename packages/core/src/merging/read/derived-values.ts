/**
 * Merges the values that clients' schemas have derived: defaults and migrated fields. A default such as a random code
 * differs between two writers, although neither has changed it. That is no conflict: the default that was stored first
 * wins, because its writer may have used it since.
 *
 *     stored   { "title": "milk" }
 *     Ada      { "title": "tea",  "code": "x7" }                at 10:00
 *     Bob      { "title": "milk", "code": "k2", "done": true }  at 10:01
 *     merged   { "title": "tea",  "code": "x7", "done": true }
 */
import { compareDots } from "../../versions/actor.js";
import { isDerivation, isOnlyDerived } from "../record/derivations.js";
import { coversAll } from "../record/marks.js";
import { isKeyed, type Shape } from "../values/shapes.js";
import { hasSeen, hasUnseenEntry, type MergePath, type Side } from "./merge-path.js";

/**
 * Whether `side` loses against `other` without a conflict, because its value is only a default or a migrated field that
 * a schema has derived. It loses if `other` has really changed the path, or has stored its own derived value earlier.
 */
export function yieldsTo(side: Side, other: Side): boolean {
  if (!isOnlyDerived(side.at, other.version.clock) || hasSeen(other, side)) return false;
  if (isOnlyDerived(other.at, side.version.clock))
    return (other.at.stamp - side.at.stamp || compareDots(other.version.dot, side.version.dot)) < 0;
  // The value of `side` is only a schema's default or migrated field. So `other` wins if its writer has really changed
  // the path. `other` also wins if its value is derived too, but from newer data, which `side` has not seen.
  return hasUnseenEntry(other, side.version.clock) || isOnlyDerived(other.at, other.version.clock);
}

/**
 * Whether the schemas of concurrent writers have given the elements of a list different ids. Such lists must be compared as wholes,
 * or the merge would show each element once under each id.
 */
export function haveOtherIds(path: MergePath, sides: readonly Side[], shape: Shape): boolean {
  const deriving = isKeyed(shape) ? sides.filter(({ at }) => isDerivation(at.node?.entry)) : [];
  const hasOwnIds = (side: Side, other: Side): boolean => {
    if (coversAll(other.version.clock, side.at.entry.marks)) return false;
    const here = path.sides.indexOf(side);
    const there = path.sides.indexOf(other);
    const levels = path.levels(shape);
    return [...(levels[here]?.parts?.keys() ?? [])].some((key) => {
      if (levels[there]?.parts?.has(key) === true) return false;
      // `side` and `other` are two versions of a list whose elements had no IDs, until each client's schema added its
      // own as defaults. The ID `key` occurs only in the list of `side`. Check that no writer has inserted its element
      // there, and that none has removed it from `other`. If so, `other` has the same element under a different ID, and
      // the two lists cannot be merged by their IDs.
      const elements = path.below(shape, key).sides;
      return isDerivation(elements[here]?.at.entry) && elements[there]?.at.node === undefined;
    });
  };
  return deriving.some((side) => deriving.some((other) => hasOwnIds(side, other)));
}
