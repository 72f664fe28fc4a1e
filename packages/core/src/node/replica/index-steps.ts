/** Scans a partition's index in steps, between which the node serves requests: one key may have millions of items. */
import type { Clock } from "../../ports/clock.js";
import type { IndexEntry, Scanned, Storage } from "../../ports/storage.js";

const ENTRIES_A_STEP = 5_000;

export interface SteppedScan {
  readonly partition: number;
  readonly from: bigint;
  readonly to: bigint;
  /** Returns false to end the scan. */
  readonly visit: (entry: IndexEntry) => boolean;
  /** Called after each step but the last, with the hash at which the next one begins. Returns false to end the scan. */
  readonly pause: (next: bigint) => boolean;
}

export function scanIndexInSteps(
  { storage, clock }: { readonly storage: Storage; readonly clock: Pick<Clock, "after"> },
  { partition, from, to, visit, pause }: SteppedScan,
  done: (result: Required<Scanned>) => void,
): void {
  const all = { damaged: 0, hashes: [] as bigint[], tags: [] };
  const step = (first: bigint): void => {
    let seen = 0;
    let last: bigint | undefined;
    let next: bigint | undefined;
    const take = (entry: IndexEntry): boolean => {
      // Keys with one hash stay in one step.
      if (++seen > ENTRIES_A_STEP && entry.hash !== last) next = entry.hash;
      last = entry.hash;
      return next === undefined && visit(entry);
    };
    storage.scanIndex(partition, first, to, take, ({ damaged, hashes = [] }) => {
      const rest = next;
      all.damaged += damaged;
      for (const hash of hashes) all.hashes.push(hash);
      if (rest === undefined || !pause(rest)) done(all);
      else clock.after(0, () => step(rest));
    });
  };
  step(from);
}
