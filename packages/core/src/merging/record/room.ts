/** How many bytes a change record may take (I275). */
import { sharedLimits } from "../../base/limits.js";
import { birthOf } from "./births.js";
import { carriedBy } from "./carried.js";
import { earlierBytes } from "./details.js";
import type { ChangeNode, Entry } from "./record.js";

/** Two weeks, as a distance of stamps. Older entries are worth neither further room nor the compact format. */
export const RECENT = 14 * 86_400_000 * 1024;
/** A record's outline leaves this much, so that a small write keeps its earlier values. */
export const DETAILS_BYTES_MIN = 192;
/** The compact format saves little on a write with so few entries. */
const SMALL_WRITE_ENTRIES = 4;
const BIRTH_BYTES = 7;

/** The usual limit. */
export function recordBytesMax(valueBytes: number): number {
  const { changesBytes, changesWithValueBytesMax } = sharedLimits;
  return changesBytes + Math.max(0, Math.min(valueBytes, changesWithValueBytesMax - valueBytes));
}

/** What is left of the highest limit beside a record of this size. */
export function annexBytesMax(valueBytes: number, recordBytes: number): number {
  return recordBytesMax(valueBytes) + sharedLimits.changesCountedBytesMax - recordBytes;
}

/** A merge needs these at any age: counters, the elements of sets, sequences, and carried candidates. */
export function isCounted(entry: Entry | undefined, isInSet: boolean): boolean {
  return (
    (entry?.tally ?? entry?.provenance) !== undefined ||
    (isInSet && entry?.isAbsent === false) ||
    carriedBy(entry) !== undefined
  );
}

/**
 * The usual limit, unless the counted entries and those of recent small writes need more. The latter do only if the fields
 * are smaller than their entries. `sizes`: of the nodes in format 1, parents first.
 */
export function limitOf(
  root: ChangeNode,
  sizes: readonly number[],
  { valueBytes, newest }: { readonly valueBytes: number; readonly newest: number },
  isOutline = false,
): number {
  const entriesByStamp = new Map<number, number>();
  const isOfSmallWrite = ({ stamp, isAbsent }: Entry): boolean => {
    if (stamp < newest - RECENT || (isAbsent && !isOutline)) return false;
    const before = entriesByStamp.get(stamp) ?? 0;
    entriesByStamp.set(stamp, before + 1);
    return before < SMALL_WRITE_ENTRIES;
  };
  let [at, counted, needed] = [0, 0, 0];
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
