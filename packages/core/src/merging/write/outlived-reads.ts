/**
 * Keeps a save from reaching a document or an object that was created after its read, in the place of the one that it
 * has read (I2700, I2701).
 */
import type { TextCodec } from "../../base/bytes.js";
import { fail } from "../../base/failure.js";
import { NO_STAMP, stampMs } from "../../base/hlc.js";
import type { CausalContext } from "../../versions/context.js";
import { creationStamp } from "../../versions/creation-stamp.js";
import type { Sibling } from "../../versions/sibling.js";
import { Recreations } from "../read/recreations.js";
import { joinedLineage, knows, REVIVED } from "../record/lineage.js";
import { MARKS_MAX, unionOf } from "../record/marks.js";
import type { Lineage } from "../record/record.js";
import type { FunctionInput } from "./versions-function.js";

export const DOCUMENT_GONE = fail(
  "condition-failed",
  "the document that this write has read was deleted or has expired, and another one has its key; read again",
);

/** A write that no replica has after this time, although all of them respond, is not on its way to them either. */
export const HANDOFF_MS = 60_000;

/**
 * Whether the key has another document than the one that the write has read.
 *
 * The result is `perhaps` if the replicas that have responded know nothing of the read. Then its document was either
 * deleted and garbage collected, or it was created concurrently with theirs, and has not arrived yet.
 */
export function isReadOutlived(input: FunctionInput<unknown>, text: TextCodec): boolean | "perhaps" {
  const { seen, versions, vector, isFromQuorum, isSearchComplete, nowMs } = input;
  if (seen === undefined || seen.versions?.every(({ deleted }) => deleted) === true) return false;
  const read = seen.context;
  if (versions.every(({ deleted, dot }) => deleted || read.vector.covers(dot))) return false;
  if (seen.versions === undefined && isBroughtBackWithout(read, versions)) return true;
  const recreations = Recreations.among(versions, text);
  if (!recreations.isNewTo(read.vector)) return false;
  if (vector.dominates(read.vector) || recreations.all.some(({ lineage }) => knows(read.vector, lineage))) return true;
  // A document that is older than the read was not created in the place of the read's.
  if (versions.some((each) => !each.deleted && creationStamp(each) < read.stamp)) return false;
  if (isFromQuorum && isSearchComplete === true) return true;
  // A recent write that these replicas lack is rather on its way than deleted and garbage collected.
  return isOld(read, nowMs) && (isFromQuorum || "perhaps");
}

/**
 * Whether the read's document was deleted, and the key has a value only through late saves that had not seen the read's
 * version. Those may have brought back an earlier document, and a context alone does not tell which one it has read.
 */
function isBroughtBackWithout({ vector }: CausalContext, versions: readonly Sibling[]): boolean {
  const later = versions.filter(({ dot, clock }) => !vector.covers(dot) && clock.dominates(vector));
  return !vector.isEmpty && later.length > 0 && later.every(({ deleted }) => deleted);
}

function isOld({ stamp }: CausalContext, nowMs: number): boolean {
  return nowMs - stampMs(stamp) > HANDOFF_MS;
}

/**
 * Whether a save brings back the document of its `read`, which has expired, or whose tombstone was garbage collected.
 * Another site may have created the key anew meanwhile, and no clock would show which document is the older one.
 */
export function revives(
  { versions, vector, isFromQuorum, nowMs }: FunctionInput<unknown>,
  read: CausalContext,
): boolean {
  const hasReadValue = read.stamp !== NO_STAMP && !read.vector.isEmpty;
  return (
    hasReadValue && versions.length === 0 && ((isFromQuorum && isOld(read, nowMs)) || vector.dominates(read.vector))
  );
}

/**
 * The lineage of a save that has edited the `versions` of its `read`, and must not merge with a document that it has not
 * seen. If those are forgotten, the first writes that the read has seen stand for the birth. Another site may have kept
 * the read's document alive, and the save must not seem to be its successor (I2704).
 */
export function revivedLineage(read: CausalContext, versions: readonly Sibling[], text: TextCodec): Lineage {
  const own = joinedLineage(Recreations.among(versions, text).current.map(({ lineage }) => lineage));
  const firsts = Array.from(read.vector.entries(), ([actor]) => ({ actor, n: 1 }));
  const births = own?.births ?? unionOf(firsts.map((dot) => [dot])).slice(0, MARKS_MAX);
  return births.length === 0 ? REVIVED : { births, isRevived: true };
}

/**
 * Tombstones that stand for the writes which a read has seen. A save whose read is forgotten can be recorded after
 * them, as an edit of the `base` that it has sent, just as a creation is recorded as an edit of `initial`.
 */
export function standInsFor({ vector, stamp }: CausalContext): Sibling[] {
  const origin = { node: "", fallback: false, context: true };
  const value = new Uint8Array();
  return Array.from(vector.entries(), ([actor, n]) => {
    return { dot: { actor, n }, clock: vector, stamp, deleted: true, contentType: "", value, origin };
  });
}
