/**
 * Counts the records and tombstones in the store's index, partition by partition, while the node serves requests. It reads
 * only the records of buckets without a number, for their names (I568).
 */
import { BucketNames } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import type { Clock } from "../../ports/clock.js";
import { HASH_MAX, type IndexEntry, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { BucketTags } from "./bucket-tags.js";
import { INDEX_PACE, PacedScan, type HashWalk } from "./paced-scan.js";
import { isTombstone, type CountedKey, type PartitionStats } from "./partition-stats.js";
import type { Replica } from "./replica.js";
import type { States } from "./states.js";

/** The delay before a wrong count is repeated, so that several partitions are counted together. */
const RECOUNT_DELAY_MS = 1_000;

export interface KeyCountOptions {
  readonly clock: Clock;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly states: States;
  readonly stats: PartitionStats;
  readonly tags: BucketTags;
  /** Called when a partition has unreadable records whose keys are unknown. */
  readonly onUnreadable: (partition: number) => void;
}

export class KeyCount {
  readonly #due = new Set<number>();
  readonly #options: KeyCountOptions;
  readonly #names: BucketNames;
  readonly #paced: PacedScan;
  #isRunning = true;

  constructor(options: KeyCountOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.stats.primitives);
    this.#paced = new PacedScan(options.clock, INDEX_PACE);
  }

  start(partitions: number): void {
    for (let partition = 0; partition < partitions; partition++) this.#due.add(partition);
    this.#next();
  }

  recount(partition: number): void {
    if (!this.#isRunning) this.#paced.after(RECOUNT_DELAY_MS, () => this.#next());
    this.#isRunning = true;
    this.#due.add(partition);
  }

  stop(): void {
    this.#paced.stop();
  }

  #next(): void {
    const [partition] = this.#due;
    this.#isRunning = partition !== undefined;
    if (partition === undefined) return;
    this.#due.delete(partition);
    this.#paced.byHash(this.#walkOf(partition), () => this.#next());
  }

  #walkOf(partition: number): HashWalk<IndexEntry> {
    const { storage, replica, stats, tags, onUnreadable } = this.#options;
    let found: CountedKey[] = [];
    const unnamed = new Set<bigint>();
    return {
      scan: (from, visit, done) => {
        found = [];
        unnamed.clear();
        stats.beginStep(partition);
        storage.scanIndex(partition, from, HASH_MAX, visit, replica.reporting(partition, done));
      },
      visit: ({ hash, mark, tag }) => {
        const bucket = tags.bucketOf(tag);
        if (bucket === undefined) unnamed.add(hash);
        else found.push({ hash, bucket, isTombstone: mark === 0 });
      },
      onStep: (goOn, { next, damage }) => {
        if (damage.damaged > (damage.hashes?.length ?? 0)) onUnreadable(partition);
        // Of two keys with one hash, both are read, and neither must be counted twice.
        if (unnamed.size > 0) found = found.filter(({ hash }) => !unnamed.has(hash));
        const read = (hash: bigint, done: () => void): void =>
          replica.scan(partition, hash, hash, (record) => this.#take(record, found), done);
        inSeries([...unnamed], read, () => {
          stats.endStep(partition, found, next, damage.damaged > 0);
          goOn();
        });
      },
    };
  }

  #take(stored: StoredRecord, found: CountedKey[]): true {
    const { replica, states } = this.#options;
    const record = replica.decode(stored);
    const bucket = this.#names.countedAs(stored.key);
    if (record) found.push({ hash: stored.hash, bucket, isTombstone: isTombstone(states.outline(record.body)) });
    return true;
  }
}
