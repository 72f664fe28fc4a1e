/**
 * Tells which versions have really changed a path, so that the others can be left out of its merge. Clocks and marks
 * are tried first, and then the values are compared with their ancestor.
 *
 *     ancestor   { "a": 1, "b": 1 }
 *     Ada        { "a": 2, "b": 1 }   with a record
 *     Bob        { "a": 1, "b": 5 }   without a record, so he may have changed anything
 *
 *     /b   Ada is superseded: Bob has seen the last write of her value, and she has not seen his. The result is 5.
 *     /a   Neither is superseded, but Bob's value equals the ancestor, so he is unchanged. The result is 2.
 */
import type { Ancestors } from "./ancestors.js";
import { yieldsTo } from "./derived-values.js";
import { isJsonList, type Json } from "../values/json.js";
import { unseenAssignment } from "../record/assignments.js";
import { birthOf, derivedSince } from "../record/births.js";
import { carriedBy, carriesAny, isDecision, isEditedCandidate, marksOfChanges } from "../record/carried.js";
import { coversAll, type Marks } from "../record/marks.js";
import { hasSeen, hasUnseenEntry, type Side, type MergePath } from "./merge-path.js";
import { mayBeShortened } from "../record/contents.js";

export type Same = (a: Json | undefined, b: Json | undefined) => boolean;

/** Drops each side that is superseded: another side has seen all its changes, and has a change that it has not seen. */
export function withoutSuperseded(sides: readonly Side[]): readonly Side[] {
  // Usually one side supersedes all others. So `last` remembers the side that superseded the previous one, and is tried
  // first.
  let last: Side | undefined;
  const left = sides.filter((side) => {
    const supersedes = (other: Side): boolean => hasSeen(other, side) && !hasSeen(side, other);
    if (last === undefined || !supersedes(last)) last = sides.find(supersedes);
    return last === undefined;
  });
  // Marks that are only upper bounds can make the sides supersede each other in a cycle. Then all of them stay.
  return left.length === 0 ? sides : left;
}

/**
 * Drops the values of an old conflict that another side has already dealt with. A write that leaves a conflict open
 * stores (carries) each conflicting value again under a new dot. That looks like a concurrent change, but is none. So a
 * carried value is dropped if another side had seen the original value when it changed the path. That side has either
 * resolved the conflict, or belongs to a write that carries the same values.
 *
 * Call this only once for a path. A second call would not know which sides the first has dropped, and could drop the
 * remaining copies of the same values.
 */
export function withoutDecided(
  sides: readonly Side[],
  changesOf = ({ at }: Side) => marksOfChanges(at),
): readonly Side[] {
  const carrying = sides.filter(({ at }) => carriesAny(at));
  if (carrying.length === 0) return sides;
  const changes = new Map(carrying.map((side) => [side, changesOf(side)]));
  // A write that resolved a conflict over an enclosing object has its entry there, and none at this path.
  const hasDecidedAbove = ({ at: { node, entry }, version }: Side): boolean =>
    node === undefined &&
    isDecision(entry) &&
    [...changes].every(
      ([side, marks]) => coversAll(version.clock, marks) && !coversAll(side.version.clock, entry.marks),
    );
  if (sides.some(hasDecidedAbove)) return sides.filter((side) => !changes.has(side));
  // The sides whose conflict is at a deeper path are dropped together or not at all. If only some of them stayed, the
  // conflicting values of the others would be lost.
  const below = carrying.filter(({ at }) => carriedBy(at.node?.entry) === undefined);
  const units = [below, ...carrying.filter((side) => !below.includes(side)).map((side) => [side])];
  const decided = new Set<Side>();
  /**
   * The sides that were dropped because a second write has stored the same conflicting values. After that, the
   * remaining versions of the first write must not displace any side, or the values could be lost from both writes.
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
 * Drops the values of an old conflict that another side has resolved or stored again, like {@link withoutDecided}. This
 * variant also handles values that were edited while their conflict was open. A write that has seen the original value
 * replaces it, even if it has missed an edit. But the edit must not be lost, so a side stays if it has an edit that the
 * remaining sides lack.
 *
 * Each of `groups` has sides that will be merged with each other, and so are dropped together or not at all.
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
   * Drops each side whose value still equals its common ancestor with every side that differs from it.
   *
   * It must be every side, and not just one. A side that has removed the path looks unchanged next to a side that never
   * saw the path, and dropping it for that reason would lose the removal.
   */
  withoutUnchanged(sides: readonly Side[]): readonly Side[] {
    const left = sides.filter((side) => !this.#hasVerdictAgainstAll(side, sides, "unchanged"));
    return left.length === sides.length || left.length === 0 ? sides : this.withoutUnchanged(left);
  }

  /** Whether each side is known to have a change that no side with another value has seen. */
  isConflict(sides: readonly Side[]): boolean {
    return sides.every((side) => this.#hasVerdictAgainstAll(side, sides, "changed"));
  }

  /**
   * Whether `side` is `changed`, or `unchanged`, since its common ancestor with every side that has a different value.
   * False if no side has a different value.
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
    // A put that overwrites a counter is a change even if it writes the old number, because it resets the counter.
    if (this.path.trail.rules.rule === "sum" && unseenAssignment(side.at.tally, other.version.clock)) return "changed";
    // No write has touched this path. The other side has it from its default (`initial`) value, so this side has not
    // removed it.
    if (side.at.value === undefined && side.at.marks.length + other.at.marks.length === 0) return "unchanged";
    // Both sides have seen the same changes and still differ, so earlier merges must have used different rules.
    if (hasSeen(side, other) && hasSeen(other, side)) return undefined;
    if (lacksDerived(side, other)) return "unchanged";
    if (lacksDerived(other, side)) return "changed";
    const old = this.ancestors.between(this.path, side.version.clock, other.version.clock);
    if (typeof old === "object") return this.same(side.at.value, old.value) ? "unchanged" : "changed";
    if (old === undefined && hasNeverHad(side, other)) return "unchanged";
    // The result "other" means that the ancestor differs from all present values, so this side has changed. That does
    // not hold for the order of a list, because the list of ids also differs when an element is only added.
    return old === "open" || (old === "other" && this.path.way?.isOrder !== true) ? "changed" : undefined;
  }
}

/**
 * Whether `side` lacks this path only because its writer did not have the schema that gave `other` a default or a
 * migrated field here. That is assumed unless the record of `side` shows that it has removed the path (I1190).
 */
function lacksDerived(side: Side, other: Side): boolean {
  const isDerived = other.at.value !== undefined && derivedSince(other.at.entry) !== undefined;
  return isDerived && side.at.value === undefined && !hasUnseenEntry(side, other.version.clock);
}

/**
 * Whether `side` lacks the path because it has never seen the write that created it in `other`. It then cannot have
 * removed the path (I626).
 */
function hasNeverHad({ at, version: { clock } }: Side, other: Side): boolean {
  const birth = at.value === undefined ? birthOf(other.at.entry) : undefined;
  return birth !== undefined && !birth.some((dot) => clock.covers(dot)) && !mayBeShortened(clock);
}
