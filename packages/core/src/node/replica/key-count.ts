/**
 * Counts the keys in the store, partition by partition, while the node serves requests. The index contains the bucket
 * and the number of siblings of each key. Only some records must be read: those of keys with siblings, for their names
 * and times, of keys with values that expire, and of keys in buckets without a number.
 */
import { BucketNames } from "../../base/key-id.js";
import type { Clock } from "../../ports/clock.js";
import { HASH_MAX, type IndexEntry, type Scanned, type Storage, type StoredRecord } from "../../ports/storage.js";
import { NO_VALUE, NEVER_EXPIRES } from "../../replication/live-keys.js";
import type { BucketTags } from "./bucket-tags.js";
import { scanIndexInSteps } from "./index-steps.js";
import { countedKey, type CountedKey, type PartitionStats } from "./partition-stats.js";
import type { Replica } from "./replica.js";
import type { States } from "./states.js";

/** The delay before a wrong count is repeated, so that several partitions are counted together. */
const RECOUNT_DELAY_MS = 1_000;
/** Empty partitions need almost no time. But after this many in a row, other work gets its turn. */
const EMPTY_AT_ONCE = 64;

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
  #running = false;
  #stopped = false;

  constructor(options: KeyCountOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.stats.primitives);
  }

  start(partitions: number): void {
    for (let partition = 0; partition < partitions; partition++) this.#due.add(partition);
    this.#run(0);
  }

  recount(partition: number): void {
    if (this.#due.size === 0 && !this.#running) this.#options.clock.after(RECOUNT_DELAY_MS, () => this.#run(0));
    this.#due.add(partition);
  }

  stop(): void {
    this.#stopped = true;
  }

  #run(empty: number): void {
    const [partition] = this.#due;
    this.#running = partition !== undefined && !this.#stopped;
    if (partition === undefined || this.#stopped) return;
    this.#due.delete(partition);
    this.#count(partition, (found) => {
      if (found === 0 && empty < EMPTY_AT_ONCE) this.#run(empty + 1);
      else this.#options.clock.after(0, () => this.#run(0));
    });
  }

  #count(partition: number, done: (found: number) => void): void {
    const { replica, stats, tags, onUnreadable } = this.#options;
    const found: CountedKey[] = [];
    const unread = new Set<bigint>();
    const look = ({ hash, mark, tag }: IndexEntry): boolean => {
      const bucket = tags.bucketOf(tag);
      if (mark > 1 || bucket === undefined) unread.add(hash);
      else found.push({ hash, bucket, end: mark === 1 ? NEVER_EXPIRES : NO_VALUE });
      return !this.#stopped;
    };
    stats.begin(partition);
    const scan = { partition, from: 0n, to: HASH_MAX, visit: look, pause: () => !this.#stopped };
    const end = replica.reporting<Required<Scanned>>(partition, ({ damaged, hashes }) => {
      if (damaged > hashes.length) onUnreadable(partition);
      // Two keys may have the same hash. If one of them must be read, the other one is read too, and must not be
      // counted twice.
      const counted = unread.size === 0 ? found : found.filter(({ hash }) => !unread.has(hash));
      this.#read(partition, [...unread], counted, () => {
        stats.count(partition, counted);
        done(counted.length);
      });
    });
    scanIndexInSteps(this.#options, scan, end);
  }

  /** Reads the records at each of these hashes, one hash after the other. */
  #read(partition: number, hashes: readonly bigint[], found: CountedKey[], done: () => void, from = 0): void {
    const { replica, clock } = this.#options;
    const hash = hashes[from];
    if (hash === undefined || this.#stopped) return done();
    const take = (record: StoredRecord): boolean => {
      const counted = this.#countedKey(record);
      if (counted !== undefined) found.push(counted);
      return true;
    };
    replica.scan(partition, hash, hash, take, () => {
      const next = (): void => this.#read(partition, hashes, found, done, from + 1);
      // A store may call back before the call returns. A timer from time to time prevents a deep stack and lets other
      // work run.
      if (from % EMPTY_AT_ONCE === EMPTY_AT_ONCE - 1) clock.after(0, next);
      else next();
    });
  }

  #countedKey(record: StoredRecord): CountedKey | undefined {
    const { replica, states } = this.#options;
    const local = replica.decode(record);
    if (local === undefined) return undefined;
    const { hash, key } = record;
    return countedKey(hash, this.#names.countedAs(key), key, states.summary(key, local.body));
  }
}
