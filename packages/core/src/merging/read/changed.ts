/** Lists what each version has changed since all of them parted. */
import type { VersionVector } from "../../versions/version-vector.js";
import type { Ancestors } from "./ancestors.js";
import type { Old } from "./earlier.js";
import { sameJson, type Json } from "../values/json.js";
import type { Same } from "./judging.js";
import { keysOf } from "./orders.js";
import { ORDER } from "../record/trail.js";
import { inSameOrder, interleaved, isKeyed } from "../values/shapes.js";
import { hasUnseenEntry, type Site } from "./merge-path.js";
import type { ChangedPath } from "../types.js";
import { placeOf } from "./walk.js";

/** By the places of the versions in the caller's list, of which there are `count`. */
export function changedPaths(root: Site, ancestors: Ancestors, count: number): ChangedPath[][] {
  const changed = Array.from({ length: count }, (): ChangedPath[] => []);
  const shared: VersionVector = root.sides.map(({ version }) => version.clock).reduce((a, b) => a.intersection(b));
  const newest = root.sides.map(({ version }) => version.clock).reduce((a, b) => a.union(b));
  const oldAt = (site: Site): Old => ancestors.between(site, shared, newest);

  const unequal = new Map<Json, Json>();

  const note = (site: Site, same: Same): void => {
    const old = oldAt(site);
    const ancestor = typeof old === "object" ? old : undefined;
    const isOther = old === "open" || (old === "other" && site.way?.isOrder !== true);
    for (const side of site.sides) {
      const { value } = side.at;
      const isChanged = ancestor === undefined ? isOther || hasUnseenEntry(side, shared) : !same(value, ancestor.value);
      if (isChanged) changed[side.index]?.push(Object.assign(placeOf(site), { value, ancestor }));
    }
  };

  const visit = (site: Site): void => {
    const { sides } = site;
    const isEqual = sides.every(({ at }) => sameJson(at.value, sides[0]?.at.value, unequal));
    if (isEqual && !sides.some((side) => hasUnseenEntry(side, shared))) return;
    const shape = sides[0]?.at.isWhole === true ? undefined : site.shapeOf(sides);
    if (shape === undefined) return note(site, sameJson);
    const levels = site.levels(shape);
    if (isKeyed(shape)) note(site.order(shape), (a, b) => inSameOrder(keysOf(a), keysOf(b)));
    const tokens = new Set(levels.flatMap(({ at }) => [...(at.node?.children?.keys() ?? [])]));
    tokens.delete(ORDER);
    for (const key of interleaved(levels.map(({ parts }) => [...(parts?.keys() ?? [])]))) {
      const child = site.below(shape, key);
      if (tokens.size > 0) tokens.delete(child.trail.token);
      // What all versions have added is new in each, even if only an entry above says so.
      if (child.sides.every(({ at }) => at.node === undefined) && isNewInAll(child)) note(child, sameJson);
      else visit(child);
    }
    // What all versions have removed has a name only if its token is one.
    for (const token of tokens) {
      const child = site.belowToken(shape, token);
      if (child.way?.key !== undefined) visit(child);
    }
  };

  const isNewInAll = (site: Site): boolean => {
    if (!site.sides.every(({ at }) => sameJson(at.value, site.sides[0]?.at.value, unequal))) return false;
    const old = oldAt(site);
    return typeof old === "object" && old.value === undefined;
  };

  if (root.sides.length > 1) visit(root);
  return changed;
}
