/** How many bytes a change record may take (I275). */
import { sharedLimits } from "../../base/limits.js";
import { birthOf } from "./births.js";
import { carriedBy } from "./carried.js";
import { earlierBytes } from "./details.js";
import type { ChangeNode, PathEntry } from "./record.js";

/**
 * Two weeks, in the unit of hybrid timestamps. When a record is too large, entries older than this are dropped first,
 * before it gets more space or the compact format.
 */
export const RECENT = 14 * 86_400_000 * 1024;
/**
 * When a record is trimmed, its entries must leave this many bytes free for earlier values, so that a small write can
 * still keep the values that it has replaced.
 */
export const DETAILS_BYTES_MIN = 192;
/**
 * Up to this many entries of each recent write raise the record's size limit, if they need to. The compact format would
 * save little on so few entries.
 */
const SMALL_WRITE_ENTRIES = 4;
const BIRTH_BYTES = 7;

/** The usual size limit for the change record of a value of this size. {@link limitOf} raises it for some records. */
export function recordBytesMax(valueBytes: number): number {
  const { changesBytes, changesWithValueBytesMax } = sharedLimits;
  return changesBytes + Math.max(0, Math.min(valueBytes, changesWithValueBytesMax - valueBytes));
}

/**
 * How many bytes a record's annex (the writers' names and the provenances) may take: the highest limit for a record,
 * minus what the rest of the record takes.
 */
export function annexBytesMax(valueBytes: number, recordBytes: number): number {
  return recordBytesMax(valueBytes) + sharedLimits.changesCountedBytesMax - recordBytes;
}

/**
 * Whether this entry may raise the record's size limit, because a merge needs it however old it is. That holds for
 * counters, the elements of sets, lists and texts with item identities, and carried conflicting values.
 */
export function isCounted(entry: PathEntry | undefined, isInSet: boolean): boolean {
  return (
    (entry?.tally ?? entry?.provenance) !== undefined ||
    (isInSet && entry?.isAbsent === false) ||
    carriedBy(entry) !== undefined
  );
}

/**
 * The size limit for this particular record. It is higher than {@link recordBytesMax} in two cases: if the entries that
 * merges always need (see {@link isCounted}) take more space, or if the entries of recent small writes do. The latter
 * happens only if the value's fields are smaller than their entries. `sizes` has the encoded size of each node, parents
 * first.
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
