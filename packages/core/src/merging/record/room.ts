/** How many bytes a change record may take (I275). */
import { sharedLimits } from "../../base/limits.js";
import { birthOf } from "./births.js";
import { carriedBy } from "./carried.js";
import { earlierBytes } from "./details.js";
import type { ChangeNode, PathEntry } from "./record.js";

/**
 * Two weeks, in the unit of hybrid timestamps. When a change record is too large, its entries that are older than this
 * are dropped first. Only if that is not enough is the record's size limit raised, or the record stored in the compact
 * format, an encoding that stores equal entries only once.
 */
export const RECENT = 14 * 86_400_000 * 1024;
/**
 * When a change record is too large, entries are dropped until at least this many bytes are free for the earlier values
 * of paths. That way a small write can still keep the values that it has replaced.
 */
export const DETAILS_BYTES_MIN = 192;
/**
 * A change record may exceed its usual size limit to keep the entries of recent writes. At most this many entries of
 * each write get such extra space.
 *
 * The extra space is meant for many small writes, whose entries all differ. One write that changes a hundred paths
 * needs none for most of them. Its entries name the same write, and so are largely equal, and a record that is too
 * large can switch to an encoding that stores equal entries only once (the compact format).
 */
const SMALL_WRITE_ENTRIES = 4;
const BIRTH_BYTES = 7;

/** The usual size limit for the change record of a value of this size. {@link limitOf} raises it for some records. */
export function recordBytesMax(valueBytes: number): number {
  const { changesBytes, changesWithValueBytesMax } = sharedLimits;
  return changesBytes + Math.max(0, Math.min(valueBytes, changesWithValueBytesMax - valueBytes));
}

/**
 * How many bytes a change record's annex (the writers' names and the provenances) may take. A record has a usual size
 * limit, which depends on the value's size, and an extra allowance for the entries that merges always need, such as
 * those of counters. The annex gets what the rest of the record leaves of both.
 */
export function annexBytesMax(valueBytes: number, recordBytes: number): number {
  return recordBytesMax(valueBytes) + sharedLimits.changesCountedBytesMax - recordBytes;
}

/**
 * Whether a merge needs this entry however old it is, so that the change record may exceed its usual size limit to keep
 * it. That holds for the entry of:
 * - a counter;
 * - an element of a set;
 * - a list or a text with a provenance;
 * - a carried conflicting value.
 */
export function isCounted(entry: PathEntry | undefined, isInSet: boolean): boolean {
  return (
    (entry?.tally ?? entry?.provenance) !== undefined ||
    (isInSet && entry?.isAbsent === false) ||
    carriedBy(entry) !== undefined
  );
}

/**
 * The size limit for this particular change record. It is higher than the usual one, {@link recordBytesMax}, if either
 * of these needs more space:
 * - the entries that merges always need, such as those of counters (see {@link isCounted});
 * - the entries of recent writes that changed only a few paths. The usual limit grows with the value's size, so this
 *   happens only if the value's fields are smaller than their entries.
 *
 * `sizes` has the encoded size of each node of the record, parents first.
 */
export function limitOf(
  root: ChangeNode,
  sizes: readonly number[],
  { valueBytes, newest }: { readonly valueBytes: number; readonly newest: number },
  isOutline = false,
): number {
  const entriesByStamp = new Map<number, number>();
  const isOfSmallWrite = ({ stamp, isAbsent }: PathEntry): boolean => {
    if (stamp < newest - RECENT || (isAbsent && !isOutline)) return false;
    const before = entriesByStamp.get(stamp) ?? 0;
    entriesByStamp.set(stamp, before + 1);
    return before < SMALL_WRITE_ENTRIES;
  };
  let at = 0;
  let counted = 0;
  let needed = 0;
  const visit = ({ entry, shape, children }: ChangeNode, isInSet: boolean): void => {
    let size = sizes[at++] as number;
    if (entry !== undefined && !isOutline) size -= earlierBytes(entry) - (!isInSet && birthOf(entry) ? BIRTH_BYTES : 0);
    const countedBefore = counted;
    const neededBefore = needed;
    children?.forEach((child) => visit(child, shape === "[]"));
    if (counted > countedBefore || isCounted(entry, isInSet)) counted += size;
    if (counted > countedBefore || needed > neededBefore || (entry && isOfSmallWrite(entry))) needed += size;
  };
  visit(root, false);
  const { changesBytes, changesCountedBytesMax: most } = sharedLimits;
  const usual = recordBytesMax(valueBytes);
  return Math.max(
    usual,
    Math.min(counted, most) + Math.max(changesBytes, usual / 4),
    Math.min(needed, most) + 1.5 * DETAILS_BYTES_MIN,
  );
}
