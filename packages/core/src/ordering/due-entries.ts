/** The space `due`: for each bucket, the moments at which values expire and dead records may be reaped (docs/formats/order.md). */
import { u32At } from "../base/bytes.js";
import { slashOf, type KeyId } from "../base/key-id.js";
import { limits } from "../base/limits.js";
import { bucketEntry, gapOf, idInBucketEntry, spaces } from "./spaces.js";
import { spanUnder } from "./span.js";

/**
 * A bucket's entries lie in *lanes*, each in the order of time. In `dead` that is when the record may be reaped, in the
 * others when a value expires. The lane tells how much later the reaper has work, so one entry serves both purposes.
 * A record that outlasts a large expired value has a further entry, in `value` or `edit`, by which the reaper empties that.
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
 * What a record is counted as, as bits. An entry of `open` has those with which the record begins, and an entry of `due`
 * those that change at its time. `disputed` is a conflict, or a value that raced a delete. `stale`: it has a value to empty.
 */
export const traits = { dead: 1, conflict: 2, disputed: 4, hidden: 8, stale: 16 } as const;

export const ALL_DUE = /* @__PURE__ */ spanUnder(/* @__PURE__ */ Uint8Array.of(spaces.due));

export interface Due {
  readonly lane: number;
  /** Milliseconds since the epoch. */
  readonly atMs: number;
  readonly traits: number;
  /** When the newest version was written; 0 where the reaper does not report it. */
  readonly sinceMs: number;
}

/** Where the fields lie behind the lane. */
const TIME = 1;
const PARTITION = 7;
const TRAITS = 9;
const SINCE = 10;
const GAP = 16;
/** No clock reaches it. */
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

/** The cut in the entry's lane before all entries from `atMs` on. Infinity gives the lane's end. */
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
