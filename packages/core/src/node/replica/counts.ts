/**
 * Counts the records of one partition by bucket. Within a bucket, each kind of key (eventually or strongly consistent,
 * with or without a sort key) is counted separately, under the name that `countedAs` gives.
 */

/**
 * The kinds of records that are counted for each bucket:
 *
 * - `records`: all records.
 * - `dead`: those in which a read finds no value, because it is deleted or expired.
 * - `conflict`: those with several concurrent values.
 * - `disputed`: those with several concurrent values, or with a value that is concurrent with a delete.
 * - `hidden`: items of DynamoDB tables whose values are hidden by a newer, concurrent delete.
 * - `stale`: those that contain an expired value which can be removed from them.
 */
export type Counted = "records" | "dead" | "conflict" | "disputed" | "hidden" | "stale";

export class Counts {
  /**
   * For each bucket, how many records it has in this partition, in total and of each special kind, such as tombstones.
   * A bucket is removed from the map when all its numbers are 0.
   */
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

  /**
   * Adds up one kind of count over the wanted buckets. Negative counts are left out: they can occur after a full disk
   * has rolled back writes, until the partition is counted again.
   */
  sum(what: Counted, isWanted?: (bucket: string) => boolean): number {
    let total = 0;
    for (const [bucket, numbers] of this.buckets)
      if (numbers[what] > 0 && (isWanted?.(bucket) ?? true)) total += numbers[what];
    return total;
  }
}
