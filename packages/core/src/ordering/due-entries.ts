/**
 * The part of the sorted index called `due`. For each bucket, it lists when values expire and when deleted or expired
 * records may be garbage collected (design/formats/order.md).
 */
import { u32At } from "../base/bytes.js";
import { slashOf, type KeyId } from "../base/key-id.js";
import { limits } from "../base/limits.js";
import { bucketEntry, gapOf, idInBucketEntry, spaces } from "./spaces.js";
import { spanUnder } from "./span.js";

/**
 * The sorted index has entries that say when values expire and when records may be garbage collected. Each bucket's
 * entries are divided into these *lanes*, each sorted by time. An entry for a value's expiry also tells the garbage
 * collector when to read the record: its lane determines how much later (`reapDelayMs`).
 *
 * - `dead`: the time is not an expiry, but when the record may be garbage collected.
 * - `register`: a register's value expires, and must then be deleted by consensus.
 * - `soon`: the record's last value expires, and the record may go once all members' clocks have passed that time.
 * - `late`: the record's last value expires, but the record stays until its writes can no longer be retried.
 * - `kept`: a value expires, but that does not decide when the record may go.
 * - `value`: a large value expires in a record that must stay, so the garbage collector removes just the value.
 * - `edit`: like `value`, for an edit of a JSON value, which a concurrent edit may still give a later expiry.
 */
export const lanes = { dead: 0, register: 1, soon: 2, late: 3, kept: 4, value: 5, edit: 6 } as const;
const SKEW_MS = limits.clockSkewMaxMs;
const REAP_DELAYS_MS = [0, 0, SKEW_MS, limits.operationMemoryMs, Infinity, SKEW_MS, SKEW_MS];

export function isEmptyingLane(lane: number): boolean {
  return lane >= lanes.value;
}

export function reapDelayMs(lane: number): number {
  return REAP_DELAYS_MS[lane] ?? Infinity;
}

/**
 * Bit flags that say in which statistics a record is counted. A record's flags change when one of its values expires,
 * without any write. So the sorted index stores the initial flags in the record's entry in the space `open`, which
 * lists keys with several versions. The record's entries in the space `due`, which lists expiry times, have the flags
 * that change at each of those times.
 *
 * - `dead`: reads show no value.
 * - `conflict`: reads show several values.
 * - `disputed`: reads show several values, or a value that is concurrent with a delete.
 * - `hidden`: a concurrent delete hides the values.
 * - `stale`: the record has an expired value that can be removed from it.
 */
export const traits = { dead: 1, conflict: 2, disputed: 4, hidden: 8, stale: 16 } as const;

export const ALL_DUE = /* @__PURE__ */ spanUnder(/* @__PURE__ */ Uint8Array.of(spaces.due));

export interface Due {
  readonly lane: number;
  /**
   * When the entry is due, in milliseconds since the epoch: when its value expires, or its record may be garbage
   * collected.
   */
  readonly atMs: number;
  readonly traits: number;
  /**
   * When the record's newest version was written, so that reports can tell how long the record has waited for garbage
   * collection. It is 0 in index entries for which that is never reported.
   */
  readonly sinceMs: number;
}

/**
 * An index entry for an expiry or a garbage collection is a key's id with some fields inserted after the bucket's name.
 * These four constants are the offsets of those fields, counted from the first one, the byte for `Due.lane`. The fifth,
 * `GAP`, is the size of the gap that all fields together take in the id.
 */
const TIME = 1;
const PARTITION = 7;
const TRAITS = 9;
const SINCE = 10;
const GAP = 16;
/** The largest time that an entry stores. No clock reaches it. */
const TIME_MAX = 2 ** 47;

export function dueEntry({ id, partition }: KeyId, due: Due): Uint8Array {
  const entry = bucketEntry(spaces.due, id, GAP);
  const at = gapOf(id);
  entry[at] = due.lane;
  setTime(entry, at + TIME, due.atMs);
  entry[at + PARTITION] = partition >>> 8;
  entry[at + PARTITION + 1] = partition;
  entry[at + TRAITS] = due.traits;
  setTime(entry, at + SINCE, due.sinceMs);
  return entry;
}

export function dueIn(entry: Uint8Array): Due & { readonly partition: number } {
  const at = slashOf(entry) + 2;
  return {
    lane: entry[at] as number,
    atMs: timeAt(entry, at + TIME),
    partition: u32At(entry, at + PARTITION) >>> 16,
    traits: entry[at + TRAITS] as number,
    sinceMs: timeAt(entry, at + SINCE),
  };
}

export function idInDue(entry: Uint8Array): Uint8Array {
  return idInBucketEntry(entry, GAP);
}

/**
 * A bound for reading the expiry entries of the sorted index. They are grouped by bucket and by *lane*, which says what
 * garbage collection must do about the entry (see {@link lanes}), and are then sorted by time. The bound lies in the
 * same group as `entry`, just before all entries whose time is `atMs` or later. With Infinity, it is the end of that
 * group.
 */
export function cutInLane(entry: Uint8Array, atMs: number): Uint8Array {
  const at = slashOf(entry) + 2;
  const cut = new Uint8Array(entry.subarray(0, at + PARTITION));
  if (atMs > TIME_MAX) cut[at + TIME] = 0xff;
  else setTime(cut, at + TIME, atMs);
  return cut;
}

function setTime(entry: Uint8Array, at: number, timeMs: number): void {
  let rest = Math.min(timeMs, TIME_MAX);
  for (let byte = 5; byte >= 0; byte--, rest = Math.floor(rest / 256)) entry[at + byte] = rest;
}

function timeAt(entry: Uint8Array, at: number): number {
  return (u32At(entry, at) >>> 16) * 2 ** 32 + u32At(entry, at + 2);
}
