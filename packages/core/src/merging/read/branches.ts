/**
 * Merges concurrent edits of one conflicting value (a candidate) while its conflict stays open (I906). This is for
 * candidates that are objects, sets or lists with ids. The edited copies of a candidate are called its *branches*.
 * Concurrent edits of a value that another writer has removed are merged in the same way (I1473).
 *
 *     conflict between   "none" and { "city": "Rome" }
 *     Ada adds zip       "none" and { "city": "Rome", "zip": 1 }
 *     Bob adds floor     "none" and { "city": "Rome", "floor": 2 }
 *     merged             "none" and { "city": "Rome", "zip": 1, "floor": 2 }
 */
import { carriedBy, isEditedCandidate } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { coversAll, sameMarks, type Marks } from "../record/marks.js";
import { boundOf } from "../record/record.js";
import { isJsonList, isJsonObject } from "../values/json.js";
import { isCarrier, MergePath, type Side } from "./merge-path.js";
import type { Recreations } from "./recreations.js";

/**
 * For a path with an open conflict: groups the sides by the conflicting value from which they descend, so that
 * concurrent edits of one such value can be merged. It returns only groups of at least two sides, of which one has
 * edited the value while the conflict was open.
 */
export function branchesAmong(path: MergePath, sides: readonly Side[], recreations: Recreations): Side[][] {
  const groups: { readonly origin: Marks; readonly sides: Side[] }[] = [];
  for (const side of sides.toSorted((a, b) => a.at.stamp - b.at.stamp)) {
    const { node } = side.at;
    const origin = node?.children && isEditedCandidate(node.entry) ? carriedBy(node.entry)?.origin : undefined;
    if (origin && !groups.some((group) => sameMarks(group.origin, origin))) groups.push({ origin, sides: [] });
  }
  for (const side of groups.length === 0 ? [] : sides) {
    const carried = carriedBy(side.at.node?.entry);
    // A writer that has seen the conflicting value may have removed it, and created another one in its place.
    if (carried === undefined && recreations.isCreatedUnseen(path, side, sides.filter(isCarrier))) continue;
    const group = groups.findLast(({ origin }) =>
      carried ? sameMarks(origin, carried.origin) : coversAll(side.version.clock, origin),
    );
    if (group && path.shapeOf([...group.sides, side]) !== undefined) group.sides.push(side);
  }
  return groups.map((group) => group.sides).filter(({ length }) => length > 1);
}

/**
 * For a conflict in which some side has removed the value or changed its type: finds the groups of other sides that can
 * still be merged with each other part by part. There is at most one group of objects and one of lists, each with at
 * least two sides.
 */
export function alikeAmong(path: MergePath, sides: readonly Side[]): Side[][] {
  if (sides.length < 3 || sides[0]?.at.isWhole === true) return [];
  return [isJsonObject, isJsonList].flatMap((isOfType) => {
    const group = sides.filter(({ at }) => isOfType(at.value));
    const isOfOneShape = group.every((side) => side.group === undefined) && path.shapeOf(group) !== undefined;
    const mayMerge = isOfOneShape && !haveRivals(path.sides.filter(({ at }) => isOfType(at.value)));
    return mayMerge && group.length > 1 && group.length < sides.length ? [group] : [];
  });
}

/**
 * Whether two of these sides are different values of one open conflict, which a later write has stored again. That
 * write had read both values, so the clock of each side covers the changes of the other. If the two were merged member
 * by member, each would wrongly seem to have seen and overwritten the other's changes.
 */
function haveRivals(sides: readonly Side[]): boolean {
  const carriers = sides.flatMap(({ at, version: { clock } }) => {
    const origin = carriedBy(at.node?.entry)?.origin;
    return origin === undefined ? [] : { origin, clock };
  });
  return carriers.some((a) =>
    carriers.some(
      (b) => !sameMarks(a.origin, b.origin) && coversAll(a.clock, b.origin) && coversAll(b.clock, a.origin),
    ),
  );
}

/**
 * Prepares the sides in `group` for a merge with each other. They descend from one conflicting value, such as an
 * object, that several writers have edited concurrently without resolving the conflict.
 *
 * Each of those writes has stored the value again, and has put its own dot into the value's entry. So each writer would
 * seem to have replaced the whole object, and their edits of different fields could not be combined. This replaces that
 * dot by the write that first set the value, so that only the edits inside the value count as changes.
 */
export function withoutCarrying(path: MergePath, group: readonly Side[]): { path: MergePath; sides: Side[] } {
  const all = path.sides.map((side) => {
    const { value, node, above, stamp } = side.at;
    const origin = group.includes(side) ? carriedBy(node?.entry)?.origin : undefined;
    if (origin === undefined) return side;
    const entry = boundOf(origin, origin, stamp);
    return { ...side, at: new Cursor(value, { entry, shape: node?.shape, children: node?.children }, above) };
  });
  return {
    path: new MergePath(path.trail, all, path.way),
    sides: group.map((side) => all[path.sides.indexOf(side)] as Side),
  };
}
