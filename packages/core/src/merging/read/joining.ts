/**
 * Builds the record of a merged value from the records of its versions, for the write that follows the merge. A merge
 * is not a change, so it adds no dots. In this example, `/top` has the rule `max`. Each value is followed by its
 * record: paths (`""` is the root), each with the dots of the writes that last changed it.
 *
 *     Ada      { "x": 2, "y": 1, "top": 5 }   ""  A1    /x  B1              /top  B1
 *     Bob      { "x": 1, "y": 2, "top": 7 }   ""  A1              /y  C1    /top  C1
 *     merged   { "x": 2, "y": 2, "top": 7 }   ""  A1    /x  B1    /y  C1    /top  B1, C1
 */
import type { VersionVector } from "../../versions/version-vector.js";
import { provenanceOfEqual } from "../sequences/groups.js";
import { movesOfEqual } from "../sequences/moved-ids.js";
import type { Shape } from "../values/shapes.js";
import { commonBirth } from "../record/births.js";
import { isDecision } from "../record/carried.js";
import { Cursor, entryFrom } from "../record/cursor.js";
import { coveringDeep } from "../record/forgetting.js";
import { NO_MARKS, coversAll, sameMarks, unionOf } from "../record/marks.js";
import { NO_EARLIER, boundOf, type ChangeNode, type PathEntry } from "../record/record.js";
import { ORDER } from "../record/trail.js";

interface Joined {
  readonly version: { readonly clock: VersionVector };
  readonly at: Cursor;
}

/**
 * Returns a path's node for the merged change record, if the merge takes the path's value unchanged from one side.
 *
 * A path without an entry inherits the entry of the object or list around it. In the merged record, that outer entry
 * names the writes of all sides, which would then seem to have changed this value. So if another side (in `others`) has
 * different marks in its outer entry, the path gets its own entry, with the marks that it has inherited so far.
 */
export function takenAmong(
  { value, node, above }: Cursor,
  others: readonly Cursor[],
  hasSums: boolean,
): ChangeNode | undefined {
  if (value === undefined || node?.entry !== undefined) return node;
  if (others.every((other) => sameMarks(other.above.entry.marks, above.entry.marks))) return node;
  const entry = { ...entryFrom(above), tally: hasSums ? above.entry.tally : undefined };
  return { entry, shape: node?.shape, children: node?.children };
}

/**
 * The change record's entry for a merged value that was computed from several sides' values as wholes, for example by
 * the rule `max`. `cursors` has those sides. The entry's marks cover the changes of all of them.
 */
export function joinWholes(cursors: readonly Cursor[], isAbsent: boolean): PathEntry {
  const marks = unionOf(cursors.map((at) => at.marks));
  const isExact = cursors.every(({ node }) => node?.entry?.isExact === true && node.children === undefined);
  const stamp = Math.max(...cursors.map((at) => at.stamp));
  // An entry's `removals` are the writes that may have removed paths below it. This one entry replaces all that the
  // sides had for the value and its parts, so it no longer says which write did what. For an object or a list, any of
  // the writes in `marks` may therefore have removed something. A number or a string has no paths below it, so it keeps
  // only the `removals` that the sides already have.
  const isLeaf = ({ value, isWhole }: Cursor): boolean => isWhole || (value !== undefined && typeof value !== "object");
  const own = cursors.map(({ node }) => node?.entry?.removals ?? NO_MARKS);
  const removals = !isAbsent && cursors.every(isLeaf) ? unionOf(own) : marks;
  return { marks, removals, isExact, isAbsent, stamp, earlier: commonBirth(cursors), tally: undefined };
}

/**
 * The change record's node for an object or a list that was merged field by field, or element by element. `merged` has
 * the nodes of the fields or elements that differed, by their names in the record. `shape` says how the value was
 * divided: as an object, as a set, or as a list with a certain ID field. The records of all `sides` must have their
 * child nodes for that same division (see `Cursor.shaped`).
 */
export function joinParts(
  sides: readonly Joined[],
  shape: Shape,
  merged: ReadonlyMap<string, ChangeNode | undefined>,
): ChangeNode | undefined {
  const tokens = new Set([...sides.flatMap(({ at }) => [...(at.node?.children?.keys() ?? [])]), ...merged.keys()]);
  const aboves = sides.map(({ at }) => at.forParts);
  const children = new Map<string, ChangeNode>();
  for (const token of tokens) {
    const child = merged.has(token) ? merged.get(token) : joinEqual(below(token));
    if (child !== undefined) children.set(token, shape === "[]" ? withAllRemovals(child, token, sides) : child);
  }
  const entry = joinOwn(sides.map(({ at }) => at));
  if (children.size === 0) return entry && { entry, shape: undefined, children: undefined };
  const isOpen = [...children.values()].some(({ open }) => open !== undefined);
  return isOpen ? { entry, shape, children, open: "below" } : { entry, shape, children };

  /**
   * Returns the sides for the field or element called `token`, whose value is equal in all versions, so that their
   * record entries can be merged. `token` may be only a digest of the name, so the real value is not looked up, and
   * `{}` stands in for it.
   *
   * The stand-in's type matters, because `joinEqual` takes one side's entries alone if that side has seen the
   * `Cursor.marks` of all sides. For an object, those marks also include any write that may have removed one of its
   * fields. So assuming an object can only make that test stricter, and never hides a change.
   */
  function below(token: string): Joined[] {
    const nodes = sides.map(({ at }) => at.node?.children?.get(token));
    const value = nodes.some((node) => node?.entry?.isAbsent) ? undefined : {};
    const isWhole = shape === "[]" || token === ORDER;
    return sides.map(({ version }, place) => ({
      version,
      at: new Cursor(value, nodes[place], aboves[place] as Cursor["above"], isWhole),
    }));
  }
}

/**
 * For an element of a set: makes its entry in the merged change record name the removals of that element by all sides.
 * In a set, an addition wins over concurrent removals, so the entry comes from the side that added the element.
 *
 * If that side has not seen all the removals, the entry's earlier values are dropped. They describe the element's past
 * without those removals, so a later merge could derive a wrong common ancestor from them.
 */
function withAllRemovals(element: ChangeNode, token: string, sides: readonly Joined[]): ChangeNode {
  const { entry } = element;
  const entries = sides.map(({ at }) => at.node?.children?.get(token)?.entry);
  const removals = unionOf([entry, ...entries].map((each) => each?.removals ?? NO_MARKS));
  if (entry === undefined || removals.length === 0) return element;
  const hasSeenAll = sides.some(({ version }, place) => entries[place] === entry && coversAll(version.clock, removals));
  return hasSeenAll ? element : { ...element, entry: { ...entry, removals, earlier: NO_EARLIER } };
}

/** Merges the records of a path at which all sides have the same value. */
export function joinEqual(sides: readonly Joined[]): ChangeNode | undefined {
  const cursors = sides.map(({ at }) => at);
  if (cursors.every(({ node }) => node === undefined)) return undefined;
  const knowing = sides.filter(({ version }) => cursors.every(({ marks }) => coversAll(version.clock, marks)));
  if (knowing.length > 0) return knowing.find(({ at }) => at.node !== undefined)?.at.node;
  const shape = cursors.find(({ node }) => node?.children !== undefined)?.node?.shape;
  if (shape !== undefined) {
    const shaped = sides.map(({ version, at }) => ({ version, at: at.shaped(shape) }));
    return joinParts(shaped, shape, new Map());
  }
  const isAbsent = cursors[0]?.value === undefined;
  const entry = isAbsent ? joinWholes(cursors, true) : joinOwn(cursors);
  const provenance = cursors[0]?.isWhole === true ? movesOfEqual(cursors) : provenanceOfEqual(sides);
  return { entry: entry && provenance ? { ...entry, provenance } : entry, shape, children: undefined };
}

/**
 * Merges the entries that the sides' change records have for one path, without those of the paths below it. The merged
 * entry also applies to any path below that has no entry of its own.
 */
function joinOwn(cursors: readonly Cursor[]): PathEntry | undefined {
  const entries = cursors.map(({ node }) => node?.entry);
  const [first] = entries;
  if (entries.every((entry) => entry === undefined)) return undefined;
  const isExact = entries.every((entry) => entry?.isExact === true);
  if (isExact && entries.every((entry) => sameMarks((entry as PathEntry).marks, (first as PathEntry).marks)))
    return first;
  const isShallow = entries.some((entry) => entry?.isShallow);
  const bound = boundOf(
    unionOf(cursors.map(({ entry, node }) => (isShallow && node?.entry ? coveringDeep(entry) : entry.marks))),
    unionOf(entries.map((entry) => entry?.removals ?? NO_MARKS)),
    Math.max(...cursors.map(({ entry }) => entry.stamp)),
  );
  // The merged entry is normally exact only if each side has an exact entry of its own for this path. But suppose that
  // one side has resolved a conflict by keeping an object, and another has only edited a field inside it, and so
  // inherits the object's entry from further up. The merged entry must stay exact then. Later merges recognize a
  // resolution only in an exact entry (`isDecision`), because the writes in an upper bound may have changed nothing.
  const isKept = entries.some(isDecision) && cursors.every(({ entry }) => entry.isExact);
  return { ...bound, isExact: isExact || isKept, isShallow, earlier: commonBirth(cursors) };
}
