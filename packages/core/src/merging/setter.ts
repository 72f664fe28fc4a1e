/** Finds the member that took the write which has set a candidate. Its version may have been written later, at another site (I657). */
import { compareLifetimes } from "../versions/actor.js";
import { carriedBy } from "./record/carried.js";
import { eachEntry } from "./record/record.js";
import type { Side } from "./site.js";
import type { Candidate } from "./types.js";

/** The member's instance; undefined if the records do not tell. */
export function setterOf({ versions, stamp }: Candidate, sides: readonly Side[]): number | undefined {
  const { at, version } = sides.find((side) => versions.includes(side.index) && side.at.stamp === stamp) as Side;
  const isTwin = ({ version: other }: Side): boolean =>
    other !== version && compareLifetimes(other.dot.actor, version.dot.actor) === 0;
  // One write may have made both versions to carry candidates, and only a record would say so.
  if (version.changes === undefined && version.origin?.context && sides.some(isTwin)) return undefined;

  let newest = at.entry;
  eachEntry(at.node, (entry) => entry.stamp >= newest.stamp && (newest = entry));
  const carried = carriedBy(newest);
  if (carried !== undefined) return carried.setter;
  const marks = at.value === undefined ? at.ownMarks : newest.marks;
  // A write that all sides have seen is not what they disagree about.
  return (marks.find((dot) => sides.some((side) => !side.version.clock.covers(dot))) ?? marks[0])?.actor.instance;
}
