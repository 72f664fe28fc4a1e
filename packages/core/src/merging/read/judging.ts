/** Tells which versions have changed a path. */
import type { Ancestors } from "./ancestors.js";
import { isJsonList, type Json } from "../values/json.js";
import { unseenAssignment } from "../record/assignments.js";
import { birthOf } from "../record/births.js";
import { carriedBy, carriesAny, isDecision, isEditedCandidate, marksOfChanges } from "../record/carried.js";
import { coversAll, type Marks } from "../record/marks.js";
import { hasSeen, hasUnseenEntry, type Side, type MergePath } from "./merge-path.js";
import { mayBeShortened } from "../record/contents.js";

export type Same = (a: Json | undefined, b: Json | undefined) => boolean;

/** Without the sides whose changes another side has seen, and has gone on from. */
export function withoutSuperseded(sides: readonly Side[]): readonly Side[] {
  // Usually one side supersedes all others, so the last such side is tried first.
  let last: Side | undefined;
  const left = sides.filter((side) => {
    const supersedes = (other: Side): boolean => hasSeen(other, side) && !hasSeen(side, other);
    if (last === undefined || !supersedes(last)) last = sides.find(supersedes);
    return last === undefined;
  });
  // Upper bounds can form a circle.
  return left.length === 0 ? sides : left;
}

/**
 * Without the carried candidates that a side had seen when it changed the path: to carry them was no new change. That side
 * has replaced them, or other versions of its write carry them too. Apply it only once at a path.
 */
export function withoutDecided(
  sides: readonly Side[],
  changesOf = ({ at }: Side) => marksOfChanges(at),
): readonly Side[] {
  const carrying = sides.filter(({ at }) => carriesAny(at));
  if (carrying.length === 0) return sides;
  const changes = new Map(carrying.map((side) => [side, changesOf(side)]));
  // A decision about the object around this path has no entry here.
  const hasDecidedAbove = ({ at: { node, entry }, version }: Side): boolean =>
    node === undefined &&
    isDecision(entry) &&
    [...changes].every(
      ([side, marks]) => coversAll(version.clock, marks) && !coversAll(side.version.clock, entry.marks),
    );
  if (sides.some(hasDecidedAbove)) return sides.filter((side) => !changes.has(side));
  // The versions of a question further down go together or not at all: each would supersede what the others carry.
  const below = carrying.filter(({ at }) => carriedBy(at.node?.entry) === undefined);
  const units = [below, ...carrying.filter((side) => !below.includes(side)).map((side) => [side])];
  const decided = new Set<Side>();
  /** Those that went because another write carries them too. Their own write can no longer stand for any others. */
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
 * The same, for candidates that may have been edited beside their question. Such an edit does not keep a candidate from being replaced,
 * but must not go with it. `groups`: sides that are merged with each other, and so go together or not at all.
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

/** Compares the values of sides with their ancestors, for what their entries don't say. */
export class Judge {
  constructor(
    private readonly ancestors: Ancestors,
    private readonly path: MergePath,
    private readonly same: Same,
  ) {}

  /**
   * Without the sides that still have the value that they had in common with every side that differs from them. "With
   * some side" would lose a removal: the remover has no more than a side that never saw the value.
   */
  withoutUnchanged(sides: readonly Side[]): readonly Side[] {
    const left = sides.filter((side) => !this.#isAgainstAll(side, sides, "unchanged"));
    return left.length === sides.length || left.length === 0 ? sides : this.withoutUnchanged(left);
  }

  /** Whether each side is known to have a change that no side with another value has seen. */
  isConflict(sides: readonly Side[]): boolean {
    return sides.every((side) => this.#isAgainstAll(side, sides, "changed"));
  }

  #isAgainstAll(side: Side, sides: readonly Side[], verdict: "changed" | "unchanged"): boolean {
    let isFound = false;
    for (const other of sides) {
      if (other === side || this.same(side.at.value, other.at.value)) continue;
      if (this.#verdict(side, other) !== verdict) return false;
      isFound = true;
    }
    return isFound;
  }

  #verdict(side: Side, other: Side): "changed" | "unchanged" | undefined {
    if (hasUnseenEntry(side, other.version.clock)) return "changed";
    // A put that sets a counter to its old number is a reset.
    if (this.path.trail.rules.rule === "sum" && unseenAssignment(side.at.tally, other.version.clock)) return "changed";
    // Only the other side's initial value has this path.
    if (side.at.value === undefined && side.at.marks.length + other.at.marks.length === 0) return "unchanged";
    // Both have seen the same changes and still differ, so they were merged with different rules.
    if (hasSeen(side, other) && hasSeen(other, side)) return undefined;
    const old = this.ancestors.between(this.path, side.version.clock, other.version.clock);
    if (typeof old === "object") return this.same(side.at.value, old.value) ? "unchanged" : "changed";
    if (old === undefined && hasNeverHad(side, other)) return "unchanged";
    // A list of identities differs already when an element is added.
    return old === "open" || (old === "other" && this.path.way?.isOrder !== true) ? "changed" : undefined;
  }
}

/** A side cannot have removed a path that was created by a write which it has not seen (I626). */
function hasNeverHad({ at, version: { clock } }: Side, other: Side): boolean {
  const birth = at.value === undefined ? birthOf(other.at.entry) : undefined;
  return birth !== undefined && !birth.some((dot) => clock.covers(dot)) && !mayBeShortened(clock);
}
