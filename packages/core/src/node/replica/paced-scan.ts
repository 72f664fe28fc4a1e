/** Walks over many of this node's records in short steps, so that requests are served meanwhile (I413). */
import type { Scanned } from "../../ports/storage.js";

/** A record, or its entry in the store's index. */
interface Visited {
  readonly hash: bigint;
  readonly value?: Uint8Array;
}

export type Scan<T> = (visit: (each: T) => boolean, done: (result: Scanned) => void) => void;

const STEP = { records: 1_024, bytes: 1024 * 1024 };

/** Visits the beginning of a scan. `next`: the hash at which the next step begins; undefined at the scan's end. */
export function scanStep<T extends Visited>(
  scan: Scan<T>,
  visit: (each: T) => void,
  done: (next: bigint | undefined, damage: Scanned) => void,
  most = STEP,
): void {
  let [records, bytes] = [0, 0];
  let [last, next]: (bigint | undefined)[] = [];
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
