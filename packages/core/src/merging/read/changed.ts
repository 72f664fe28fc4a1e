/**
 * Lists what each version has changed since the common ancestor of all versions.
 *
 *     ancestor   { "qty": 1, "note": "a" }
 *     Ada        { "qty": 2, "note": "b" }   /qty from 1 to 2, and /note from "a" to "b"
 *     Bob        { "qty": 3, "note": "a" }   /qty from 1 to 3
 */
import type { VersionVector } from "../../versions/version-vector.js";
import type { Ancestors } from "./ancestors.js";
import type { Old } from "./earlier.js";
import { sameJson, type Json } from "../values/json.js";
import type { Same } from "./judging.js";
import { keysOf } from "./orders.js";
import { ORDER } from "../record/trail.js";
import { inSameOrder, interleaved, isKeyed } from "../values/shapes.js";
import { hasUnseenEntry, type MergePath } from "./merge-path.js";
import type { ChangedPath } from "../types.js";
import { placeOf } from "./walk.js";

/**
 * Returns, for each version, the paths that it has changed since the common ancestor. The result has `count` lists, in
 * the order in which the caller passed the versions to the merge.
 */
export function changedPaths(root: MergePath, ancestors: Ancestors, count: number): ChangedPath[][] {
  const changed = Array.from({ length: count }, (): ChangedPath[] => []);
  const shared: VersionVector = root.sides.map(({ version }) => version.clock).reduce((a, b) => a.intersection(b));
  const newest = root.sides.map(({ version }) => version.clock).reduce((a, b) => a.union(b));
  const oldAt = (path: MergePath): Old => ancestors.between(path, shared, newest);

  const unequal = new Map<Json, Json>();

  const note = (path: MergePath, same: Same): void => {
    const old = oldAt(path);
    const ancestor = typeof old === "object" ? old : undefined;
    const isOther = old === "open" || (old === "other" && path.way?.isOrder !== true);
    for (const side of path.sides) {
      const { value } = side.at;
      const isChanged = ancestor === undefined ? isOther || hasUnseenEntry(side, shared) : !same(value, ancestor.value);
      if (isChanged) changed[side.index]?.push(Object.assign(placeOf(path), { value, ancestor }));
    }
  };

  const visit = (path: MergePath): void => {
    const { sides } = path;
    const isEqual = sides.every(({ at }) => sameJson(at.value, sides[0]?.at.value, unequal));
    if (isEqual && !sides.some((side) => hasUnseenEntry(side, shared))) return;
    const shape = sides[0]?.at.isWhole === true ? undefined : path.shapeOf(sides);
    if (shape === undefined) return note(path, sameJson);
    const levels = path.levels(shape);
    if (isKeyed(shape)) note(path.order(shape), (a, b) => inSameOrder(keysOf(a), keysOf(b)));
    const tokens = new Set(levels.flatMap(({ at }) => [...(at.node?.children?.keys() ?? [])]));
    tokens.delete(ORDER);
    for (const key of interleaved(levels.map(({ parts }) => [...(parts?.keys() ?? [])]))) {
      const child = path.below(shape, key);
      if (tokens.size > 0) tokens.delete(child.trail.token);
      // If all versions have added the same field or element, report it among the changed paths of each. Here no change
      // record has an entry for it, for example because the writers stored no records. So only a comparison with the
      // common ancestor shows that it is new.
      if (child.sides.every(({ at }) => at.node === undefined) && isNewInAll(child)) note(child, sameJson);
      else visit(child);
    }
    // The remaining tokens (the names of children in the records) belong to parts that all versions have removed. Such
    // a part can be listed only if its token is a readable name, and not a digest.
    for (const token of tokens) {
      const child = path.belowToken(shape, token);
      if (child.way?.key !== undefined) visit(child);
    }
  };

  const isNewInAll = (path: MergePath): boolean => {
    if (!path.sides.every(({ at }) => sameJson(at.value, path.sides[0]?.at.value, unequal))) return false;
    const old = oldAt(path);
    return typeof old === "object" && old.value === undefined;
  };

  if (root.sides.length > 1) visit(root);
  return changed;
}
