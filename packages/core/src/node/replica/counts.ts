/** The numbers of one partition's records, by the name under which their bucket is counted (`countedAs`). */

/** Beside `records`, these are the traits of ordering/due-entries.ts. */
export type Counted = "records" | "dead" | "conflict" | "disputed" | "hidden" | "stale";

export class Counts {
  /** Only buckets with a number other than 0. */
  readonly buckets = new Map<string, Record<Counted, number>>();

  add(bucket: string, what: Counted, by: number): void {
    if (by === 0) return;
    let numbers = this.buckets.get(bucket);
    if (numbers === undefined) {
      numbers = { records: 0, dead: 0, conflict: 0, disputed: 0, hidden: 0, stale: 0 };
      this.buckets.set(bucket, numbers);
    }
    numbers[what] += by;
    if (numbers[what] === 0 && Object.values(numbers).every((each) => each === 0)) this.buckets.delete(bucket);
  }

  /** After a full disk has undone changes, the numbers are wrong until the next count, but never negative. */
  sum(what: Counted, isWanted?: (bucket: string) => boolean): number {
    let total = 0;
    for (const [bucket, numbers] of this.buckets)
      if (numbers[what] > 0 && (isWanted?.(bucket) ?? true)) total += numbers[what];
    return total;
  }
}
