/**
 * Finds the elements with ids that a second attempt of a write has inserted, after a version with the first attempt has
 * removed or changed them (record/inserters.ts). sequences/duplicates.ts does the same for lists that repeat an id.
 */
import { compareDots } from "../../versions/actor.js";
import { insertersOf, isRestored } from "../record/inserters.js";
import { sameMarks } from "../record/marks.js";
import { nameOfTag, writeNameOf } from "../record/notes.js";
import { insertionIn } from "../sequences/keyed-lists.js";
import { hasSeen, type MergePath, type Side } from "./merge-path.js";

/** Drops each side that has nothing at this path but what a write has inserted which another side has built on. */
export function withoutRepeatedInsertions({ trail }: MergePath, sides: readonly Side[]): readonly Side[] {
  const left = sides.filter((side) =>
    sides.every((other) => {
      const name = other === side ? 0 : inserterUnseenBy(other, side);
      if (name === 0 || hasSeen(side, other) || inserterUnseenBy(side, other) === name) return true;
      // The receipts of counters tell that two increments are one, and they need both sides for that.
      if (trail.rules.maySum && other.at.value !== undefined) return true;
      return !insertersOf(other.version, trail.hashing.text).some((each) => nameOfTag(each) === name);
    }),
  );
  return left.length === 0 ? sides : left;
}

/** The name of the write that has inserted the value of `side`, if that is its only change which `other` has not seen. Else 0. */
function inserterUnseenBy({ version: { clock } }: Side, { at }: Side): number {
  const { entry, value } = at;
  const name = value === undefined ? 0 : writeNameOf(entry);
  const [dot] = entry.marks;
  if (name === 0 || dot === undefined || clock.covers(dot)) return 0;
  if (!sameMarks(insertionIn(entry), [dot]) || isRestored(entry.marks)) return 0;
  return at.marks.every((each) => compareDots(each, dot) === 0 || clock.covers(each)) ? name : 0;
}
