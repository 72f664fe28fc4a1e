/**
 * Finds a plain put that was meant to replace a document. Without a context, such a put replaces nothing, and becomes a
 * sibling. A merge by fields would then add back all that its writer has left out:
 *
 *     document   { "name": "Ada", "role": "admin" }
 *     put        { "name": "Bob" }
 *     by fields  { "name": "Bob", "role": "admin" }   which nobody has written
 *
 * So the two objects conflict as wholes instead (I1686). The node marks such a put when it stores it
 * (write/replacing.ts), so the siblings that earlier releases have stored merge as they did.
 */
import { unseenAssignment } from "../record/assignments.js";
import type { Shape } from "../values/shapes.js";
import type { MergePath, Side } from "./merge-path.js";

/** Whether such a put lacks a field or an element that an earlier write has stored here. */
export function hasReplacement(path: MergePath, sides: readonly Side[], shape: Shape): boolean {
  const partsOf = (side: Side) => path.levels(shape)[path.sides.indexOf(side)]?.parts;
  return sides.some((put) => {
    const { tally, stamp } = put.at.entry;
    if (tally?.assigned?.kind !== "replacement") return false;
    return sides.some(
      (other) =>
        unseenAssignment(tally, other.version.clock) !== undefined &&
        other.at.entry.stamp < stamp &&
        [...(partsOf(other)?.keys() ?? [])].some((key) => partsOf(put)?.has(key) === false),
    );
  });
}
