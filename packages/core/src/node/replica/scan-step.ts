/** One short step of a scan over this node's records, and how large such steps are. */
import type { Scanned } from "../../ports/storage.js";

/** A record, or its entry in the store's index. */
export interface Visited {
  readonly hash: bigint;
  readonly value?: Uint8Array;
}

export type Scan<T> = (visit: (each: T) => boolean, done: (result: Scanned) => void) => void;

export const STEP = { records: 1_024, bytes: 1024 * 1024 };

/** Visits the beginning of a scan. `next`: the hash at which the next step begins; undefined at the scan's end. */
export function scanStep<T extends Visited>(
  scan: Scan<T>,
  visit: (each: T) => void,
  done: (next: bigint | undefined, damage: Scanned) => void,
  most = STEP,
): void {
  let records = 0;
  let bytes = 0;
  let last: bigint | undefined;
  let next: bigint | undefined;
  const take = (each: T): boolean => {
    // Keys with one hash stay in one step.
    if ((++records > most.records || bytes > most.bytes) && each.hash !== last) next = each.hash;
    else visit(each);
    last = each.hash;
    bytes += each.value?.length ?? 0;
    return next === undefined;
  };
  scan(take, (damage) => done(next, damage));
}

export interface ScanPace {
  /** The size of a step. Entries count as records. */
  readonly records: number;
  readonly bytes: number;
  /** After each step that has found something. Without it, small steps follow each other at once. */
  readonly pauseMs?: number;
}

/** For the store's index, which lies in memory. */
export const INDEX_PACE: ScanPace = { records: 4_096, bytes: Infinity };

export interface HashStep {
  readonly from: bigint;
  /** Undefined in the last step. */
  readonly next: bigint | undefined;
  readonly damage: Scanned;
}
