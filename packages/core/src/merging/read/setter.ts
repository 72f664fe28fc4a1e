/**
 * Finds the node that coordinated the write which set a conflicting value, so that the value can name its site. The
 * version's own dot does not tell that: a later write at another site may have changed a different path (I657).
 */
import { compareLifetimes, COPIED_INSTANCE } from "../../versions/actor.js";
import { carriedBy, isEditedCandidate } from "../record/carried.js";
import { eachEntry } from "../record/record.js";
import type { Side } from "./merge-path.js";
import type { Candidate, MergeVersion } from "../types.js";

/**
 * The instance ID of the node that coordinated the write which set this conflicting value. Undefined if the change
 * records do not tell.
 */
export function setterOf({ versions, stamp }: Candidate, sides: readonly Side[]): number | undefined {
  const { at, version } = sides.find((side) => versions.includes(side.index) && side.at.stamp === stamp) as Side;
  let newest = at.entry;
  if (!isEditedCandidate(at.node?.entry))
    eachEntry(at.node, (entry) => entry.stamp >= newest.stamp && (newest = entry));
  const carried = carriedBy(newest);
  if (carried !== undefined) return carried.setter;
  if (mayBeRewritten(version, sides)) return undefined;
  const marks = at.value === undefined ? at.ownMarks : newest.marks;
  // `marks`, from the conflicting value's entry, may name several writes, and only one can be reported as having set
  // the value. Prefer one that some side has not seen, because a write that all sides have seen cannot be the cause of
  // the conflict.
  return (marks.find((dot) => sides.some((side) => !side.version.clock.covers(dot))) ?? marks[0])?.actor.instance;
}

/**
 * Whether `version` might merely be a copy of an older value. If so, its dot names the node that made the copy, and not
 * the one that set the value. The caller must then not use that dot to tell users at which site a conflicting value was
 * set.
 *
 * Such copies come from writes that store several siblings at once, one for each conflicting value: an undo, an import,
 * or a write that keeps a conflict open in a bucket without change records. `all` has the key's versions, among which
 * this looks for another sibling of the same write.
 */
export function mayBeRewritten(version: MergeVersion, all: readonly Pick<Side, "version">[]): boolean {
  const { changes, origin, clock, dot } = version;
  return (
    ((changes === undefined && origin?.context === true) ||
      clock.lifetimes.some(({ instance }) => instance === COPIED_INSTANCE)) &&
    all.some(({ version: other }) => other !== version && compareLifetimes(other.dot.actor, dot.actor) === 0)
  );
}
