/**
 * The numbers of keys on this node, by partition and bucket. Records and tombstones are counted from the store's hash
 * index (key-count.ts), and expired keys and conflicts from the sorted index (expiry/entry-count.ts). Each write
 * updates both counts.
 */
import type { Primitives } from "../../base/primitives.js";
import { high32 } from "../../base/bytes.js";
import { BucketNames, allCountedAs, countsItems, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { VersionSummary } from "../../ordering/open-entries.js";
import type { LiveHeader } from "../../versions/state-codec.js";
import { Counts } from "./counts.js";

/** What is known of a state without decoding it. */
export interface StateOutline extends LiveHeader {
  /** Whether the state has a value and at least one other version. */
  readonly mayConflict: boolean;
  /**
   * Whether the state is a register with unfinished work: a transaction's intent, or an outbox of changes for a stream.
   */
  readonly needsUpkeep?: boolean;
}

/** What the key counts and the indexes need to know about a state. */
export interface StateSummary extends StateOutline {
  /**
   * The conflicting versions, oldest first: the values, and deletes that were concurrent with an update. Empty if there
   * are fewer than two.
   */
  readonly versions: readonly VersionSummary[];
  /**
   * Whether the key is an item of a DynamoDB table whose newest version is a delete, which hides its concurrent values.
   */
  readonly isHidden?: boolean;
}

export const NO_VERSIONS: readonly VersionSummary[] = [];

/** What a scan of the store's index learns about a record, in order to count it. */
export interface CountedKey {
  readonly hash: bigint;
  readonly bucket: string;
  readonly isTombstone: boolean;
}

/**
 * Whether a record counts as a tombstone. It must have no value. If it is a register, it must also have neither a
 * transaction's intent nor changes that wait to be written to a stream. The store's index keeps a small number for each
 * record (`mark`), which is 0 for exactly these records.
 */
export function isTombstone({ valued, needsUpkeep }: StateOutline): boolean {
  return valued === 0 && needsUpkeep !== true;
}

/**
 * A node counts a bucket's records separately for each kind of key (plain, ordered, strongly consistent, or both), and
 * each counter has a name. These are the names of the system bucket's counters. Its records, such as those of
 * transactions and the positions of links, are left out of the key counts that users see.
 */
const OWN_RECORDS = allCountedAs(SYSTEM_BUCKET);

/** The numbers of records and tombstones in one partition, by bucket, as counted from the store's index. */
class Tally extends Counts {
  /**
   * The number of items (records with a sort key) that are not tombstones, grouped by the first 16 bits of their
   * hashes.
   */
  readonly items = new Map<number, number>();
  /** Whether the partition has damaged records. They are missing from these counts, and may belong to any bucket. */
  hasDamage = false;

  count(key: CountedKey | undefined, by: number): void {
    if (key === undefined) return;
    this.add(key.bucket, "records", by);
    if (key.isTombstone) return this.add(key.bucket, "dead", by);
    if (!countsItems(key.bucket)) return;
    const block = high32(key.hash) >>> 16;
    this.items.set(block, (this.items.get(block) ?? 0) + by);
  }
}

/**
 * The state of a running scan that counts one partition's records and tombstones. It reads the store's index in steps,
 * in the order of the hashes.
 */
interface Counting {
  /**
   * The numbers of records and tombstones that the running scan of the partition has found so far. They cover the keys
   * with a hash below `reached`.
   */
  readonly tally: Tally;
  reached: bigint;
  /**
   * The scan that counts a partition's records reads the store's index in steps. This map has the keys that were
   * written during the current step, by hash, with undefined for a removed key. These keys are counted as the map shows
   * them, because the scan may have seen their old state. Of two keys with the same hash only the later change is kept,
   * so the partition's total may be off by one until it is counted again.
   */
  readonly changed: Map<bigint, CountedKey | undefined>;
}

type Owned = (partition: number) => boolean;

export class PartitionStats {
  /**
   * For each partition, the numbers of its records and tombstones, by bucket. After the node's start, a background scan
   * counts each partition. A partition is missing from this map until that scan has finished it.
   */
  readonly #tallies = new Map<number, Tally>();
  readonly #counting = new Map<number, Counting>();
  /**
   * The counts that come from the sorted index, such as expired keys and conflicts. `isWhole` is false until that index
   * has been built and counted.
   */
  ofEntries = { partitions: new Map<number, Counts>(), isWhole: (): boolean => false };
  readonly #buckets: BucketNames;

  /**
   * `hidden` contains the deleted buckets whose records are still being removed. The counts by bucket leave them out.
   */
  constructor(
    readonly primitives: Primitives,
    readonly hidden: ReadonlySet<string> = new Set(),
    private readonly keepsLastWrite: (bucket: string) => boolean = () => false,
  ) {
    this.#buckets = new BucketNames(primitives);
  }

  isCounted(partition: number): boolean {
    return this.#tallies.has(partition) && this.ofEntries.isWhole();
  }

  /**
   * Whether the partition may contain a record of one of these buckets. False only if its counts are complete and show
   * none.
   */
  mayHave(partition: number, buckets: ReadonlySet<string>): boolean {
    const tally = this.#counting.has(partition) ? undefined : this.#tallies.get(partition);
    if (tally === undefined || tally.hasDamage) return true;
    for (const bucket of buckets) if (tally.buckets.has(bucket)) return true;
    return false;
  }

  /** Called before each step of the scan that counts a partition's records. The first call begins the count. */
  beginStep(partition: number): void {
    const counting = this.#counting.get(partition);
    if (counting === undefined) this.#counting.set(partition, { tally: new Tally(), reached: 0n, changed: new Map() });
    else counting.changed.clear();
  }

  /**
   * Adds the records that a step of the scan has `found` to the partition's count. `next` is the hash at which the next
   * step begins, or undefined if the count is finished.
   */
  endStep(partition: number, found: readonly CountedKey[], next: bigint | undefined, hasDamage = false): void {
    const counting = this.#counting.get(partition) as Counting;
    const { tally, changed } = counting;
    tally.hasDamage ||= hasDamage;
    for (const key of found) if (changed.size === 0 || !changed.has(key.hash)) tally.count(key, 1);
    for (const [hash, key] of changed) if (next === undefined || hash < next) tally.count(key, 1);
    if (next !== undefined) {
      counting.reached = next;
      return;
    }
    this.#counting.delete(partition);
    this.#tallies.set(partition, tally);
  }

  /**
   * Updates the numbers of records and tombstones in the key's partition and bucket, after the key's record has
   * changed. `before` or `after` is undefined if there is no record.
   */
  changed({ partition, hash, id }: KeyId, before: StateOutline | undefined, after: StateOutline | undefined): void {
    if ((before && isTombstone(before)) === (after && isTombstone(after))) return;
    const bucket = this.#buckets.countedAs(id);
    const old = before && { hash, bucket, isTombstone: isTombstone(before) };
    const now = after && { hash, bucket, isTombstone: isTombstone(after) };
    const tally = this.#tallies.get(partition);
    tally?.count(now, 1);
    tally?.count(old, -1);
    const counting = this.#counting.get(partition);
    if (counting === undefined) return;
    if (hash >= counting.reached) return void counting.changed.set(hash, now);
    counting.tally.count(now, 1);
    counting.tally.count(old, -1);
  }

  /** Whether this node has, or may have, a live key. Undefined until it has counted all of its `partitions`. */
  hasKeys(partitions: number): boolean | undefined {
    if (this.#tallies.size < partitions) return undefined;
    return this.liveKeys(() => true) > 0 || this.#tallies.values().some(({ hasDamage }) => hasDamage);
  }

  /** The number of live keys in the partitions for which `owned` returns true. */
  liveKeys(owned: Owned): number {
    let total = 0;
    for (const [name, keys] of this.#live(owned, true)) if (!OWN_RECORDS.includes(name)) total += keys;
    return total;
  }

  /**
   * The number of live keys in each bucket. A bucket has a separate entry for each kind of key, under the name that
   * `countedAs` gives. In a DynamoDB table, unlike other buckets, a delete hides concurrent values if it is the newest
   * version. An item that is hidden in that way is not counted.
   */
  liveByBucket(owned: Owned): Map<string, number> {
    const totals = this.#live(owned, false);
    for (const bucket of this.hidden) for (const name of allCountedAs(bucket)) totals.delete(name);
    return totals;
  }

  /**
   * Whether this node has a key of the bucket with an unexpired value. Only plain keys count: those that have no sort
   * key and are not strongly consistent.
   */
  hasLiveKeys(bucket: string): boolean {
    if (this.hidden.has(bucket)) return false;
    for (const [partition, { buckets }] of this.#tallies) {
      const { records = 0, dead = 0 } = buckets.get(bucket) ?? {};
      if (records > dead + (this.ofEntries.partitions.get(partition)?.buckets.get(bucket)?.dead ?? 0)) return true;
    }
    return false;
  }

  /**
   * Helps to find the keys of ordered buckets that have the most items (records with the same key and different sort
   * keys). Items are counted in *blocks* of hashes with the same first 16 bits, and all items of one key are in the
   * same block (`hashesBeside`).
   *
   * Returns the `count` blocks with the most items, the fullest first. `hash` is a block's first hash.
   */
  fullestBlocks(owned: (partition: number) => boolean, count: number): { hash: bigint; items: number }[] {
    let fullest: [block: number, items: number][] = [];
    for (const [, { items }] of this.#owned(owned)) {
      for (const entry of items) if (entry[1] > (fullest[count - 1]?.[1] ?? 0)) fullest.push(entry);
      fullest = fullest.sort((a, b) => b[1] - a[1]).slice(0, count);
    }
    return fullest.map(([block, items]) => ({ hash: BigInt(block) << 48n, items }));
  }

  /** The number of records in the partition, including tombstones and expired values. */
  recordsIn(partition: number): number {
    return this.#tallies.get(partition)?.sum("records") ?? 0;
  }

  /** Records of the partition that show no value any more: tombstones, and values that have expired. */
  deadIn(partition: number): number {
    const tombstones = this.#tallies.get(partition)?.sum("dead") ?? 0;
    return tombstones + (this.ofEntries.partitions.get(partition)?.sum("dead") ?? 0);
  }

  /**
   * Whether garbage collection may have work in the partition: tombstones, expired records, or expired values whose
   * bytes can be dropped from a record that is still needed, for example for its other siblings.
   */
  hasGarbage(partition: number): boolean {
    return this.deadIn(partition) > 0 || (this.ofEntries.partitions.get(partition)?.sum("stale") ?? 0) > 0;
  }

  bucketsWithDead(partitions: readonly number[]): string[] {
    const found = new Set<string>();
    for (const counts of partitions.flatMap((each) => [this.#tallies.get(each), this.ofEntries.partitions.get(each)]))
      for (const [name, { dead }] of counts?.buckets ?? []) if (dead > 0) found.add(name.split("/")[0] as string);
    return [...found];
  }

  /**
   * Whether the bucket's keys with several versions are reported to users as conflicts. A bucket that was changed to
   * last-write-wins may still store such keys, but reads show only their newest version, so nobody could resolve them
   * (I1758).
   */
  showsConflicts(bucket: string): boolean {
    return bucket !== SYSTEM_BUCKET && !this.hidden.has(bucket) && !this.keepsLastWrite(bucket);
  }

  /**
   * Returns, for each partition, the number of keys with several concurrent values. With `deletes`, keys whose value is
   * concurrent with a delete count too. `only` restricts the count to one bucket.
   */
  conflicts(owned: Owned, deletes = false, only = ""): Map<number, number> {
    const isWanted = (name: string): boolean => {
      const bucket = name.split("/")[0] as string;
      return this.showsConflicts(bucket) && (only === "" || only === bucket);
    };
    const found = new Map<number, number>();
    for (const [partition, counts] of this.ofEntries.partitions) {
      const count = counts.sum(deletes ? "disputed" : "conflict", isWanted);
      if (count > 0 && owned(partition)) found.set(partition, count);
    }
    return found;
  }

  conflictCount(owned: Owned): number {
    return [...this.conflicts(owned, true).values()].reduce((sum, count) => sum + count, 0);
  }

  #live(owned: Owned, withHidden: boolean): Map<string, number> {
    const totals = new Map<string, number>();
    for (const [partition, { buckets }] of this.#owned(owned)) {
      for (const [name, { records, dead }] of buckets) {
        const more = this.ofEntries.partitions.get(partition)?.buckets.get(name);
        const unseen = more === undefined ? 0 : more.dead + (withHidden ? 0 : more.hidden);
        totals.set(name, (totals.get(name) ?? 0) + Math.max(0, records - dead - unseen));
      }
    }
    return totals;
  }

  /**
   * Yields the partitions that have keys and for which `owned` returns true, each with its counts. Emptiness is checked
   * first, since that is cheaper than calling `owned`.
   */
  *#owned(owned: Owned): Iterable<readonly [number, Tally]> {
    for (const entry of this.#tallies) if (entry[1].buckets.size > 0 && owned(entry[0])) yield entry;
  }
}
