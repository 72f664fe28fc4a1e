/**
 * Tells which versions have really changed a path, so that the others can be left out of its merge. Clocks and marks
 * are tried first: a side is *superseded* if another has seen the write that set its value, and has a later write of
 * the path. Then the values are compared with their ancestor.
 *
 *     ancestor   { "a": 1, "b": 1 }
 *     Ada        { "a": 2, "b": 1 }   with a record
 *     Bob        { "a": 1, "b": 5 }   without a record, so his write may have changed anything
 *
 *     /b   Ada's 1 is superseded: Bob has seen the write that set it, and Ada has not seen his write. The result is 5.
 *     /a   Neither is superseded, but Bob's value equals the ancestor, so he is unchanged. The result is 2.
 */
import type { Ancestors } from "./ancestors.js";
import { yieldsTo } from "./derived-values.js";
import { isJsonList, type Json } from "../values/json.js";
import { unseenAssignment } from "../record/assignments.js";
import { birthOf, derivedSince } from "../record/births.js";
import { carriedBy, carriesAny, isDecision, isEditedCandidate, marksOfChanges } from "../record/carried.js";
import { isForgotten } from "../record/earlier-values.js";
import { coversAll, type Marks } from "../record/marks.js";
import { hasSeen, hasUnseenEntry, type Side, type MergePath } from "./merge-path.js";
import { mayBeShortened } from "../record/contents.js";

export type Same = (a: Json | undefined, b: Json | undefined) => boolean;

/** Drops each side that is superseded: another side has seen all its changes, and has a change that it has not seen. */
export function withoutSuperseded(sides: readonly Side[]): readonly Side[] {
  // Usually one side supersedes all others. So `last` remembers the most recently found superseding side, which is
  // tried first and saves a search.
  let last: Side | undefined;
  const left = sides.filter((side) => {
    const supersedes = (other: Side): boolean => hasSeen(other, side) && !hasSeen(side, other);
    if (last === undefined || !supersedes(last)) last = sides.find(supersedes);
    return last === undefined;
  });
  // No side is left if the sides supersede each other in a cycle. That can happen if their marks are only upper bounds,
  // and name writes that did not really change the path. All sides are kept then.
  return left.length === 0 ? sides : left;
}

/**
 * Drops the values of an earlier conflict that another side has already dealt with. A write that leaves a conflict open
 * stores (carries) each conflicting value again under a new dot. That looks like a concurrent change, but is none. So a
 * carried value is dropped if another side had seen the original value when it changed the path. That side has either
 * resolved the conflict, or belongs to a write that carries the same values.
 *
 * Call this only once for a path. If two writes carry the same values, one call drops one write's copies, and takes
 * care to keep the other's. A second call would not know of the dropped copies, and could drop the last copy of a
 * value.
 */
export function withoutDecided(
  sides: readonly Side[],
  changesOf = ({ at }: Side) => marksOfChanges(at),
): readonly Side[] {
  const carrying = sides.filter(({ at }) => carriesAny(at));
  if (carrying.length === 0) return sides;
  const changes = new Map(carrying.map((side) => [side, changesOf(side)]));
  // Whether this side has resolved the conflict by a write of a whole enclosing object, after seeing all conflicting
  // values. Its change record then has the resolution's entry at that object, and no entry at this path.
  const hasDecidedAbove = ({ at: { node, entry }, version }: Side): boolean =>
    node === undefined &&
    isDecision(entry) &&
    [...changes].every(
      ([side, marks]) => coversAll(version.clock, marks) && !coversAll(side.version.clock, entry.marks),
    );
  if (sides.some(hasDecidedAbove)) return sides.filter((side) => !changes.has(side));
  // The sides in `below` carry a conflicting value not at this path, but somewhere inside its object or list. They are
  // left out of the merge, as already resolved or carried by another side, only all together. If just some stayed, the
  // conflict would lose the values of the others.
  const below = carrying.filter(({ at }) => carriedBy(at.node?.entry) === undefined);
  const units = [below, ...carrying.filter((side) => !below.includes(side)).map((side) => [side])];
  const decided = new Set<Side>();
  /**
   * The sides that were dropped from the merge because another write carries the same conflicting values.
   *
   * Suppose that Ada and Bob have both read a conflict between x and y, and each has stored both values again as two
   * versions. Each of the four versions has seen both values, so any of Ada's is a reason to drop any of Bob's, and the
   * reverse. If Bob's y were dropped because of Ada's x, and Ada's y because of Bob's x, then y would be lost.
   *
   * So only one of the two writes may give way. Once one of Bob's versions is in this list, his other versions no
   * longer cause any side to be dropped.
   */
  const yielded: Side[] = [];
  for (const other of [...sides.filter((side) => !changes.has(side)), ...carrying.toReversed()]) {
    const marks = changes.get(other);
    const hasMissed = ({ version: { clock } }: Side): boolean =>
      marks === undefined ? hasUnseenEntry(other, clock) : !coversAll(clock, marks);
    if (decided.has(other) || !yielded.every(hasMissed)) continue;
    const isOvertaken = (side: Side): boolean =>
      !decided.has(side) && coversAll(other.version.clock, changes.get(side) as Marks) && hasMissed(side);
    for (const side of units.filter((unit) => unit.every(isOvertaken)).flat()) {
      decided.add(side);
      if (marks !== undefined) yielded.push(side);
    }
  }
  return sides.filter((side) => !decided.has(side));
}

/**
 * For a path that was in conflict before the latest writes: drops each side that holds one of the conflicting values,
 * if another side has seen that value, and has resolved the conflict or stored the value again.
 *
 * Unlike {@link withoutDecided}, this also handles a value that was edited while its conflict was open. For such a
 * side, it is enough that the other side has seen the value before the edit. But if the edit can be merged, as in an
 * object, a list, a text or a counter, it must not be lost. The edited side is then dropped only if the remaining sides
 * have seen the edit too.
 *
 * Each of `groups` has sides that a later step merges into one value, such as concurrent edits of the same conflicting
 * value. They are dropped together or not at all.
 */
export function withoutReplaced(sides: readonly Side[], groups: readonly (readonly Side[])[]): readonly Side[] {
  const originOf = ({ at }: Side): Marks | undefined =>
    isEditedCandidate(at.node?.entry) ? carriedBy(at.node?.entry)?.origin : undefined;
  const left = withoutDecided(sides, (side) => originOf(side) ?? marksOfChanges(side.at));
  if (left.length === sides.length) return sides;
  const hasEdits = (side: Side): boolean => {
    const { value, node } = side.at;
    if (side.totals !== undefined) return !left.every(({ totals }) => totals !== undefined);
    const isEditable = node?.children ?? node?.entry?.provenance ?? node?.entry?.tally ?? isJsonList(value);
    if (originOf(side) === undefined || isEditable === false) return false;
    return !left.some((other) => !carriesAny(other.at) && coversAll(other.version.clock, marksOfChanges(side.at)));
  };
  const kept = new Set(sides.filter((side) => left.includes(side) || hasEdits(side)));
  for (const group of groups) if (group.some((side) => kept.has(side))) for (const side of group) kept.add(side);
  return sides.filter((side) => kept.has(side));
}

/**
 * Decides whether sides have changed a path. Where their entries do not tell, it compares their values with the
 * ancestor.
 */
export class Judge {
  constructor(
    private readonly ancestors: Ancestors,
    private readonly path: MergePath,
    private readonly same: Same,
  ) {}

  /**
   * Drops each side that has not changed the path. A side is compared with every side that has a different value, and
   * its own value must equal the common ancestor of each such pair.
   *
   * One pair is not enough. Suppose that Ada has removed a field, Bob still has it, and Cy never saw it. The ancestor
   * of Ada and Cy lacks the field, so Ada looks unchanged there, and dropping her side for that reason would lose the
   * removal.
   */
  withoutUnchanged(sides: readonly Side[]): readonly Side[] {
    const left = sides.filter((side) => !this.#hasVerdictAgainstAll(side, sides, "unchanged"));
    return left.length === sides.length || left.length === 0 ? sides : this.withoutUnchanged(left);
  }

  /**
   * Whether the sides are really in conflict: each is known to have changed the path since its common ancestor with
   * every side that has a different value.
   */
  isConflict(sides: readonly Side[]): boolean {
    return sides.every((side) => this.#hasVerdictAgainstAll(side, sides, "changed"));
  }

  /**
   * Compares `side` with each other side that has a different value, using the common ancestor of that pair. Returns
   * whether every comparison gives `verdict`: that `side` has `changed` the path since the ancestor, or has left it
   * `unchanged`. False if no side has a different value.
   */
  #hasVerdictAgainstAll(side: Side, sides: readonly Side[], verdict: "changed" | "unchanged"): boolean {
    let isFound = false;
    for (const other of sides) {
      if (other === side || this.same(side.at.value, other.at.value)) continue;
      if (this.#verdict(side, other) !== verdict) return false;
      isFound = true;
    }
    return isFound;
  }

  /** Whether `side` has changed the path since its common ancestor with `other`. Undefined if that is not known. */
  #verdict(side: Side, other: Side): "changed" | "unchanged" | undefined {
    if (yieldsTo(side, other)) return "unchanged";
    if (hasUnseenEntry(side, other.version.clock) || yieldsTo(other, side)) return "changed";
    // A put that overwrites a counter counts as a change even if it writes the number that the counter already had. Its
    // writer means "set it to this number", so concurrent increments must not simply win.
    if (this.path.trail.rules.rule === "sum" && unseenAssignment(side.at.tally, other.version.clock)) return "changed";
    // A writer that finds no document may start from a default document that the application supplies (`initial`).
    // Neither side has marks here, so no write has changed this path, and `other` has it only from such a default. So
    // `side` lacks the path without having removed it.
    if (side.at.value === undefined && side.at.marks.length + other.at.marks.length === 0) return "unchanged";
    // Each side has seen all changes of the other, and yet their values differ. They must come from earlier merges
    // under different merge rules, so it is not known which side has changed.
    if (hasSeen(side, other) && hasSeen(other, side)) return undefined;
    if (lacksDerived(side, other)) return "unchanged";
    if (lacksDerived(other, side)) return "changed";
    const old = this.ancestors.between(this.path, side.version.clock, other.version.clock);
    if (typeof old === "object") return this.same(side.at.value, old.value) ? "unchanged" : "changed";
    if (old === undefined && hasNeverHad(this.path, side, other)) return "unchanged";
    if (old === undefined && (isInUnseenCreation(this.path, side, other) || hasRemoved(side, other))) return "changed";
    // The ancestor's value is not known here, but two cases still show that `side` has changed the path. Either the
    // path was in conflict in the ancestor (`old` is "open"), or the ancestor's digest matches no version's present
    // value ("other").
    //
    // The second case proves nothing for the order of a list. Its value is the list of IDs, whose digest also differs
    // if an element was only added, and nothing was moved. The result is then undefined, for "not known".
    return old === "open" || (old === "other" && this.path.way?.isOrder !== true) ? "changed" : undefined;
  }
}

/**
 * Whether `other` has a default or a migrated field at this path, which its client's schema has computed, and `side`
 * simply never had it. The writer of `side` may have used an older schema. So a missing path counts as removed only if
 * the record of `side` shows the removal (I1190).
 */
function lacksDerived(side: Side, other: Side): boolean {
  const isDerived = other.at.value !== undefined && derivedSince(other.at.entry) !== undefined;
  return isDerived && side.at.value === undefined && !hasUnseenEntry(side, other.version.clock);
}

/**
 * Whether `side` lacks the path because it has never seen the write that created it in `other`. It then cannot have
 * removed the path (I626).
 */
function hasNeverHad(path: MergePath, side: Side, other: Side): boolean {
  const { clock } = side.version;
  if (side.at.value !== undefined) return false;
  // A member that came with a new object is no member of that object's predecessor, which `side` may have removed.
  const isOfNewObject =
    path.way?.shape === "{}" && other.at.node === undefined && isInUnseenCreation(path, other, side);
  const birth = isOfNewObject ? other.at.entry.marks : birthOf(other.at.entry);
  return birth !== undefined && !birth.some((dot) => clock.covers(dot)) && !mayBeShortened(clock);
}

/**
 * Whether `side` has its value from a write that `other` has not seen, and that has created an enclosing object or
 * list. The creation of the whole document does not count: the document that was deleted before may have had the same
 * value here.
 */
function isInUnseenCreation(path: MergePath, { at: { value, entry }, index }: Side, other: Side): boolean {
  let root = path;
  while (root.way !== undefined) root = root.way.parent;
  if (root.sides.some((side) => side.index === index && side.at.entry === entry)) return false;
  const isCreation = entry.isExact && entry.earlier[0]?.kept.kind === "absent";
  return value !== undefined && isCreation && !coversAll(other.version.clock, entry.marks);
}

/** Whether `side` lacks the path, although it has seen a value there that `other` has replaced or still has. */
function hasRemoved({ at, version: { clock } }: Side, other: Side): boolean {
  const { value, node, entry } = other.at;
  if (at.value !== undefined || value === undefined) return false;
  const seen = node?.entry?.earlier.find(({ since }) => coversAll(clock, since));
  return seen === undefined ? entry.isExact && coversAll(clock, entry.marks) : isForgotten(seen.kept);
}
