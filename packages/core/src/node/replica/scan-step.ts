/** One short step of a scan over this node's records, and how large such steps are. */
import type { Scanned } from "../../ports/storage.js";

/** A record, or its entry in the store's index. */
export interface Visited {
  readonly hash: bigint;
  readonly value?: Uint8Array;
}

export type Scan<T> = (visit: (each: T) => boolean, done: (result: Scanned) => void) => void;

export const STEP = { records: 1_024, bytes: 1024 * 1024 };

/**
 * Runs one step of `scan`, which goes through records in the order of their key hashes. The step ends when it has
 * visited the number of records or bytes that `most` allows. `done` gets the key hash at which the next step must
 * begin, or undefined if the scan has reached its end.
 */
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
    // Keys with the same hash are visited in the same step, because the next step can only begin at a new hash.
    if ((++records > most.records || bytes > most.bytes) && each.hash !== last) next = each.hash;
    else visit(each);
    last = each.hash;
    bytes += each.value?.length ?? 0;
    return next === undefined;
  };
  scan(take, (damage) => done(next, damage));
}

export interface ScanPace {
  /** The most records that one step of a background scan visits. For a scan of an index, the most index entries. */
  readonly records: number;
  readonly bytes: number;
  /**
   * How long a background scan pauses after each step that has found a record. If this is not set, small steps follow
   * each other without a pause.
   */
  readonly pauseMs?: number;
}

/** The step size for scans of the store's index. It is larger than for records, because the index is in memory. */
export const INDEX_PACE: ScanPace = { records: 4_096, bytes: Infinity };

export interface HashStep {
  readonly from: bigint;
  /**
   * A background scan reads records in steps, in the order of their key hashes. This is the hash at which its next step
   * begins, or undefined if this step was the last.
   */
  readonly next: bigint | undefined;
  readonly damage: Scanned;
}
