/** Finds the member that took the write which has set a candidate. Its version may have been written later, at another site (I657). */
import { compareLifetimes, COPIED_INSTANCE } from "../../versions/actor.js";
import { carriedBy, isEditedCandidate } from "../record/carried.js";
import { eachEntry } from "../record/record.js";
import type { Side } from "./merge-path.js";
import type { Candidate, MergeVersion } from "../types.js";

/** The member's instance; undefined if the records do not tell. */
export function setterOf({ versions, stamp }: Candidate, sides: readonly Side[]): number | undefined {
  const { at, version } = sides.find((side) => versions.includes(side.index) && side.at.stamp === stamp) as Side;
  let newest = at.entry;
  if (!isEditedCandidate(at.node?.entry))
    eachEntry(at.node, (entry) => entry.stamp >= newest.stamp && (newest = entry));
  const carried = carriedBy(newest);
  if (carried !== undefined) return carried.setter;
  if (mayBeRewritten(version, sides)) return undefined;
  const marks = at.value === undefined ? at.ownMarks : newest.marks;
  // A write that all sides have seen is not what they disagree about.
  return (marks.find((dot) => sides.some((side) => !side.version.clock.covers(dot))) ?? marks[0])?.actor.instance;
}

/** One write may have made several versions of older values: for an undo or an import, or to carry candidates without records. */
export function mayBeRewritten(version: MergeVersion, all: readonly Pick<Side, "version">[]): boolean {
  const { changes, origin, clock, dot } = version;
  return (
    ((changes === undefined && origin?.context === true) ||
      clock.lifetimes.some(({ instance }) => instance === COPIED_INSTANCE)) &&
    all.some(({ version: other }) => other !== version && compareLifetimes(other.dot.actor, dot.actor) === 0)
  );
}
