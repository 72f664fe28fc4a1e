/**
 * Counts the records and tombstones in the store's index, partition by partition, while the node serves requests. The
 * index normally tells a record's bucket by a tag (bucket-tags.ts). Only records without a known tag are read, to find
 * their bucket (I568).
 */
import { BucketNames } from "../../base/key-id.js";
import { IDLE, Signal, wait, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import { HASH_MAX, type IndexEntry, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { BucketTags } from "./bucket-tags.js";
import { INDEX_PACE } from "./scan-step.js";
import { Pacing } from "./pacing.js";
import { isTombstone, type CountedKey, type PartitionStats } from "./partition-stats.js";
import type { Replica } from "./replica.js";
import type { States } from "./states.js";

/**
 * The delay before a partition whose count may be wrong is counted again, so that several such partitions are counted
 * together.
 */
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
  readonly #pacing: Pacing;
  readonly #doubted = new Signal();

  constructor(options: KeyCountOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.stats.primitives);
    this.#pacing = new Pacing(options.clock, INDEX_PACE);
  }

  /**
   * Counts the keys in every partition once. From then on, it counts a partition's keys again whenever `recount` says
   * that their number may be wrong.
   */
  *run(partitions: number): Task {
    for (let partition = 0; partition < partitions; partition++) this.#due.add(partition);
    for (;;) {
      for (const partition of this.#due) {
        this.#due.delete(partition);
        yield* this.#count(partition);
      }
      yield* this.#doubted.wait(IDLE);
      yield* this.#pacing.rest(RECOUNT_DELAY_MS, "further partitions to count");
    }
  }

  recount(partition: number): void {
    this.#due.add(partition);
    this.#doubted.wake();
  }

  *#count(partition: number): Task {
    const { storage, replica, stats, tags, onUnreadable } = this.#options;
    let found: CountedKey[] = [];
    const unnamed = new Set<bigint>();
    const walk = this.#pacing.byHash<IndexEntry>(
      (from, visit, done) => {
        stats.beginStep(partition);
        storage.scanIndex(partition, from, HASH_MAX, visit, replica.reporting(partition, done));
      },
      ({ hash, mark, tag }) => {
        const bucket = tags.bucketOf(tag);
        if (bucket === undefined) unnamed.add(hash);
        else found.push({ hash, bucket, isTombstone: mark === 0 });
      },
    );
    const take = (record: StoredRecord): true => this.#take(record, found);
    for (let step; (step = yield* walk.next());) {
      const { next, damage } = step;
      if (damage.damaged > (damage.hashes?.length ?? 0)) onUnreadable(partition);
      // `unnamed` has the hashes of records whose bucket the store's index does not tell, so they must be read. Reading
      // by hash also finds any other key with the same hash. Such a key is first taken out of `found`, so that it is
      // not counted twice.
      if (unnamed.size > 0) found = found.filter(({ hash }) => !unnamed.has(hash));
      for (const hash of unnamed) yield* wait((done) => replica.scan(partition, hash, hash, take, done));
      stats.endStep(partition, found, next, damage.damaged > 0);
      found = [];
      unnamed.clear();
    }
  }

  #take(stored: StoredRecord, found: CountedKey[]): true {
    const { replica, states } = this.#options;
    const record = replica.decode(stored);
    const bucket = this.#names.countedAs(stored.key);
    if (record) found.push({ hash: stored.hash, bucket, isTombstone: isTombstone(states.outline(record.body)) });
    return true;
  }
}
